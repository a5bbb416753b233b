/**
 * The process that `search.ts` starts: it applies a mutant, and runs seeds until one fails with the
 * mutant's complaint.
 *
 *     node sim/mutations/patched-process.ts NAME [SEED_TO_SKIP ...]
 *
 * It prints a `PatchedRun` as JSON. A broken patch makes it exit with an error.
 */
import { loadSimulation, simulations } from '../simulations.ts'
import type { ProfileName } from '../simulations.ts'
import type { Mutant } from './mutant.ts'
import { applyMutant, mutantNamed } from './patching.ts'
import { recordedSeeds } from './recorded.ts'
import type { Finding, PatchedRun } from './search.ts'

/** What JavaScript throws when a patch uses a name that the code no longer has. */
const BROKEN_PATCH = / is not (defined|a function)|which has only a getter/
/** Ends the search for candidates if `needs` accepts almost no seed. */
const SEED_MAX = 1_000_000

const [name = '', ...skipped] = process.argv.slice(2)
const mutant = mutantNamed(name)
await applyMutant(mutant)
const { runUntraced } = await import('../seeds.ts')
const simulation = await loadSimulation(mutant.profile)

const played: number[] = []
const failures: Finding[] = []
for await (const seed of candidatesFor(mutant)) {
  if (skipped.includes(String(seed)) || played.includes(seed)) continue
  played.push(seed)
  const { failure } = await runUntraced(simulation, seed)
  if (failure === null) continue
  if (BROKEN_PATCH.test(failure.message)) throw failure
  failures.push({ seed, complaint: failure.message })
  if (mutant.complaint.test(failure.message)) break
}
const run: PatchedRun = { played, failures }
// A simulated program that stops in the middle of a call may leave a real timer, as in `../main.ts`.
process.stdout.write(`${JSON.stringify(run)}\n`, () => process.exit())

/** The recorded seed, and then the first seeds that meet the mutant's needs, up to its bound. */
async function* candidatesFor<Name extends ProfileName>(
  wanted: Mutant<Name>,
): AsyncGenerator<number> {
  const recorded = recordedSeeds()[wanted.name]
  if (recorded !== undefined) yield recorded
  const profile = await simulations[wanted.profile]()
  for (let seed = 1, count = 0; seed <= SEED_MAX && count < wanted.seeds; seed++) {
    if (wanted.needs?.(profile.draw(seed, {})) === false) continue
    count += 1
    yield seed
  }
}
