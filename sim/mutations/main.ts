/**
 * Searches for a seed that finds each mutant, on all cores, and saves the seeds for the next search.
 *
 *     node sim/mutations/main.ts [--profile NAME] [MUTANT ...]
 */
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Mutant } from './mutant.ts'
import { mutants } from './mutants/index.ts'
import { mutantNamed } from './patching.ts'
import { recordSeed } from './recorded.ts'
import { search } from './search.ts'

const { values, positionals } = parseArgs({
  options: { profile: { type: 'string' } },
  allowPositionals: true,
})
const named = positionals.length === 0 ? mutants : positionals.map(mutantNamed)
const wanted = named.filter(({ profile }) => profile === (values.profile ?? profile))
if (wanted.length === 0) throw new Error(`Cannot run ${values.profile}: it has no such mutant`)

// Each mutant needs its own process. A shared cache halves the cost of each start.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '../../.cache/compiled')

const queue = wanted.values()
const missed = new Set(wanted.map(({ name }) => name))
await Promise.all(Array.from({ length: availableParallelism() }, work))
console.log(`${wanted.length - missed.size} of ${wanted.length} found`)
if (missed.size > 0) {
  console.log(`not found: ${[...missed].join(' ')}`)
  process.exitCode = 1
}
// An unpatched run may leave a real timer, as in `../main.ts`.
process.stdout.write('', () => process.exit())

async function work(): Promise<void> {
  for (const mutant of queue) {
    const startMs = performance.now()
    const outcome = await searchAndRecord(mutant).catch((error: Error) => error.message)
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    console.log(`${mutant.name} (${seconds} s): ${outcome}`)
  }
}

async function searchAndRecord(mutant: Mutant): Promise<string> {
  const { found, seedCount, others, failingUnpatched } = await search(mutant)
  for (const { seed, complaint } of others) {
    console.log(`${mutant.name}: seed ${seed} fails for another reason: ${complaint}`)
  }
  for (const seed of failingUnpatched) {
    console.log(
      `FAILS UNPATCHED: node sim/main.ts --profile ${mutant.profile} --seeds 1 --from ${seed}`,
    )
    process.exitCode = 1
  }
  if (found === null) return `NOT FOUND in ${seedCount} seeds`
  recordSeed(mutant.name, found.seed)
  missed.delete(mutant.name)
  return `try ${seedCount}, seed ${found.seed}: ${found.complaint}`
}
