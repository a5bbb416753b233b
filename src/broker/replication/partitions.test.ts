import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { randomUuid } from '#foundation/base'
import { DiskError, nodeIo } from '#foundation/io'
import { applyRecords, BrokerSettings, metadataRecord, MetadataLoader } from '#kafka/metadata'
import type { MetadataDelta, MetadataImage, TopicImage } from '#kafka/metadata'
import type { CheckedBatch } from '#kafka/records'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { RpcError } from '#kafka/rpc'
import { LOG_CONFIG_DEFAULTS, LogError, LogManager } from '#storage/log'
import { FailureDetector, timingOf } from '#broker/liveness'
import { policyWith } from './cluster.fixture.ts'
import { Partitions } from './partitions.ts'

const io = nodeIo({ telemetry: { level: 'error', write: (line) => console.error(line) } })
const cleanups: Array<() => Promise<void>> = []
afterEach(async () => {
  vi.useRealTimers()
  for (const cleanup of cleanups.splice(0)) await cleanup()
})

/** One partition on a disk that fails on demand. `others` lists the other replicas. */
async function setup({ leader = 1, others = [] as readonly number[] } = {}) {
  const path = mkdtempSync(join(tmpdir(), 'highwater-partitions-'))
  const disk = { isBroken: false }
  const logs = await LogManager.open(
    {
      ...io,
      disk: {
        ...io.disk,
        rename: (from, to) => {
          if (disk.isBroken) throw new DiskError('IO', 'rename', from)
          io.disk.rename(from, to)
        },
        renameAsync: async (from, to) => {
          if (disk.isBroken) throw new DiskError('IO', 'rename', from)
          await io.disk.renameAsync(from, to)
        },
      },
    },
    { dirs: [path], clusterId: 'c', nodeId: 1, format: true, configOf: () => LOG_CONFIG_DEFAULTS },
  )
  cleanups.push(async () => {
    await logs.close()
    rmSync(path, { recursive: true })
  })
  const topicId = randomUuid((size) => io.entropy.randomBytes(size))
  const image = applyRecords(new MetadataLoader().image, [
    metadataRecord('topic', { name: 't', topicId }),
    metadataRecord('partition', {
      topicId,
      partitionId: 0,
      replicas: [1, ...others],
      isr: [1, ...others],
      addingReplicas: [],
      removingReplicas: [],
      leader,
      leaderEpoch: 0,
      partitionEpoch: 0,
    }),
  ])
  const policy = { now: policyWith({}, 1) }
  const nobody = (): Promise<never> =>
    Promise.reject(new RpcError('CLOSED', 'There is nobody else'))
  const assignReplicasToDirs = vi.fn(nobody)
  const settings = new BrokerSettings(new Map())
  /** With a step, each look at the clock finds it further on, as on a node with much to do. */
  const time = { stepMs: 0, aheadMs: 0 }
  const monotonicMs = (): number => io.clock.monotonicMs() + (time.aheadMs += time.stepMs)
  const detector = new FailureDetector(io.clock, timingOf(settings))
  detector.close()
  const partitions = new Partitions({
    detector,
    nodeId: 1,
    logs,
    clock: { ...io.clock, monotonicMs },
    telemetry: io.telemetry,
    effectiveConfigOf: () => policy.now,
    image: () => image,
    settings: () => settings,
    brokerEpoch: () => 1,
    lastControllerContactMs: () => io.clock.monotonicMs(),
    alterPartition: nobody,
    assignReplicasToDirs,
    connectTo: nobody,
  })
  const topic = image.topics.byName('t') as TopicImage
  return { disk, logs, image, topic, partitions, policy, assignReplicasToDirs, time }
}

function deltaOf(image: MetadataImage, removed: TopicImage[]): MetadataDelta {
  return {
    before: image,
    image,
    topics: { created: [], removed, partitions: [] },
    cluster: { brokers: [], controllers: [] },
    configs: [{ type: 2, name: 't' }],
  }
}

function batchOf(value: string): CheckedBatch {
  const buffer = buildBatch([{ key: null, value: Buffer.from(value), timestampMs: 1 }], {})
  return { buffer, header: readBatchHeader(buffer, 0) }
}

test('applying a topic deletion does not throw when it makes the log dir fail', async () => {
  const { disk, image, topic, partitions, logs } = await setup()
  const partition = await partitions.get(topic, topic.partitions[0]!)
  partition.append(batchOf('a'), -1)
  disk.isBroken = true
  partitions.applyDelta(deltaOf(image, [topic]))
  await expect.poll(() => logs.dirs[0]?.failure).not.toBeNull()
  expect(partition.isUsable).toBe(false)
})

