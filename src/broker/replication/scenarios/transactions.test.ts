/** What a transaction writes is on the disks of all in-sync replicas when it is acknowledged. */
import { expect, test } from 'vitest'
import type { CheckedBatch } from '#kafka/records'
import { batch, marker, numbered } from '../../../storage/log/logs.fixture.ts'
import { TestCluster } from '../cluster.fixture.ts'

const record = (sequence = 0) => numbered(7, sequence, { transactional: true })
const WRITES = [
  ['record', record],
  ['commit marker', () => marker(7, true)],
  ['abort marker', () => marker(7, false)],
] as const

/** Broker 1 leads the partitions 0 and 3. The flushes of a new log are over. */
async function start() {
  const cluster = new TestCluster({ seed: 1, partitionCount: 4, log: { flushTransactions: true } })
  const { world, brokers, controller } = cluster
  const send = async (written: CheckedBatch, index = 0) => {
    const leader = cluster.broker(controller.partition(index).leader)
    expect(await world.settle(cluster.send(leader, written, -1, index))).toBe(0)
  }
  const durableEnds = () => brokers.map((it) => it.partition().log.durableEnd)
  await cluster.start()
  for (const index of [0, 3]) await send(batch(), index)
  await world.run({ forMs: 10_000 })
  return { cluster, world, send, durableEnds }
}

test.for(WRITES)(
  'a lone %s is flushed everywhere, and a later plain record is not',
  async ([, write]) => {
    const { send, durableEnds } = await start()
    await send(write())
    expect(durableEnds()).toEqual([2, 2, 2])
    await send(batch())
    expect(durableEnds()).toEqual([2, 2, 2])
  },
)

test.for(WRITES)(
  'the %s that a killed broker has left unflushed waits for its disk',
  async ([, write]) => {
    for (const id of [1, 2]) {
      const { cluster, world, durableEnds } = await start()
      const [leader, killed] = [cluster.broker(1), cluster.broker(id)]
      killed.machine.volume.extraSyncMs = 200
      void cluster.send(leader, write())
      await world.run({ forMs: 50 })
      // Nobody is fenced, so all keep their roles and stay in sync.
      killed.process?.kill()
      await world.settle(killed.start())
      await world.run({
        forMs: 10_000,
        until: () => killed.hasOpened() && leader.partition().highWatermark === 2,
      })
      expect([leader.partition().highWatermark, durableEnds()]).toEqual([2, [2, 2, 2]])
    }
  },
)

test('a new leader acknowledges the retry of a record only when it has flushed the original', async () => {
  const { cluster, world, send } = await start()
  const next = cluster.broker(2)
  next.machine.volume.extraSyncMs = 200
  void cluster.send(cluster.broker(1), record())
  await world.run({ forMs: 50 })
  cluster.crash(cluster.broker(1), true)
  await world.run({ forMs: 1_000, until: () => next.partition().leader !== null })
  await send(record())
  expect(next.partition().log).toMatchObject({ logEnd: 2, durableEnd: 2 })
})

test('a replica that joins the ISR amid transactions has all committed records on its disk', async () => {
  const { cluster, world, send } = await start()
  const late = cluster.broker(3)
  cluster.crash(late, true)
  await send(record())
  await world.settle(late.start())
  late.machine.volume.extraSyncMs = 20
  let sequence = 1
  for (; !cluster.controller.partition().isr.includes(3); sequence++) {
    expect(sequence).toBeLessThan(2_000)
    await world.run({ forMs: 10 })
    await send(record(sequence))
  }
  expect(late.partition().log.durableEnd).toBe(sequence + 1)
})

test("a follower's flush of a transaction does not hold up a plain record of another partition", async () => {
  const { cluster, world, send } = await start()
  const slow = cluster.broker(2)
  slow.machine.volume.extraSyncMs = 300
  for (const sequence of [0, 1]) {
    const sent = cluster.send(cluster.broker(1), record(sequence))
    await world.run({ forMs: 20 })
    await send(batch(), 3)
    expect(slow.partition().log.durableEnd).toBe(sequence + 1)
    expect(await world.settle(sent)).toBe(0)
  }
})
