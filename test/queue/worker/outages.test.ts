/**
 * Which outages a worker reports.
 *
 * @module-tag ci
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { sleep } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { ClusterClient, KafkaError } from '#client'
import { ShareSession } from '#client/consumer'
import { JobQueue } from '../../../src/libraries/queue/job-queue.ts'
import { isLong } from '../../harness/depth.ts'
import { cluster } from '../../node/storage/nodes.fixture.ts'

const BOTH = 'broker,controller'
const SETTINGS = {
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

/** A worker on three nodes. Each job adds its successor, and every other one has a delay. */
async function startWorker() {
  const nodes = await cluster([BOTH, BOTH, BOTH], SETTINGS)
  const [first, ...peers] = nodes
  await first.start({}, peers)
  const { world } = first.machine
  const { io } = world.machine('app').process('app')
  const client = new ClusterClient(io as never, [{ host: 'm1', port: 9092 }], 30_000, 'test')
  const seen = { outages: [] as string[], lastJob: 0 }
  const queue = await world.settle(
    JobQueue.open<number>(client, 'mails', {
      report: ({ code, message }) => {
        if (code === 'UNAVAILABLE') seen.outages.push(message)
      },
    }),
  )
  queue.work(async ({ value }) => {
    seen.lastJob = value
    await sleep(io.clock, 200)
    await queue.add(value + 1, { id: `job ${value + 1}`, delayMs: (value % 2) * 300 })
  })
  await world.settle(queue.add(1))
  await first.pass(5_000)
  return { nodes, seen }
}

test.each(isLong ? [500, 4_000] : [500])(
  'rolling restarts with pauses of %i ms are no outage',
  async (pauseMs) => {
    const { nodes, seen } = await startWorker()
    for (const node of [...nodes, ...nodes, ...nodes, ...nodes]) {
      await node.stop()
      await node.start()
      await node.pass(pauseMs)
    }
    expect(seen.outages).toEqual([])
    expect(seen.lastJob).toBeGreaterThan(20)
  },
)

test('fetches that keep failing after an election are reported', async () => {
  const { nodes, seen } = await startWorker()
  const error = new KafkaError(errorCodes.NOT_LEADER_OR_FOLLOWER, 'fetch')
  const fetch = vi.spyOn(ShareSession.prototype, 'fetch').mockRejectedValue(error)
  onTestFinished(() => fetch.mockRestore())
  for (const node of nodes) {
    await node.stop()
    await node.start()
  }
  seen.outages.length = 0
  await nodes[0].pass(7_000)
  expect(seen.outages).toContainEqual(expect.stringContaining('Cannot fetch jobs from topic'))
})
