/**
 * Runs seeds of a profile of the simulator.
 *
 *     node sim/main.ts --seeds 1000 --from 1 [--profile storage] [--seconds-max 60]
 *     node sim/main.ts --seeds 1 --from 77 --operations 40 --faults 3 --lines 500   # a shrunk seed, with its trace
 *     node sim/main.ts --exhibit torn-tail-served                                   # a bug of the museum, from its recorded seed
 */
import { parseArgs } from 'node:util'
import { exhibitNamed, putBack } from './museum/patching.ts'
import { recordedSeeds } from './museum/recorded.ts'
import { loadSimulation } from './simulations.ts'

const { values } = parseArgs({
  options: {
    profile: { type: 'string' },
    exhibit: { type: 'string' },
    seeds: { type: 'string' },
    from: { type: 'string' },
    'seconds-max': { type: 'string', default: 'Infinity' },
    operations: { type: 'string', default: 'Infinity' },
    faults: { type: 'string', default: 'Infinity' },
    lines: { type: 'string', default: '30' },
  },
})

const exhibit = values.exhibit === undefined ? null : exhibitNamed(values.exhibit)
if (exhibit !== null) await putBack(exhibit)

// Imported only now, so that the exhibit's patches apply.
const { runSeeds } = await import('./seeds.ts')
const simulation = await loadSimulation(values.profile ?? exhibit?.profile ?? 'storage')
const recordedSeed = exhibit === null ? undefined : recordedSeeds()[exhibit.name]
const report = await runSeeds(simulation, {
  from: Number(values.from ?? recordedSeed ?? 1),
  count: Number(values.seeds ?? 100),
  secondsMax: Number(values['seconds-max']),
  bounds: { operationsMax: Number(values.operations), faultsMax: Number(values.faults) },
  linesMax: Number(values.lines),
  exhibit: exhibit?.name ?? null,
  print: (line) => console.log(line),
})
process.exitCode = report.failures.length === 0 ? 0 : 1
// A simulated program that is killed while `erase` waits leaves a real timer, which would keep us alive.
process.stdout.write('', () => process.exit())
