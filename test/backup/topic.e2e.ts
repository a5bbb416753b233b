/** A topic is deleted in a cluster of three processes, and the command brings it back. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import kafkajs from 'kafkajs'
import type { Kafka } from 'kafkajs'
import { test } from 'vitest'

import { partitionName } from '#foundation/base'
import { folderStore, nodeIo } from '#foundation/io'
import { wholeBatches } from '#kafka/records'
import { ArchiveReader } from '#storage/archive'
import { createTopic, deleteRecords, describeTopics } from '#client/admin'
import { END, listOffsets } from '#client/offsets'
import { logNameOf } from '#operations/backup'
import { ArchiveWriter } from '../../src/storage/archive/writing/writer.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { fewCoordinators } from '../harness/transactions.ts'

const TOPIC = 'orders'
const UNFINISHED = 'unfinished'
const GROUP = 'billing'
const PARTITIONS = [0, 1, 2]
/** The group has committed this offset in each partition. */
const READ_COUNT = 400
const RECORD_COUNT = 500
/** Of partition 1, inside its first batch of 250 records. */
const START = 7

test('topic: a deleted topic comes back, equal to the byte', async () => {
  const folder = temporaryFolder('backup')
  const url = pathToFileURL(folder).href
  const settings = {
    ...fewCoordinators,
    ...longTimeouts,
    'backup.url': url,
    'backup.interval.ms': '1000',
    'group.initial.rebalance.delay.ms': '0',
  }
  const cluster = await HighwaterCluster.create({ settings })
  const client = new TestClient(cluster.bootstrap)
  const kafka = new kafkajs.Kafka({
    brokers: cluster.bootstrap.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 60_000,
    retry: { retries: 30, maxRetryTime: 2_000 },
  })
  const hw = (...args: string[]) => highwater([...args, '--bootstrap', cluster.bootstrap])
  try {
    await cluster.start()
    await client.createTopic(TOPIC, { partitions: PARTITIONS.length, replicationFactor: 3 })
    // An unfinished restore of another topic must not hold up the backup.
    await createTopic(client, { name: UNFINISHED, configs: { 'highwater.restoring': 'a/b/9' } })
    await fill(kafka)
    await deleteRecords(client, [{ topic: TOPIC, partition: 1, newStart: START }])
    await whenArchived(client, folder)
    const before = PARTITIONS.map((partition) => bytesOf(cluster.node(1).logDir, partition))

    // Of several archives, the command takes the running cluster's.
    await beginOtherArchive(folder)
    assert.equal((await hw('topic', 'delete', TOPIC)).code, 0)
    const restored = await hw('backup', 'restore', '--from', url, '--topic', TOPIC)
    assert.equal(restored.code, 0, restored.stderr)
    assert.match(restored.stdout, /3 partition\(s\), 3 replica\(s\).* offsets of 1 group/)
    for (const { id, logDir } of cluster.nodes) {
      await eventually(`equal bytes on node ${id}`, () =>
        before.every((bytes, partition) => bytes.equals(bytesOf(logDir, partition)))
          ? true
          : undefined,
      )
    }
    const rest = PARTITIONS.flatMap((partition) => [
      ...valuesOf(partition).slice(READ_COUNT),
      `${partition} committed`,
    ])
    assert.deepEqual((await readAsGroup(kafka)).sort(), rest.sort())

    // The restored topic is backed up again.
    await whenArchived(client, folder)

    const again = await hw('backup', 'restore', '--from', url, '--topic', TOPIC)
    assert.equal(again.code, 1)
    assert.match(again.stderr, /^highwater: Cannot restore topic 'orders': .* never overwrites/)
  } finally {
    await client.close()
    await Promise.all(cluster.nodes.filter((node) => node.isRunning).map((node) => node.kill()))
  }
})

function valuesOf(partition: number): string[] {
  return Array.from({ length: RECORD_COUNT }, (_, index) =>
    `${partition} ${index}`.padEnd(2_000, '.'),
  )
}

