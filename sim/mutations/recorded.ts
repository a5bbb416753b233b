/** Reads and writes `seeds.json`, which has the seed that found each mutant in the last search. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { mutants } from './mutants/index.ts'

const FILE = new URL('seeds.json', import.meta.url)
const DRAFT = new URL('seeds.json.new', import.meta.url)

export function recordedSeeds(): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, number>
}

/** Also drops the seeds of mutants that no longer exist. */
export function recordSeed(name: string, seed: number): void {
  const seeds = { ...recordedSeeds(), [name]: seed }
  const names = mutants.map((mutant) => mutant.name)
  // The processes of other mutants read the file meanwhile.
  writeFileSync(DRAFT, `${JSON.stringify(seeds, names, 2)}\n`)
  renameSync(DRAFT, FILE)
}
