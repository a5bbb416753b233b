/** Starts, cancels and lists moves of replicas between the log dirs of one broker (KIP-113). */
import { comparePartitions, indexesByTopic, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
  errorCodes,
} from '#kafka/protocol'
import { Backoff } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { isRetriable } from '../errors.ts'
import { nullOnError } from '../partial.ts'
import type { OnMissing } from '../partial.ts'
import { describeLogDirs } from './log-dirs.ts'
import type { LogDir } from './log-dirs.ts'

/** A replica, and the log dir in which it is or should be. */
export interface ReplicaDir extends TopicPartition {
  readonly broker: number
  readonly logDir: string
}

/** A replica on its way into `logDir`. */
export interface LogDirMove extends ReplicaDir {
  /** Null if the broker has no such replica yet. */
  readonly from: string | null
  readonly copiedBytes: number
  readonly totalBytes: number
}

type Answered<T> = T & { readonly errorCode: number }

/** By broker id. */
export type LogDirs = ReadonlyMap<number, readonly LogDir[]>

/**
 * Describes the log dirs of several brokers.
 *
 * @param partitions null: all; empty: only the dirs, which costs the brokers little
 * @param onMissing is told of each broker that does not answer, which is then left out
 */
export async function logDirsOf(
  client: ClusterClient,
  brokerIds: readonly number[],
  partitions: readonly TopicPartition[] | null,
  onMissing?: OnMissing,
): Promise<LogDirs> {
  // The same partition may be given once for each of its replicas.
  const asked = partitions && [...new Map(partitions.map((it) => [partitionName(it), it])).values()]
  const described = await Promise.all(
    [...new Set(brokerIds)].map(async (id) => {
      const dirs = await nullOnError(describeLogDirs(client, id, asked), onMissing)
      return dirs === null ? [] : [[id, dirs] as const]
    }),
  )
  return new Map(described.flat())
}

/** Where one replica is, and the move that takes it elsewhere. */
interface Place {
  readonly logDir: string
  readonly sizeBytes: number
  readonly move: LogDirMove | null
}

/** Returns a function that finds a replica in the described log dirs. */
export function placesOf(
  logDirs: LogDirs,
): (partition: TopicPartition, broker: number) => Place | undefined {
  const places = new Map<string, Place>()
  const keyOf = (it: TopicPartition, broker: number): string => `${partitionName(it)} ${broker}`
  for (const [broker, dirs] of logDirs) {
    const moves = new Map(movesIn(broker, dirs).map((it) => [partitionName(it), it]))
    for (const { path: logDir, replicas } of dirs) {
      for (const it of replicas.filter(({ isFuture }) => !isFuture)) {
        const move = moves.get(partitionName(it)) ?? null
        places.set(keyOf(it, broker), { logDir, sizeBytes: it.sizeBytes, move })
      }
    }
  }
  return (partition, broker) => places.get(keyOf(partition, broker))
}

function movesIn(broker: number, dirs: readonly LogDir[]): LogDirMove[] {
  const all = dirs.flatMap(({ path, replicas }) => replicas.map((it) => ({ ...it, path })))
  const present = new Map(all.filter((it) => !it.isFuture).map((it) => [partitionName(it), it]))
  return all
    .filter(({ isFuture }) => isFuture)
    .map(({ topic, partition, path: logDir, sizeBytes: copiedBytes }) => {
      const { path: from = null, sizeBytes: totalBytes = copiedBytes } =
        present.get(partitionName(topic, partition)) ?? {}
      return { topic, partition, broker, from, logDir, copiedBytes, totalBytes }
    })
}

/**
 * Returns the moves that these brokers are making, sorted by partition.
 *
 * @param brokerIds null: all that are up
 * @param partitions null: all
 */
export async function listLogDirMoves(
  client: ClusterClient,
  brokerIds: readonly number[] | null,
  partitions: readonly TopicPartition[] | null,
  onMissing?: OnMissing,
): Promise<LogDirMove[]> {
  const ids = brokerIds ?? (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
  // Sizes are costly to find, and a broker with one log dir moves nothing.
  const bare = await logDirsOf(client, ids, [], onMissing)
  const several = [...bare].filter(([, dirs]) => dirs.length > 1).map(([id]) => id)
  const logDirs = await logDirsOf(client, several, partitions, onMissing)
  return [...logDirs]
    .flatMap(([broker, dirs]) => movesIn(broker, dirs))
    .sort((a, b) => comparePartitions(a, b) || a.broker - b.broker)
}

/**
 * Asks each broker once to put its replicas into these log dirs. Naming a replica's present dir
 * cancels its move. For a replica that it does not have yet, a broker answers REPLICA_NOT_AVAILABLE,
 * and remembers the dir until it creates the replica.
 */
export async function proposeLogDirs<T extends ReplicaDir>(
  client: ClusterClient,
  wanted: readonly T[],
): Promise<Array<Answered<T>>> {
  const byBroker = [...Map.groupBy(wanted, ({ broker }) => broker)]
  const answers = byBroker.map(([id, replicas]) =>
    askBroker(client, id, replicas).catch((error: unknown) => {
      if (!isRetriable(error)) throw error
      return replicas.map((it) => ({ ...it, errorCode: errorCodes.BROKER_NOT_AVAILABLE }))
    }),
  )
  return (await Promise.all(answers)).flat()
}

const NOT_YET: readonly number[] = [
  errorCodes.REPLICA_NOT_AVAILABLE,
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.BROKER_NOT_AVAILABLE,
]

/**
 * Like {@link proposeLogDirs}, but asks again, for at most the client's timeout, while a broker has
 * not learnt of a new replica. Does not wait for a broker that is down. Returns the answers sorted by partition.
 */
export async function moveToLogDirs<T extends ReplicaDir>(
  client: ClusterClient,
  wanted: readonly T[],
): Promise<Array<Answered<T>>> {
  const backoff = new Backoff(client, client.timeoutMs)
  let answers = await proposeLogDirs(client, wanted)
  while (answers.some(({ errorCode }) => NOT_YET.includes(errorCode))) {
    const { brokers } = await client.metadata([])
    const isEarly = ({ broker, errorCode }: Answered<T>): boolean =>
      NOT_YET.includes(errorCode) && brokers.some(({ nodeId }) => nodeId === broker)
    if (!answers.some(isEarly) || !(await backoff.wait())) break
    const again = await proposeLogDirs(client, answers.filter(isEarly))
    answers = [...answers.filter((it) => !isEarly(it)), ...again]
  }
  return answers.sort((a, b) => comparePartitions(a, b) || a.broker - b.broker)
}

async function askBroker<T extends ReplicaDir>(
  client: ClusterClient,
  id: number,
  replicas: readonly T[],
): Promise<Array<Answered<T>>> {
  const dirs = [...Map.groupBy(replicas, ({ logDir }) => logDir)].map(([path, inDir]) => ({
    path,
    topics: indexesByTopic(inDir).map(({ topic: name, partitions }) => ({ name, partitions })),
  }))
  const node = await client.node(id)
  const { results } = await node.send(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, {
    dirs,
  })
  const codes = new Map(
    results.flatMap(({ topicName, partitions }) =>
      partitions.map((it) => [partitionName(topicName, it.partitionIndex), it.errorCode]),
    ),
  )
  return replicas.map((it) => ({
    ...it,
    errorCode: codes.get(partitionName(it)) ?? errorCodes.UNKNOWN_SERVER_ERROR,
  }))
}
