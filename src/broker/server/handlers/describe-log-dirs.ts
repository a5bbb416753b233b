/** DescribeLogDirs (35): the replicas and the free space in each log dir (KIP-113, KIP-827). */
import type { TopicPartition, Uuid } from '#foundation/base'
import { within } from '#foundation/io'
import type { DiskSpace } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import { directoryIds } from '#kafka/metadata'
import { DescribeLogDirsApi, errorCodes } from '#kafka/protocol'
import type { DescribeLogDirsResponse } from '#kafka/protocol'
import { LogError } from '#storage/log'
import type { FutureLog, LogDirStatus, StoredLog } from '#storage/log'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import { spaceOf } from '../metrics/log-dir-metrics.ts'
import { AsyncGauge } from '../metrics/stateful-values.ts'
import { sumOf } from '../response-sizes.ts'
import type { Broker } from '../services.ts'

type DirResponse = Draft<typeof DescribeLogDirsResponse>['results'][number]
type PartitionResponse = DirResponse['topics'][number]['partitions'][number]

export const describeLogDirs = defineHandler(DescribeLogDirsApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements: (broker, { topics }) =>
    topics === null
      ? broker.image().topics.partitionCount
      : sumOf(topics, ({ partitions }) => partitions.length),
  authorize: requireClusterAcl('DESCRIBE'),
  async handle(broker, { topics }) {
    const requested: RequestedPartitions =
      topics === null
        ? null
        : new Map(topics.map((entry) => [entry.topic, new Set(entry.partitions)]))
    const uncreated = await ensureRequestedLogs(broker, requested)
    const isRequested = ({ topic, partition }: TopicPartition): boolean =>
      requested === null || requested.get(topic)?.has(partition) === true
    // List current and future logs without an `await` in between, so that a replica whose move
    // between log dirs is just completing appears as either a current or a future log.
    const replicaLogs = [
      ...broker.logs.list(),
      ...broker.logs.moves.futureLogs(),
      ...uncreated.filter(({ topic, partition }) => broker.logs.get(topic, partition) === null),
    ].filter(isRequested)
    const byDir = Map.groupBy(replicaLogs, ({ logDir }) => logDir)
    const results: DirResponse[] = []
    for (const dir of broker.logs.dirs) {
      if (!dir.holdsPartitions) continue
      results.push(
        await describeLogDir(
          broker,
          dir,
          Map.groupBy(byDir.get(dir.path) ?? [], ({ topic }) => topic),
        ),
      )
    }
    return { errorCode: 0, results }
  },
})

/** The requested partitions by topic; null means all. */
type RequestedPartitions = ReadonlyMap<string, ReadonlySet<number>> | null

/** A replica whose log has not been created yet, and the log dir in which it will be created. */
interface UncreatedLog extends TopicPartition {
  readonly logDir: string
}

/**
 * Creates the requested logs that do not exist yet. Apache Kafka creates a replica's directory
 * eagerly. Highwater creates it on first use, and this request counts as a use.
 *
 * A request for all replicas must not create thousands of unused logs, though. If the broker has
 * only one log dir, such replicas are returned without being created, and are reported with size 0.
 */
async function ensureRequestedLogs(
  broker: Broker,
  requested: RequestedPartitions,
): Promise<UncreatedLog[]> {
  const dirs = broker.logs.dirs.filter(({ holdsPartitions }) => holdsPartitions)
  const logDir = requested === null && dirs.length === 1 ? dirs[0]?.path : undefined
  const uncreated: UncreatedLog[] = []
  for (const topic of broker.image().topics) {
    const { id, name, partitions } = topic
    const requestedIndexes = requested?.get(name)
    if (requested !== null && requestedIndexes === undefined) continue
    for (const { index, replicas, directories } of partitions) {
      if (requestedIndexes?.has(index) === false || broker.logs.get(name, index) !== null) continue
      const canStayUncreated =
        replicas.length === 1 &&
        replicas[0] === broker.nodeId &&
        !isLogDirUnavailable(broker, directories[0]) &&
        !broker.partitions.hasOpenFailed(topic, index)
      if (logDir !== undefined && canStayUncreated)
        uncreated.push({ topic: name, partition: index, logDir })
      else await ensureReplicaLog(broker, id, index)
    }
  }
  return uncreated
}

