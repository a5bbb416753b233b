/** A built-in machine with a streamed format, on either log. */
import { describe, expect, test } from 'vitest'
import { defineBuiltIn } from '#libraries/state-machine'
import type { AnyStateMachine, BuiltInMachine } from '#libraries/state-machine'
import { openMachine } from '../../src/libraries/embedded-log/machine/open.ts'
import { ReplicatedMachine } from '../../src/libraries/replicated-log/state-machine.ts'
import { embedded, replicated } from '../store/store-world.fixture.ts'
import type { StoreSetup } from '../store/store-world.fixture.ts'

const KIB = 1024
const PART_BYTES = 128 * KIB

interface Counter {
  count: number
}
type Machine = AnyStateMachine<Counter, number, unknown>

/** Its snapshot has a part for each unit of its count. It notes how the log uses the format. */
class Format {
  frozenCount = 0
  frozenCountMax = 0
  chunkBytesMax = 0
  /** The most that a state has gained between its freezing and the encoding of a part. */
  gainMax = 0
  readonly machine: BuiltInMachine<Counter, number> = {
    version: 1,
    snapshotBytes: 2 ** 30,
    initial: () => ({ count: 0 }),
    apply: (state, change) => (state.count += change),
    changeFormat: { encode: String, decode: Number },
    stateFormat: {
      freeze: (state) => {
        const { count } = state
        this.frozenCountMax = Math.max(this.frozenCountMax, ++this.frozenCount)
        return {
          parts: () => this.#partsOf(count, state),
          release: () => {
            this.frozenCount--
          },
        }
      },
      decoder: () => {
        let sizeBytes = 0
        return {
          write: (chunk) => {
            if (!chunk.equals(Buffer.alloc(chunk.length, 'a'))) throw new Error('garbage')
            this.chunkBytesMax = Math.max(this.chunkBytesMax, chunk.length)
            sizeBytes += chunk.length
          },
          end: () => ({ count: sizeBytes / PART_BYTES }),
        }
      },
      sizeOf: ({ count }) => count * PART_BYTES,
    },
  };

  *#partsOf(count: number, live: Counter): Generator<Buffer> {
    for (let index = 0; index < count; index++) {
      this.gainMax = Math.max(this.gainMax, live.count - count)
      yield Buffer.alloc(PART_BYTES, 'a')
    }
  }
}

type Open = (place: StoreSetup, format: Format) => Promise<Machine>
const inDirectory: Open = async ({ io, world }, { machine }) =>
  (await openMachine(defineBuiltIn('/log', machine), {
    io,
    onEvent: (event) => world.events.push(event),
  })) as unknown as Machine
const inCluster: Open = ({ world }, { machine }) =>
  ReplicatedMachine.openBuiltIn(world.client(), 'log', {}, machine)

describe.each([
  ['a directory', embedded, inDirectory],
  ['a cluster', replicated, inCluster],
] as const)('a streamed state in %s', (_, run, open) => {
  test(
    'is stored while changes are applied, and loaded in small chunks',
    run(async (place) => {
      const format = new Format()
      const machine = await open(place, format)
      await machine.commit(24)
      const storing = machine.snapshot()
      await machine.commit(1)
      await machine.commit(1)
      await storing
      await machine.close()
      expect(format.gainMax).toBeGreaterThan(0)
      expect((await open(place, format)).state).toEqual({ count: 26 })
      expect(format.chunkBytesMax).toBe(128 * KIB)
    }),
  )

  test(
    'is frozen only twice at a time for many callers, and is released, also by an erasure',
    run(async (place) => {
      const format = new Format()
      const machine = await open(place, format)
      await machine.commit(2)
      await Promise.all(Array.from({ length: 10 }, () => machine.snapshot()))
      // The third replaces the second at once.
      expect(format.frozenCountMax).toBeLessThanOrEqual(3)
      await Promise.all([machine.erase(), machine.commit(1)])
      await machine.close()
      expect(format.frozenCount).toBe(0)
      expect((await open(place, format)).state).toEqual({ count: 3 })
    }),
  )
})

test(
  'a damaged snapshot at which the decoder throws is passed over for the one before it',
  embedded(async (place) => {
    const machine = await inDirectory(place, new Format())
    for (const change of [10, 1]) {
      await machine.commit(change)
      await machine.snapshot()
    }
    await machine.close()
    place.world.machine('host').volume.flipBit('/log/snapshot-00000000000000000002', 100, 0)
    expect((await inDirectory(place, new Format())).state).toEqual({ count: 11 })
    expect(place.events()).toContain('log.snapshot.damaged')
  }),
)
