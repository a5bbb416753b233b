/**
 * The process that `search.ts` starts: it patches an exhibit in, and runs seeds until one fails
 * with the exhibit's complaint.
 *
 *     node sim/museum/patched-process.ts NAME SEED...
 *
 * It prints the failures as JSON. A broken patch makes it exit with an error.
 */
import { loadSimulation } from '../simulations.ts'
import { exhibitNamed, putBack } from './patching.ts'
import type { Finding } from './search.ts'

/** What JavaScript throws when a patch uses a name that the code no longer has. */
const BROKEN_PATCH = / is not (defined|a function)|which has only a getter/

const [name = '', ...seeds] = process.argv.slice(2)
const exhibit = exhibitNamed(name)
await putBack(exhibit)
const { runUntraced } = await import('../seeds.ts')
const simulation = await loadSimulation(exhibit.profile)

const findings: Finding[] = []
for (const seed of seeds.map(Number)) {
  const { failure } = await runUntraced(simulation, seed)
  if (failure === null) continue
  if (BROKEN_PATCH.test(failure.message)) throw failure
  findings.push({ seed, complaint: failure.message })
  if (exhibit.complaint.test(failure.message)) break
}
// A simulated program that stops in the middle of a call may leave a real timer, as in `../main.ts`.
process.stdout.write(`${JSON.stringify(findings)}\n`, () => process.exit())
