/** DescribeLogDirs (35): the replicas and the free space in each log dir (KIP-113, KIP-827). */
import type { Uuid } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import type { LogDirStatus, StoredLog } from '../../log/index.ts'
import { DescribeLogDirsApi, errorCodes } from '../../protocol/index.ts'
import type { DescribeLogDirsResponse } from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import { onCluster } from '../rights.ts'
import type { Broker } from '../services.ts'

type DirAnswer = Draft<typeof DescribeLogDirsResponse>['results'][number]
type PartitionAnswer = DirAnswer['topics'][number]['partitions'][number]

export const describeLogDirs = defineHandler(DescribeLogDirsApi, {
  answersAtLength: true,
  rights: onCluster('DESCRIBE'),
  async handle(broker, { topics }) {
    const asked: Asked =
      topics === null ? null : new Map(topics.map((t) => [t.topic, new Set(t.partitions)]))
    await placeAll(broker, asked)
    const byDir = new Map<string, Map<string, StoredLog[]>>()
    for (const log of broker.logs.list()) {
      if (asked !== null && asked.get(log.topic)?.has(log.partition) !== true) continue
      const dir = byDir.get(log.logDir) ?? new Map<string, StoredLog[]>()
      byDir.set(log.logDir, dir)
      const ofTopic = dir.get(log.topic) ?? []
      dir.set(log.topic, ofTopic)
      ofTopic.push(log)
    }
    const results: DirAnswer[] = []
    for (const dir of broker.logs.dirs) {
      if (!dir.holdsPartitions) continue
      results.push(await describe(broker, dir, byDir.get(dir.path) ?? new Map()))
    }
    return { errorCode: 0, results }
  },
})

/** The requested partitions by topic; null means all. */
type Asked = ReadonlyMap<string, ReadonlySet<number>> | null

/**
 * Creates the requested logs that do not exist yet. Apache Kafka creates a replica's directory at
 * once; Highwater does so at first use, and this request counts as one.
 */
async function placeAll(broker: Broker, asked: Asked): Promise<void> {
  for (const { id, name, partitions } of broker.image().topics) {
    const ofTopic = asked?.get(name)
    if (asked !== null && ofTopic === undefined) continue
    for (const { index } of partitions) {
      if (ofTopic?.has(index) === false || broker.logs.get(name, index) !== null) continue
      await place(broker, id, index)
    }
  }
}

/** Checks the newest metadata first: a log created for a removed replica would never be deleted. */
async function place(broker: Broker, topicId: Uuid, index: number): Promise<void> {
  const topic = broker.image().topics.byId(topicId)
  const partition = topic?.partitions[index]
  if (topic === undefined || partition?.replicas.includes(broker.nodeId) !== true) return
  try {
    await broker.partitions.get(topic, partition)
  } catch (error) {
    // A log that cannot be created is left out of the response.
    if (!(error instanceof LogError)) throw error
  }
}

async function describe(
  broker: Broker,
  dir: LogDirStatus,
  logs: ReadonlyMap<string, StoredLog[]>,
): Promise<DirAnswer> {
  const topics: Array<DirAnswer['topics'][number]> = []
  for (const [name, partitions] of logs) {
    const answers: PartitionAnswer[] = []
    for (const log of partitions) {
      const sizeBytes = await sizeOf(log)
      if (sizeBytes !== null) answers.push(partitionAnswer(log.partition, sizeBytes))
    }
    if (answers.length > 0) topics.push({ name, partitions: answers })
  }
  if (dir.failure !== null) {
    return { errorCode: errorCodes.KAFKA_STORAGE_ERROR, logDir: dir.path, topics: [] }
  }
  return {
    errorCode: 0,
    logDir: dir.path,
    topics,
    isCordoned: dir.isCordoned,
    ...roomOf(broker, dir),
  }
}

/** Opens the log if needed. Returns null if it was deleted meanwhile or its log dir has failed. */
async function sizeOf(log: StoredLog): Promise<number | null> {
  try {
    return (await log.open()).sizeBytes
  } catch (error) {
    if (error instanceof LogError) return null
    throw error
  }
}

function partitionAnswer(partitionIndex: number, partitionSize: number): PartitionAnswer {
  // The lag is how far the log ends below its own high watermark, which it never does.
  return { partitionIndex, partitionSize, offsetLag: 0, isFutureKey: false }
}

function roomOf(broker: Broker, dir: LogDirStatus): { totalBytes: number; usableBytes: number } {
  try {
    const { totalBytes, freeBytes } = broker.io.disk.space(dir.path)
    return { totalBytes, usableBytes: freeBytes }
  } catch (error) {
    if (error instanceof DiskError) return { totalBytes: -1, usableBytes: -1 }
    throw error
  }
}
