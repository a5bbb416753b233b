/**
 * AlterReplicaLogDirs (34): moves replicas between the log dirs of this broker (KIP-113). The
 * response says that a move has begun; DescribeLogDirs shows its progress.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { Yielder } from '#foundation/io'
import { AlterReplicaLogDirsApi, errorCodes } from '#kafka/protocol'
import { canMoveBetweenLogDirs, LogError } from '#storage/log'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Broker } from '../services.ts'
import { ensureReplicaLog } from './describe-log-dirs.ts'

/** Starting a move takes a few fsyncs, and may have to open the log. */
const CONCURRENT_MOVES_MAX = 8

interface RequestedMove extends TopicPartition {
  readonly path: string
}

export const alterReplicaLogDirs = defineHandler(AlterReplicaLogDirsApi, {
  authorize: requireClusterAcl('ALTER'),
  async handle(broker, { dirs }, { scheduler }) {
    // As in Apache Kafka, if a partition is listed under several log dirs, the last entry wins.
    const movesByPartition = new Map<string, RequestedMove>()
    const yielder = new Yielder(scheduler)
    for (const { path, topics } of dirs) {
      for (const { name: topic, partitions } of topics) {
        await yielder.map(partitions, (partition) => {
          movesByPartition.set(partitionName(topic, partition), { topic, partition, path })
        })
      }
    }
    const moveResults = [...movesByPartition.values()].map((move) => ({ move, errorCode: 0 }))
    const sharedQueue = moveResults.values()
    const runWorker = async (): Promise<void> => {
      for (const result of sharedQueue) {
        if (!yielder.hasTimeLeft()) await yielder.yield()
        result.errorCode = await startMove(broker, result.move)
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_MOVES_MAX }, runWorker))
    const byTopic = Map.groupBy(moveResults, ({ move }) => move.topic)
    const results = Array.from(byTopic, ([topicName, topicResults]) => ({
      topicName,
      partitions: topicResults.map(({ move, errorCode }) => ({
        partitionIndex: move.partition,
        errorCode,
      })),
    }))
    return { results }
  },
})

/**
 * Starts a move, and returns 0 or an error code. The checks come in the order of
 * `ReplicaManager.alterReplicaLogDirs` in Apache Kafka.
 */
async function startMove(broker: Broker, move: RequestedMove): Promise<number> {
  const { logs, nodeId } = broker
  const { topic: name, partition: index, path } = move
  if (!canMoveBetweenLogDirs(move)) return errorCodes.INVALID_TOPIC_EXCEPTION
  const dir = logs.dirs.find((candidate) => candidate.path === path && candidate.holdsPartitions)
  if (dir === undefined) return errorCodes.LOG_DIR_NOT_FOUND
  if (dir.failure !== null) return errorCodes.KAFKA_STORAGE_ERROR
  // A cordoned log dir takes no new replicas (KIP-1066). The replica's current log dir is still a
  // valid target, because that is how a move is cancelled.
  if (dir.isCordoned && logs.get(name, index)?.logDir !== path) {
    return errorCodes.INVALID_REPLICA_ASSIGNMENT
  }
  const topic = broker.image().topics.byName(name)
  const partition = topic?.partitions[index]
  const isLocalReplica = partition?.replicas.includes(nodeId) === true
  // The reassignment tool sends this request before the replica exists on this broker, and retries
  // until it does. Remember the preferred log dir for when the log is created.
  if (!isLocalReplica || logs.get(name, index) === null) logs.moves.setPreferredLogDir(move, path)
  if (topic === undefined || partition === undefined) return errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  if (!isLocalReplica) return errorCodes.REPLICA_NOT_AVAILABLE
  if (!(await ensureReplicaLog(broker, topic.id, index))) return errorCodes.KAFKA_STORAGE_ERROR
  try {
    await logs.moves.request(move, path)
    return 0
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    if (error.code === 'CLOSED') return errorCodes.REPLICA_NOT_AVAILABLE
    // The response has no error message field, so log the reason.
    const fields = { partition: partitionName(move), to: path }
    const message = `${fields.partition} cannot move to ${path}: ${error.message}`
    broker.io.telemetry.log('warn', 'log.move.failed', message, fields)
    return errorCodes.KAFKA_STORAGE_ERROR
  }
}
