/**
 * Runs seeds of a profile of the simulator.
 *
 *     node sim/main.ts --seeds 1000 --from 1 [--profile storage] [--seconds-max 60]
 *     node sim/main.ts --seeds 1 --from 77 --operations 40 --faults 3 --lines 500   # a shrunk seed, with its trace
 *     node sim/main.ts --mutant torn-tail-served                                    # a mutant, from its recorded seed
 */
import { parseArgs } from 'node:util'
import { mutantNamed, applyMutant } from './mutations/patching.ts'
import { recordedSeeds } from './mutations/recorded.ts'
import { loadSimulation } from './simulations.ts'

const { values } = parseArgs({
  options: {
    profile: { type: 'string' },
    mutant: { type: 'string' },
    seeds: { type: 'string' },
    from: { type: 'string' },
    'seconds-max': { type: 'string', default: 'Infinity' },
    operations: { type: 'string', default: 'Infinity' },
    faults: { type: 'string', default: 'Infinity' },
    lines: { type: 'string', default: '30' },
  },
})

const mutant = values.mutant === undefined ? null : mutantNamed(values.mutant)
if (mutant !== null) await applyMutant(mutant)

// Imported only now, so that the mutant's patches apply.
const { runSeeds } = await import('./seeds.ts')
const simulation = await loadSimulation(values.profile ?? mutant?.profile ?? 'storage')
const recordedSeed = mutant === null ? undefined : recordedSeeds()[mutant.name]
const report = await runSeeds(simulation, {
  from: Number(values.from ?? recordedSeed ?? 1),
  count: Number(values.seeds ?? 100),
  secondsMax: Number(values['seconds-max']),
  bounds: { operationsMax: Number(values.operations), faultsMax: Number(values.faults) },
  linesMax: Number(values.lines),
  mutant: mutant?.name ?? null,
  print: (line) => console.log(line),
})
process.exitCode = report.failures.length === 0 ? 0 : 1
// A simulated program that is killed while `erase` waits leaves a real timer, which would keep us alive.
process.stdout.write('', () => process.exit())
