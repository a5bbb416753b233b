import { folderStore } from '#foundation/io'
import { SimStore } from '#foundation/simulated'
import { World } from '#foundation/simulated'
import { clockConformance } from '../src/foundation/io/conformance/clock.suite.ts'
import { diskConformance } from '../src/foundation/io/conformance/disk.suite.ts'
import { entropyConformance } from '../src/foundation/io/conformance/entropy.suite.ts'
import type { Harness } from '../src/foundation/io/conformance/harness.fixture.ts'
import { networkConformance } from '../src/foundation/io/conformance/network.suite.ts'
import { storeConformance } from '../src/foundation/io/conformance/object-store.suite.ts'
import { telemetryConformance } from '../src/foundation/io/conformance/telemetry.suite.ts'
import { usageConformance } from '../src/foundation/io/conformance/usage.suite.ts'

let seed = 1

/** Every test is in a world of its own seed: the same one each time the file runs. */
function make(): Harness {
  const world = new World({ seed: seed++ })
  const machine = world.machine('a', { driftPpm: world.prng('drift').int(-200, 200) })
  const one = machine.process('one')
  const two = machine.process('two')
  one.io.disk.makeDirectory('/data')
  return {
    io: one.io,
    other: two.io,
    root: '/data',
    run: (body) => world.settle(body()),
    close: () => {},
  }
}

clockConformance('The simulation', make)
diskConformance('The simulation', make)
entropyConformance('The simulation', make)
networkConformance('The simulation', make)
telemetryConformance('The simulation', make)
usageConformance('The simulation', make)
storeConformance('A folder of the simulation', make, {
  empty: ({ io, root }) => folderStore(io.disk, io.entropy, root),
  missing: ({ io, root }) => folderStore(io.disk, io.entropy, `${root}/missing`),
})
storeConformance('The simulation', make, {
  empty: ({ io, other }) => {
    const faults = { delayMsMax: 20, pageSizeMax: 3, shortPageChance: 0.5 }
    return new SimStore(other.clock, { seed, faults }).handle(io.clock)
  },
  missing: ({ io }) => Object.assign(new SimStore(io.clock), { condition: 'missing' }),
  manyObjects: 50,
})
