/** Looks for a seed that fails with a mutant's bug in the code, and passes without it. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { runUntraced } from '../seeds.ts'
import { loadSimulation } from '../simulations.ts'
import type { Mutant } from './mutant.ts'

export interface Finding {
  readonly seed: number
  /** The message of the checker or assertion that failed. */
  readonly complaint: string
}

/** What `patched-process.ts` prints. */
export interface PatchedRun {
  readonly played: readonly number[]
  readonly failures: readonly Finding[]
}

export interface Search {
  /** The first failure with the mutant's complaint whose seed passes without the patches. */
  readonly found: Finding | null
  /** How many seeds ran with the patches. */
  readonly seedCount: number
  /** The failures with other complaints. */
  readonly others: readonly Finding[]
  /** The seeds that fail without the patches too. Each shows a bug in today's code. */
  readonly failingUnpatched: readonly number[]
}

const PATCHED_PROCESS = join(import.meta.dirname, 'patched-process.ts')

/** Rejects if the patched code does not load, or crashes its process. */
export async function search(mutant: Mutant, signal?: AbortSignal): Promise<Search> {
  const played: number[] = []
  const others: Finding[] = []
  const failingUnpatched: number[] = []
  for (;;) {
    const args = [PATCHED_PROCESS, mutant.name, ...played.map(String)]
    const { stdout } = await promisify(execFile)(process.execPath, args, { signal })
    const run = JSON.parse(stdout) as PatchedRun
    const found = run.failures.find(({ complaint }) => mutant.complaint.test(complaint)) ?? null
    played.push(...run.played)
    others.push(...run.failures.filter((failure) => failure !== found))
    if (found === null || (await passesUnpatched(mutant, found.seed))) {
      return { found, seedCount: played.length, others, failingUnpatched }
    }
    failingUnpatched.push(found.seed)
  }
}

/** By profile and seed, because one seed often finds several mutants. */
const unpatchedRuns = new Map<string, Promise<boolean>>()
let lastUnpatchedRun: Promise<unknown> = Promise.resolve()

/** Runs in this process, whose code is warm. Runs take turns, because each owns the process's rejections. */
function passesUnpatched({ profile }: Mutant, seed: number): Promise<boolean> {
  return unpatchedRuns.getOrInsertComputed(`${profile} ${seed}`, () => {
    const passes = lastUnpatchedRun.then(async () => {
      const { failure } = await runUntraced(await loadSimulation(profile), seed)
      return failure === null
    })
    lastUnpatchedRun = passes.catch(() => undefined)
    return passes
  })
}
