/** One step of a worker or a call fails, is slow, or cannot decide. The simulator mixes such faults. */
import { afterEach, expect, it, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { LogError } from '#storage/log'
import { createTopic, deleteRecords } from '#client/admin'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { QueueError } from '../../src/libraries/queue/errors.ts'
import { deleteAllRecords } from '../../src/libraries/queue/rows-suite.fixture.ts'
import { SharedState } from '../../src/libraries/queue/state/shared-state.ts'
import { ClaimIndex } from '../../src/libraries/queue/storage/claim-index.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../src/libraries/queue/storage/setup.ts'
import { LeaderClocks } from '../../src/libraries/queue/worker/leader-clocks.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

it(
  "a worker tries again to record a job's end, and does not run the job again",
  inWorld(async (world) => {
    const queue = await world.open('q')
    await queue.add('', { id: 'a' })
    const outage = new QueueError('UNAVAILABLE', 'an outage')
    const handler = vi.fn(() => {
      vi.spyOn(SharedState.prototype, 'record').mockRejectedValueOnce(outage)
    })
    queue.work(handler)
    await queue.idle()
    expect(await queue.get('a')).toMatchObject({ state: 'done' })
    expect(handler).toHaveBeenCalledOnce()
  }),
)

it(
  'a change of the shared state is repeated if its machine has failed, and not if it was refused',
  inWorld(async (world) => {
    const queue = await world.open('q')
    await queue.pause()
    const commit = vi.spyOn(ReplicatedMachine.prototype, 'commit')
    commit.mockRejectedValueOnce(new LogError('NOT_ALLOWED', 'refused'))
    expect(await failureOf(queue.resume())).toMatchObject({ code: 'NOT_ALLOWED' })
    expect(await queue.isPaused()).toBe(true)
    commit.mockRejectedValueOnce(new LogError('FAILED', 'stopped'))
    await queue.resume()
    expect(await queue.isPaused()).toBe(false)
  }),
)

it(
  'a duplicate is kept while a search cannot tell whether its original is lost',
  inWorld(async (world) => {
    const [queue, ran] = [await world.open('q'), [] as unknown[]]
    await queue.add('lost', { id: 'a' })
    await deleteAllRecords(world.client(), 'q')
    await queue.add('again', { id: 'a' })
    vi.spyOn(ClaimIndex.prototype, 'find').mockResolvedValueOnce(['unknown'])
    queue.work(({ value }) => ran.push(value))
    await world.sleep(8_000)
    expect(ran).toEqual(['again'])
  }),
)

it(
  "a slow answer does not make the leader's clock seem behind",
  inWorld(async (world) => {
    await world.open('q')
    const [client, layout] = [world.client(), layoutOf('q')]
    const clocks = new LeaderClocks(
      new JobStore(client, layout, await readSizeLimits(client, layout)),
    )
    const [topic, node] = [await client.topic(layout.delayed), await client.node(1)]
    vi.spyOn(client, 'topic').mockResolvedValue(topic)
    vi.spyOn(node, 'send').mockImplementationOnce(async (...request) => {
      const answer = await node.send(...request)
      await world.sleep(1_000)
      return answer
    })
    expect(await clocks.measureSkewMs(1)).toBeGreaterThan(-100)
  }),
)

it(
  'on Apache Kafka a worker reports the records that were deleted before it began',
  inWorld(async (world) => {
    vi.spyOn(NodeConnection.prototype, 'isHighwater', 'get').mockReturnValue(false)
    const configs = { 'retention.ms': '-1' }
    await createTopic(world.client(), { name: 'orders', partitions: 2, configs })
    await world.sleep(100)
    const queue = await world.open('q', { topic: 'orders' })
    await world.produce('orders', '1')
    const cuts = [0, 1].map((partition) => ({ topic: 'orders', partition, newStart: -1 }))
    await deleteRecords(world.client(), cuts)
    queue.work(() => {})
    await world.sleep(1_000)
    expect(world.reports).toMatchObject([
      { code: 'RECORDS_DELETED', message: expect.stringContaining('Offsets 0 to 0 were deleted') },
    ])
  }),
)
