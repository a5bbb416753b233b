import { mkdtempSync, readdirSync, rmSync, utimesSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { BufferPool, randomUuid } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { metadataRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { LOG_CONFIG_DEFAULTS } from '#storage/log'
import type { LogManager } from '#storage/log'
import { MetadataFollower } from '../cluster/metadata-follower.ts'
import type { Subscribers } from '../cluster/metadata-follower.ts'
import { readNodeConfig } from '../config/node-config.ts'
import { fromCommandLine } from '../config/server-properties.ts'
import { TopicPolicies } from '../config/topic-policies.ts'
import { establishIdentity } from './identity.ts'
import { openLogs } from './open-logs.ts'

const io = nodeIo({ telemetry: { level: 'error' } })
const CHECK_MS = 20
const TOPICS = ['default', 'forever', 'unknown']
const NOBODY = {
  partitions: { start: () => {}, applyDelta: () => {} },
  coordinators: [],
} as unknown as Subscribers

let path = ''
const managers: LogManager[] = []
beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'highwater-open-logs-'))
})
afterEach(async () => {
  for (const logs of managers.splice(0)) await logs.close()
  rmSync(path, { recursive: true })
})

async function open(
  isInTouch = () => true,
): Promise<{ logs: LogManager; metadata: MetadataFollower }> {
  const properties = [
    `log.dirs=${path}`,
    `log.retention.check.interval.ms=${CHECK_MS}`,
    `log.cleaner.backoff.ms=${CHECK_MS}`,
  ]
  const config = readNodeConfig([fromCommandLine(properties)])
  const identity = await establishIdentity(io, config)
  const metadata = new MetadataFollower(identity.nodeId, config.settings, io.telemetry)
  const logs = await openLogs(io, {
    config,
    identity,
    metadata,
    policies: new TopicPolicies(),
    buffers: new BufferPool(0),
    isInTouch,
    onDirFailure: () => {},
    onFailure: () => {},
  })
  managers.push(logs)
  return { logs, metadata }
}

function topicRecords(name: string, topicId: string): MetadataRecord[] {
  return [
    metadataRecord('topic', { name, topicId }),
    metadataRecord('partition', {
      topicId,
      partitionId: 0,
      replicas: [1],
      isr: [1],
      addingReplicas: [],
      removingReplicas: [],
      leader: 1,
      leaderEpoch: 0,
      partitionEpoch: 0,
    }),
    ...(name === 'forever' ? [retention('-1')] : []),
  ]
}

/** Sets the retention of the topic `forever`. */
function retention(value: string | null): MetadataRecord {
  const resource = { resourceType: 2, resourceName: 'forever' }
  return metadataRecord('config', { ...resource, name: 'retention.ms', value })
}

test('the cluster may change how long producers are remembered', async () => {
  const { logs, metadata } = await open()
  metadata.follow(NOBODY)
  const id = randomUuid((size) => io.entropy.randomBytes(size))
  const log = await logs.openOrCreate('t', 0, id, LOG_CONFIG_DEFAULTS)
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  const buffer = buildBatch([{ key: null, value: null, timestampMs: 1 }], producer)
  log.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: 0 })
  await sleep(5 * CHECK_MS)
  expect(log.activeProducers()).toHaveLength(1)
  const config = { resourceType: 4, resourceName: '', name: 'producer.id.expiration.ms' }
  const records = [metadataRecord('config', { ...config, value: '1' })]
  metadata.load([{ offsetLast: 1, epoch: 1, timestampMs: 1, records }])
  await expect.poll(() => log.activeProducers()).toEqual([])
})

test(
  'nothing is dropped before the node knows how long it is to be kept, nor what no topic owns',
  { tags: 'ci' },
  async () => {
    const before = await open()
    const ids = new Map(
      TOPICS.map((name) => [name, randomUuid((size) => io.entropy.randomBytes(size))]),
    )
    for (const [name, id] of ids) {
      const log = await before.logs.openOrCreate(name, 0, id, LOG_CONFIG_DEFAULTS)
      const buffer = buildBatch([{ key: null, value: Buffer.from('old'), timestampMs: 1 }], {})
      log.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: 0 })
      log.highWatermark = log.logEnd
    }
    await before.logs.close()
    for (const name of TOPICS) utimesSync(`${path}/${name}-0/00000000000000000000.log`, 1, 1)

    const { metadata } = await open()
    // Reads the start of each first segment from disk, because asking the log would load it.
    const starts = () =>
      TOPICS.map((name) => {
        const segments = readdirSync(`${path}/${name}-0`).filter((file) => file.endsWith('.log'))
        return Math.min(...segments.map((file) => Number.parseInt(file, 10)))
      })
    await sleep(10 * CHECK_MS)
    expect(starts()).toEqual([0, 0, 0])

    const records = ['default', 'forever'].flatMap((name) =>
      topicRecords(name, ids.get(name) ?? ''),
    )
    metadata.load([{ offsetLast: 9, epoch: 1, timestampMs: 1, records }])
    metadata.follow(NOBODY)
    await expect.poll(starts).toEqual([1, 0, 0])
    await sleep(10 * CHECK_MS)
    expect(starts()).toEqual([1, 0, 0])

    // Configuration changes also reach unused logs.
    metadata.load([{ offsetLast: 10, epoch: 1, timestampMs: 1, records: [retention(null)] }])
    await expect.poll(starts).toEqual([1, 1, 0])
  },
)

test('the cleaner does not trust the in-sync set while the controller is out of touch', async () => {
  let isInTouch = false
  const { logs, metadata } = await open(() => isInTouch)
  const id = randomUuid((size) => io.entropy.randomBytes(size))
  const policy = { resourceType: 2, resourceName: 't', name: 'cleanup.policy', value: 'compact' }
  const records = [...topicRecords('t', id), metadataRecord('config', policy)]
  metadata.load([{ offsetLast: 9, epoch: 1, timestampMs: 1, records }])
  metadata.follow(NOBODY)
  const log = await logs.openOrCreate('t', 0, id, { ...LOG_CONFIG_DEFAULTS, cleanupCompact: true })
  const plans = vi.spyOn(log, 'planCompaction')
  const told = () => plans.mock.lastCall?.[0].isFullyReplicated
  await expect.poll(told).toBe(false)
  isInTouch = true
  await expect.poll(told).toBe(true)
})
