/**
 * Replays the recorded seed of each exhibit. With `--record` it searches for a new seed where the
 * recorded one no longer finds the bug, and saves it.
 *
 *     node sim/museum/main.ts [--record] [--profile NAME] [EXHIBIT ...]
 */
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Exhibit } from './exhibit.ts'
import { exhibits } from './exhibits/index.ts'
import { exhibitNamed } from './patching.ts'
import { recordedSeeds, recordSeed } from './recorded.ts'
import { candidatesFor, failureUnpatched, search } from './search.ts'
import type { Finding } from './search.ts'

const { values, positionals } = parseArgs({
  options: { record: { type: 'boolean' }, profile: { type: 'string' } },
  allowPositionals: true,
})
const named = positionals.length === 0 ? exhibits : positionals.map(exhibitNamed)
const wanted = named.filter(({ profile }) => profile === (values.profile ?? profile))
if (wanted.length === 0) throw new Error(`Cannot run ${values.profile}: it has no such exhibit`)

// Each exhibit needs its own process. A shared cache halves the cost of each start.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '../../.cache/compiled')

const queue = wanted.values()
const missed: string[] = []
let lastUnpatchedRun: Promise<unknown> = Promise.resolve()
await Promise.all(Array.from({ length: availableParallelism() }, work))
console.log(`${wanted.length - missed.length} of ${wanted.length} found`)
if (missed.length > 0) {
  console.log(`not found: ${missed.join(' ')}`)
  if (values.record !== true) console.log('to find new seeds: node sim/museum/main.ts --record')
  process.exitCode = 1
}
// An unpatched run may leave a real timer, as in `../main.ts`.
process.stdout.write('', () => process.exit())

async function work(): Promise<void> {
  for (const exhibit of queue) {
    const startMs = performance.now()
    const finding = await show(exhibit).catch((error: Error) => {
      console.log(`${exhibit.name}: ${error.message}`)
      return null
    })
    if (finding === null) missed.push(exhibit.name)
    const outcome = finding === null ? 'NOT FOUND' : `seed ${finding.seed}: ${finding.complaint}`
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    console.log(`${exhibit.name} (${seconds} s): ${outcome}`)
  }
}

async function show(exhibit: Exhibit): Promise<Finding | null> {
  const recorded = recordedSeeds()[exhibit.name]
  const first = recorded === undefined ? [] : [recorded]
  if (values.record !== true) return firstFinding(exhibit, first)

  const kept = await recordFirstFinding(exhibit, first)
  if (kept !== null) return kept
  // Drawing the candidates can take longer than a run.
  const others = (await candidatesFor(exhibit)).filter((seed) => seed !== recorded)
  return recordFirstFinding(exhibit, others)
}

async function recordFirstFinding(exhibit: Exhibit, seeds: number[]): Promise<Finding | null> {
  while (seeds.length > 0) {
    const finding = await firstFinding(exhibit, seeds)
    if (finding === null) return null
    if (await passesUnpatched(exhibit, finding.seed)) {
      recordSeed(exhibit.name, finding.seed)
      return finding
    }
    console.log(
      `FAILS UNPATCHED: node sim/main.ts --profile ${exhibit.profile} --seeds 1 --from ${finding.seed}`,
    )
    process.exitCode = 1
    seeds = seeds.slice(seeds.indexOf(finding.seed) + 1)
  }
  return null
}

async function firstFinding(exhibit: Exhibit, seeds: readonly number[]): Promise<Finding | null> {
  const { found, others } = await search(exhibit, seeds)
  for (const { seed, complaint } of others) {
    console.log(`${exhibit.name}: seed ${seed} fails for another reason: ${complaint}`)
  }
  return found
}

/** Runs in this process, whose code is warm. Runs take turns, because each owns the process's rejections. */
function passesUnpatched(exhibit: Exhibit, seed: number): Promise<boolean> {
  const passes = lastUnpatchedRun.then(async () => (await failureUnpatched(exhibit, seed)) === null)
  lastUnpatchedRun = passes
  return passes
}