/** Plain and compressed batches, an aborted and a committed transaction, and the group's offsets. */
async function fill(kafka: Kafka): Promise<void> {
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner
  const producer = kafka.producer({
    createPartitioner,
    transactionalId: 'filler',
    idempotent: true,
  })
  const plain = kafka.producer({ createPartitioner })
  await Promise.all([producer.connect(), plain.connect()])
  for (const partition of PARTITIONS) {
    const messages = valuesOf(partition).map((value) => ({ partition, value }))
    await plain.send({ topic: TOPIC, messages: messages.slice(0, 250) })
    await plain.send({
      topic: TOPIC,
      messages: messages.slice(250),
      compression: kafkajs.CompressionTypes.GZIP,
    })
  }
  for (const outcome of ['aborted', 'committed']) {
    const transaction = await producer.transaction()
    const messages = PARTITIONS.map((partition) => ({
      partition,
      value: `${partition} ${outcome}`,
    }))
    await transaction.send({ topic: TOPIC, messages })
    if (outcome === 'aborted') {
      await transaction.abort()
      continue
    }
    const partitions = PARTITIONS.map((partition) => ({ partition, offset: String(READ_COUNT) }))
    await transaction.sendOffsets({
      consumerGroupId: GROUP,
      topics: [{ topic: TOPIC, partitions }],
    })
    await transaction.commit()
  }
  await Promise.all([producer.disconnect(), plain.disconnect()])
}

/** Waits until both markers are written, and an exact point ends where all logs do. */
async function whenArchived(client: TestClient, folder: string): Promise<void> {
  const io = nodeIo()
  const id = (await client.metadata([])).clusterId ?? ''
  await eventually('a point with all records', async () => {
    const reader = await ArchiveReader.open(io, folderStore(io.disk, io.entropy, folder), { id })
    const { logs } = await reader.load((await reader.choose({})).point.id)
    for (const { name, topicId, partitions } of await describeTopics(client, null)) {
      if (name === UNFINISHED) continue
      const ends = await listOffsets(client, partitions, END)
      for (const one of partitions) {
        const end = ends.get(partitionName(one))
        assert.equal(logs.get(logNameOf({ ...one, topicId }))?.end, end)
        if (name === TOPIC) assert.equal(end, RECORD_COUNT + 4)
      }
    }
    return true
  })
}

async function beginOtherArchive(folder: string): Promise<void> {
  const io = nodeIo()
  const options = { id: 'other', retentionMs: -1, mayBegin: true, onWarning: () => {} }
  const store = folderStore(io.disk, io.entropy, folder)
  await (await ArchiveWriter.open(io, store, { ...options, kind: 'cluster' })).close()
}

/** Reads from the group's offsets up to the committed transaction. */
async function readAsGroup(kafka: Kafka): Promise<string[]> {
  const consumer = kafka.consumer({ groupId: GROUP, maxWaitTimeInMs: 100 })
  const values: string[] = []
  try {
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => void values.push(String(message.value)),
    })
    const isComplete = () =>
      PARTITIONS.every((partition) => values.includes(`${partition} committed`))
    return await eventually('the last records', () => (isComplete() ? values : undefined))
  } finally {
    await consumer.disconnect()
  }
}

/**
 * A replica's segments, one after another. A backup may leave deleted records out of their batch, so
 * of the batch in which partition 1 starts, only the values that stay count.
 */
function bytesOf(logDir: string, partition: number): Buffer {
  const folder = join(logDir, partitionName(TOPIC, partition))
  const names = readdirSync(folder).filter((name) => name.endsWith('.log'))
  const bytes = Buffer.concat(names.sort().map((name) => readFileSync(join(folder, name))))
  if (partition !== 1) return bytes
  const [first] = wholeBatches(bytes)
  const end = first?.sizeBytes ?? 0
  const values = bytes.toString('latin1', 0, end).match(/1 \d+\.+/g) ?? []
  return Buffer.concat([Buffer.from(values.slice(START - 250).join()), bytes.subarray(end)])
}
