/** Reads the arguments of `npm run seeds`. */
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { simulations } from '../simulations.ts'
import type { ProfileName } from '../simulations.ts'
import type { Goal } from './journal.ts'
import { hasWholeNodes } from './subjects.ts'

export const USAGE = `npm run seeds -- [options]
  --count N, --minutes N   end after so many seeds, or so long; with both, at the first
  --min N                  seeds for each profile, even beyond that (default: 1)
  --since COMMIT           give more seeds to the profiles whose code has changed since
  --profile NAME           only this profile; can be repeated
  --whole-nodes            only the profiles with whole nodes
  --jobs N                 processes (default: one for each core)
  --hang-seconds N         a seed that takes longer has failed (default: 300)
An interrupted campaign goes on if the first six options are the same, or all left out.`

export interface Options {
  /** Null: that of the last campaign. */
  readonly goal: Goal | null
  readonly jobs: number
  readonly hangMs: number
}

/** Throws for a wrong argument. */
export function readOptions(args: string[]): Options {
  const text = { type: 'string' } as const
  const options = {
    count: text,
    minutes: text,
    min: text,
    since: text,
    profile: { ...text, multiple: true },
    'whole-nodes': { type: 'boolean' },
    jobs: text,
    'hang-seconds': text,
  } as const
  const { jobs, 'hang-seconds': hang, ...asked } = parseArgs({ args, options }).values
  const goal = {
    profiles: profilesOf(asked.profile, asked['whole-nodes'] === true),
    count: numberOf('count', asked.count, 0),
    minutes: numberOf('minutes', asked.minutes, 0),
    min: numberOf('min', asked.min, 0) ?? 1,
    since: asked.since ?? null,
  }
  const hasGoal = Object.keys(asked).length > 0
  if (hasGoal && goal.count === null && goal.minutes === null)
    throw new Error('Cannot begin a campaign without --count or --minutes')
  return {
    goal: hasGoal ? goal : null,
    jobs: numberOf('jobs', jobs, 1) ?? availableParallelism(),
    hangMs: (numberOf('hang-seconds', hang, 1) ?? 300) * 1000,
  }
}

function profilesOf(named: readonly string[] | undefined, needsNodes: boolean): ProfileName[] {
  const all = Object.keys(simulations) as ProfileName[]
  const allowed = all.filter((it) => !needsNodes || hasWholeNodes(it))
  const unknown = named?.find((name) => !allowed.some((it) => it === name))
  if (unknown !== undefined)
    throw new Error(`Cannot play the profile ${unknown}: allowed are ${allowed.join(', ')}`)
  return allowed.filter((it) => named?.includes(it) ?? true)
}

function numberOf(name: string, text: string | undefined, min: number): number | null {
  if (text === undefined) return null
  if (/^\d{1,6}$/.test(text) && Number(text) >= min) return Number(text)
  throw new Error(`Cannot use --${name} ${text}: allowed are ${min} to 999999`)
}
