/**
 * npm run bench:publish -- [--only CASE,...] [--draw] [--trial] [--no-build] [--seconds N] [--rounds N] [--warm-seconds N] [--against FOLDER]...
 *
 * Measures the cases of {@link PLAN}, and writes their figures into docs/benchmarks.md, its chart and
 * the README. bench/README.md explains the options.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { kafkaJars } from '../../test/harness/apache.ts'
import { onEnd, projectRoot, runOk } from '../../test/harness/processes.ts'
import { installVolumePeers } from '../cases/volume.ts'
import { watchSteal } from '../lib/figures.ts'
import { installPeers } from '../lib/peers.ts'
import { installQueuePeers } from '../queue/systems.ts'
import { runsOf, THREE_NODE_LOADS } from './headlines.ts'
import { percentText } from './numbers.ts'
import { pagesOf } from './pages.ts'
import { beginCase, caseOf, forgetResults, Results } from './results.ts'

interface Planned {
  /** Of `npm run bench`, if it has another name there. */
  readonly case?: string
  /** Of `npm run bench`. */
  readonly args: string
  /** Added in the second and third run, which only the medians of headlines.ts need. */
  readonly againArgs?: string
  /** What one run of the case takes on two quiet cores. */
  readonly budgetSeconds: number
}

const CALLS_ARGS = '--apache --seconds 0.25 --rounds 3'

const PLAN: Readonly<Record<string, Planned>> = {
  day: { args: '--apache --seconds 2 --rounds 6 --warm-seconds 120', budgetSeconds: 200 },
  limit: {
    args: '--nodes 1 --apache --seconds 1.5 --rounds 4 --warm-seconds 180',
    againArgs: '--loads plain-default|single-default|backlog',
    budgetSeconds: 560,
  },
  'limit-3': {
    case: 'limit',
    args: `--nodes 3 --apache --loads ${THREE_NODE_LOADS.join('|')} --seconds 1.5 --rounds 3 --warm-seconds 300`,
    budgetSeconds: 460,
  },
  calls: { args: `${CALLS_ARGS} --warm-seconds 150`, budgetSeconds: 280 },
  'calls-volume': {
    case: 'calls',
    args: `--disk volume ${CALLS_ARGS} --warm-seconds 150`,
    budgetSeconds: 280,
  },
  'calls-3': {
    case: 'calls',
    args: `--nodes 3 ${CALLS_ARGS} --warm-seconds 300`,
    budgetSeconds: 480,
  },
  start: { args: '--apache', budgetSeconds: 35 },
  memory: { args: '--apache --seconds 0.5', budgetSeconds: 55 },
  embedded: {
    args: '--peers --brief',
    againArgs: '--loads (one|64).durable.*',
    budgetSeconds: 310,
  },
  replicated: { args: '--peers', againArgs: '--state-mb 2', budgetSeconds: 240 },
  queue: { args: '--peers --seconds 1 --rounds 3', budgetSeconds: 530 },
  volume: { args: '--apache --peers --seconds 1 --rounds 3', budgetSeconds: 200 },
  registry: { args: '--seconds 1 --rounds 4', budgetSeconds: 160 },
}

const RUNS = Object.keys(PLAN).flatMap(runsOf)

/** A case that takes this many times its budget is ended, so that the others still run. */
const PATIENCE = 3
const TRIAL_ARGS =
  '--seconds 0.2 --rounds 1 --warm-seconds 0 --backlog-mb 20 --state-mb 2 --waiting-jobs 10000 --versions 100'

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    draw: { type: 'boolean', default: false },
    trial: { type: 'boolean', default: false },
    'no-build': { type: 'boolean', default: false },
    seconds: { type: 'string' },
    rounds: { type: 'string' },
    'warm-seconds': { type: 'string' },
    against: { type: 'string', multiple: true, default: [] },
  },
})
const { only, draw, trial, against, 'no-build': isBuilt, ...overrides } = values
if (draw && process.argv.length > 3)
  throw new Error('--draw measures nothing, so it takes no other option')

if (!draw) await measure(only?.split(',') ?? RUNS)
const results = Results.load(RUNS)
for (const [path, text] of Object.entries(pagesOf(results))) {
  if (text === null) rmSync(join(projectRoot, path), { force: true })
  else writeFileSync(join(projectRoot, path), text)
  console.log(`${text === null ? 'Left out' : 'Wrote'} ${path}`)
}
if (results.unmeasured.length > 0)
  console.log(`For the rest: npm run bench:publish -- --only ${results.unmeasured.join(',')}`)

async function measure(names: readonly string[]): Promise<void> {
  const cases = names.map((name) => {
    const first = caseOf(name)
    const planned = PLAN[first]
    if (planned === undefined || !RUNS.includes(name))
      throw new Error(`--only ${name}: no such run, allowed are ${RUNS.join(', ')}`)
    const args = name === first ? planned.args : `${planned.args} ${planned.againArgs ?? ''}`
    return { name, case: first, ...planned, args }
  })
  if (!isBuilt) await runOk('npm', ['run', 'build'])
  await kafkaJars()
  const problem = cases.some((it) => it.case === 'embedded') ? await installPeers() : null
  if (problem !== null) throw new Error(`Cannot install the libraries to compare with: ${problem}`)
  if (names.includes('queue')) await installQueuePeers()
  if (cases.some((it) => it.case === 'volume')) await installVolumePeers()
  if (only === undefined) forgetResults()
  for (const planned of cases) await measureCase(planned)
}

/** Each case has a process of its own, which takes its servers and their data with it when it ends. */
async function measureCase(planned: Planned & { readonly name: string }): Promise<void> {
  const { name, budgetSeconds } = planned
  const args = argsOf(planned)
  const { rowsFile, succeed } = await beginCase(name, args, trial)
  const program = join(projectRoot, 'bench', 'run.ts')
  // Other checkouts are for the printed tables: the pages name neither them nor their figures.
  const others = against.flatMap((folder) => ['--against', folder])
  const startMs = performance.now()
  const stealSoFar = watchSteal()
  const child = spawn(
    process.execPath,
    [
      program,
      '--only',
      planned.case ?? name,
      '--brief',
      '--no-build',
      '--json',
      rowsFile,
      ...args,
      ...others,
    ],
    { stdio: ['ignore', 'inherit', 'inherit'], timeout: PATIENCE * budgetSeconds * 1000 },
  )
  const forget = onEnd(() => child.kill())
  const [code] = (await once(child, 'exit')) as [number | null]
  forget()
  const steal = stealSoFar()
  if (code === 0) succeed(steal)
  else process.exitCode = 1
  const seconds = Math.round((performance.now() - startMs) / 1000)
  console.log(
    `== ${name} ${code === 0 ? 'took' : 'FAILED after'} ${seconds} s of ${budgetSeconds}, with ${percentText(steal)} steal time`,
  )
}

/** The plan's options. Those of a trial replace them, and those of the command line replace both. */
function argsOf({ args }: Planned): string[] {
  const given = Object.entries(overrides).map(([option, value]) => `--${option} ${value}`)
  const all = [args, trial ? TRIAL_ARGS : '', ...given].join(' ')
  const lastOfEach = new Map(
    Array.from(all.matchAll(/(--\S+)(?: [^-\s]\S*)?/g), ([text, option]) => [option, text]),
  )
  return [...lastOfEach.values()].flatMap((text) => text.split(' '))
}
