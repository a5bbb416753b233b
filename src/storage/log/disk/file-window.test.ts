/** After a failed sync, the page cache shows batches that no later sync would write. */
import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { Rig } from '../compaction/cleaned-log.fixture.ts'
import { batch } from '../logs.fixture.ts'

const KIB = 1024

test.each([
  ['small batches', 3_000, KIB],
  ['batches of which a read holds one and a half', 5, 700 * KIB],
  ['batches larger than a read', 3, 1_500 * KIB],
])('recovery makes %s durable, with few writes', async (_name, count, valueBytes) => {
  const world = new World({ seed: 1 })
  const replica = new Rig(world, 'a', { segmentBytes: 10_000 * KIB, cleanupCompact: false })
  const { machine } = replica
  await world.settle(replica.start())
  const batches = Array.from({ length: count }, () => batch({ valueBytes, mark: 7 }).buffer)
  replica.append(batches, 0)
  const path = `${replica.log.dir}/00000000000000000000.log`
  const effect = { kind: 'fail', code: 'IO' } as const
  machine.volume.inject({ operations: ['sync'], path: /\.log$/, effect })
  await expect(world.settle(replica.log.flush())).rejects.toMatchObject({ code: 'FAILED' })
  const isDurable = (): boolean =>
    machine.volume.file(path).image.durableBytes().equals(Buffer.concat(batches))
  expect(isDurable()).toBe(false)

  // A write for each small batch would reach this fault.
  machine.volume.inject({ operations: ['write'], path: /\.log$/, nth: 10, effect })
  await world.settle(replica.start())
  await world.settle(replica.log.flush())
  expect([replica.log.logEnd, isDurable()]).toEqual([count, true])
})
