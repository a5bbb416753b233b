/** Looks for a seed that fails with an exhibit's bug in the code. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { runUntraced } from '../seeds.ts'
import { loadSimulation, simulations } from '../simulations.ts'
import type { ProfileName } from '../simulations.ts'
import type { Exhibit } from './exhibit.ts'

export interface Finding {
  readonly seed: number
  /** The message of the checker or assertion that failed. */
  readonly complaint: string
}

const PATCHED_PROCESS = join(import.meta.dirname, 'patched-process.ts')
/** Ends the search for candidates if `needs` accepts almost no seed. */
const SEED_MAX = 1_000_000

export interface Search {
  /** The first failure with the exhibit's complaint. */
  readonly found: Finding | null
  /** The failures before it, which have other reasons. */
  readonly others: readonly Finding[]
}

/**
 * Runs the seeds in a new process with the exhibit's patches, until one shows its bug. Rejects if
 * the patched code does not load, or crashes the process.
 */
export async function search(
  exhibit: Exhibit,
  seeds: readonly number[],
  signal?: AbortSignal,
): Promise<Search> {
  const args = [PATCHED_PROCESS, exhibit.name, ...seeds.map(String)]
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal })
  const findings = JSON.parse(stdout) as Finding[]
  const found = findings.find(({ complaint }) => exhibit.complaint.test(complaint)) ?? null
  return { found, others: findings.filter((finding) => finding !== found) }
}

/** Runs a seed in this process, which has no patch. Resolves with null if it passes. */
export async function failureUnpatched({ profile }: Exhibit, seed: number): Promise<Error | null> {
  return (await runUntraced(await loadSimulation(profile), seed)).failure
}

/** The first seeds that meet the exhibit's needs, as many as its bound allows. */
export async function candidatesFor<Name extends ProfileName>(
  exhibit: Exhibit<Name>,
): Promise<number[]> {
  const simulation = await simulations[exhibit.profile]()
  const candidates: number[] = []
  for (let seed = 1; seed <= SEED_MAX && candidates.length < exhibit.seeds; seed++) {
    if (exhibit.needs?.(simulation.draw(seed, {})) ?? true) candidates.push(seed)
  }
  return candidates
}