/**
 * Opens a replica, and creates its log if necessary. Returns false if that is impossible.
 *
 * Checks the latest metadata first, for two reasons. A log created for a removed replica would
 * never be deleted. And an empty log created for a replica whose log dir was lost would be mistaken
 * for the original replica, and could be elected leader.
 */
export async function ensureReplicaLog(
  broker: Broker,
  topicId: Uuid,
  index: number,
): Promise<boolean> {
  const topic = broker.image().topics.byId(topicId)
  const partition = topic?.partitions[index]
  if (topic === undefined || partition?.replicas.includes(broker.nodeId) !== true) return false
  const directory = partition.directories[partition.replicas.indexOf(broker.nodeId)]
  if (broker.logs.get(topic.name, index) === null && isLogDirUnavailable(broker, directory))
    return false
  try {
    await broker.partitions.get(topic, partition)
    return true
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return false
  }
}

/**
 * True if the metadata assigns a replica to a log dir that is offline, missing or marked as lost.
 */
function isLogDirUnavailable({ logs }: Broker, directory: Uuid | undefined): boolean {
  if (directory === directoryIds.UNASSIGNED || directory === directoryIds.MIGRATING) return false
  return !logs.dirs.some((dir) => dir.directoryId === directory && dir.failure === null)
}

async function describeLogDir(
  broker: Broker,
  dir: LogDirStatus,
  logs: ReadonlyMap<string, (StoredLog | FutureLog | UncreatedLog)[]>,
): Promise<DirResponse> {
  const topics: Array<DirResponse['topics'][number]> = []
  for (const [name, partitions] of logs) {
    const responses: PartitionResponse[] = []
    for (const log of partitions) {
      if ('offsetLag' in log) {
        responses.push(futureLogResponse(log))
        continue
      }
      const sizeBytes = 'open' in log ? await sizeOf(log) : 0
      if (sizeBytes !== null) responses.push(partitionResponse(log.partition, sizeBytes))
    }
    if (responses.length > 0) topics.push({ name, partitions: responses })
  }
  if (dir.failure !== null) {
    return { errorCode: errorCodes.KAFKA_STORAGE_ERROR, logDir: dir.path, topics: [] }
  }
  return {
    errorCode: 0,
    logDir: dir.path,
    topics,
    isCordoned: dir.isCordoned,
    ...(await diskSpaceOf(broker, dir)),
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

function partitionResponse(partitionIndex: number, partitionSize: number): PartitionResponse {
  // For a current log, `offsetLag` is the high watermark minus the log end offset if that is
  // positive, so it is always 0.
  return { partitionIndex, partitionSize, offsetLag: 0, isFutureKey: false }
}

function futureLogResponse({ partition, sizeBytes, offsetLag }: FutureLog): PartitionResponse {
  return { partitionIndex: partition, partitionSize: sizeBytes, offsetLag, isFutureKey: true }
}

/** A file system that does not answer by then is reported with its last answer. */
const SPACE_MS_MAX = 2_000
const spaces = new WeakMap<LogDirStatus, AsyncGauge<DiskSpace>>()

async function diskSpaceOf(
  { io }: Broker,
  dir: LogDirStatus,
): Promise<{ totalBytes: number; usableBytes: number }> {
  const space = spaces.getOrInsertComputed(dir, () => new AsyncGauge(() => spaceOf(io.disk, dir)))
  if (dir.diskReading.state !== 'hanging') await within(io.clock, SPACE_MS_MAX, space.refresh())
  return { totalBytes: space.value?.totalBytes ?? -1, usableBytes: space.value?.freeBytes ?? -1 }
}