test('applying metadata does not throw if a role cannot start, and the next change starts it', async () => {
  const { image, topic, partitions } = await setup()
  const [first] = topic.partitions
  const partition = await partitions.get(topic, first!)
  vi.spyOn(partition, 'makeLeader').mockImplementation(() => {
    throw new LogError('TOO_MANY_FILES', 'injected')
  })
  const delta = deltaOf(image, [])
  const changed = { ...delta.topics, partitions: [{ topic, partition: first!, before: first! }] }
  partitions.applyDelta({ ...delta, topics: changed })
  vi.restoreAllMocks()
  partitions.applyDelta({ ...delta, topics: changed })
  expect(partition.leader).not.toBeNull()
})

test('a broker opens no follower before it has registered', async () => {
  vi.useFakeTimers()
  const { image, logs, partitions } = await setup({ leader: 2, others: [2] })
  await vi.advanceTimersByTimeAsync(100_000)
  await logs.idle()
  expect([...logs.list()]).toEqual([])
  partitions.start(image)
  await expect.poll(() => [...partitions.openPartitions()]).toHaveLength(1)
})

test('a broker reports the log dir of a leaderless replica, so that the controller can elect it', async () => {
  const { image, topic, logs, partitions, assignReplicasToDirs } = await setup({ leader: -1 })
  await logs.openOrCreate('t', 0, topic.id, LOG_CONFIG_DEFAULTS)
  partitions.start(image)
  await expect.poll(() => assignReplicasToDirs).toHaveBeenCalled()
})

test('a broker retries reporting a leaderless replica whose topic id it could not read at first', async () => {
  const { image, topic, logs, partitions, assignReplicasToDirs } = await setup({ leader: -1 })
  await logs.openOrCreate('t', 0, topic.id, LOG_CONFIG_DEFAULTS)
  vi.spyOn(logs.get('t', 0)!, 'belongsTo').mockImplementationOnce(() => {
    throw new LogError('TOO_MANY_FILES', 'injected')
  })
  vi.useFakeTimers()
  partitions.start(image)
  await vi.advanceTimersByTimeAsync(1000)
  expect(assignReplicasToDirs).not.toHaveBeenCalled()
  await vi.advanceTimersByTimeAsync(30_000)
  expect(assignReplicasToDirs).toHaveBeenCalled()
})

test('a metadata change skips a partition whose log dir has failed', async () => {
  const { disk, image, topic, partitions, logs } = await setup()
  const partition = await partitions.get(topic, topic.partitions[0]!)
  partition.append(batchOf('a'), -1)
  const other = await logs.openOrCreate(
    'other',
    0,
    randomUuid((size) => io.entropy.randomBytes(size)),
    LOG_CONFIG_DEFAULTS,
  )
  disk.isBroken = true
  await expect(logs.delete(other.topic, 0)).rejects.toThrow(LogError)
  expect(partition.isUsable).toBe(false)
  partitions.applyDelta(deltaOf(image, []))
  expect(partition.leaderEpoch).toBe(0)
})

test.each([
  ['the topic', { type: 2, name: 't' }, true],
  ['this broker', { type: 4, name: '1' }, true],
  ['all brokers', { type: 4, name: '' }, true],
  ['another broker', { type: 4, name: '2' }, false],
])(
  'a changed configuration of %s (%j) reaches the log at once: %s',
  async (_of, resource, isOurs) => {
    const { image, topic, logs, partitions, policy } = await setup()
    await partitions.get(topic, topic.partitions[0]!)
    policy.now = policyWith({ retentionMs: 77 }, 1)
    partitions.applyDelta({ ...deltaOf(image, []), configs: [resource] })
    expect(logs.get('t', 0)?.config.retentionMs === 77).toBe(isOurs)
  },
)

test('a large metadata change reaches a partition asynchronously, or at its first request', async () => {
  const { image, topic, partitions, policy, time } = await setup()
  const partition = await partitions.get(topic, topic.partitions[0]!)
  const other = { topic: { ...topic, id: 'other' }, partition: topic.partitions[0]! }
  const others = Array.from({ length: 1000 }, () => ({ ...other, before: undefined }))
  const large = { ...deltaOf(image, []), topics: { created: [], removed: [], partitions: others } }
  time.stepMs = 1
  policy.now = policyWith({ retentionMs: 77 }, 1)
  partitions.applyDelta(large)
  expect(partition.policy).not.toBe(policy.now)
  expect(partitions.get(topic, topic.partitions[0]!)).toBe(partition)
  expect(partition.policy).toBe(policy.now)

  policy.now = policyWith({ retentionMs: 78 }, 1)
  partitions.applyDelta(large)
  await expect.poll(() => partition.policy).toBe(policy.now)
})
