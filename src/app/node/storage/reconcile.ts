/**
 * Compares a broker's log dirs with the current metadata, after the broker has registered and before
 * it starts its replicas. Reports replicas whose directories are gone, deletes the logs of deleted
 * topics, and sets aside the logs of earlier assignments. src/storage/log/recovery/README.md lists the cases.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import { DiskError } from '#foundation/io'
import { directoryIds, LOG_DIRECTORIES_SINCE, unsupportedTopicReason } from '#kafka/metadata'
import type { MetadataImage, PartitionImage } from '#kafka/metadata'
import { LogError, recoveryTable } from '#storage/log'
import type { StoredLog } from '#storage/log'
import { awaitsNewLog, wasAddedBetween } from '#broker/replication'
import type { Partitions } from '#broker/replication'
import type { NodeCore } from '../node-core.ts'
import { someOf } from './evidence.ts'

const WITHOUT_LEADER =
  "A partition is copied from its leader. If no other replica is in sync, it stays without a leader until the data is back and this node restarts, or until 'highwater topic elect-leaders TOPIC:PARTITION --unclean --accept-data-loss'"

/**
 * A replica whose directory is gone must not lead with an empty log: it would give out offsets
 * again, and its followers would cut their records. So the broker declares it lost, as if its disk
 * were gone (KIP-858). Resolves when the metadata says so.
 */
export async function declareLostReplicas(core: NodeCore, partitions: Partitions): Promise<void> {
  const { logs, metadata, identity, lastRun } = core
  const { image } = metadata
  const missing = logs.missing()
  const canDeclareLost = image.features.metadataVersion >= LOG_DIRECTORIES_SINCE
  const lost: Array<TopicPartition & { readonly topicId: Uuid }> = []
  // The creation of the new log reports the checkpoint entries that are kept.
  const kept = new Set<string>()
  for (const which of missing) {
    const topicId = image.topics.byName(which.topic)?.id
    if (topicId === undefined) continue
    const partition = image.topics.partition(topicId, which.partition)
    const outcome = recoveryTable.directoryMissing.decide({
      isAssigned: directoryOf(partition, identity.nodeId) !== undefined,
      // The remains of a move name their topic. Checkpoint entries may be those of an earlier one.
      mayHaveHeld: which.topicId ? which.topicId === topicId : lastRun.mayHaveHeld(which, topicId),
      canDeclareLost,
    })
    if (outcome !== 'forget') lost.push({ ...which, topicId })
    if (outcome === 'keepCheckpoints') kept.add(nameOf(which))
    if (outcome === 'declareLost') partitions.reportReplicaLost(topicId, which.partition)
  }
  if (canDeclareLost) {
    await metadata.when(({ topics }) =>
      lost.every(({ topicId, partition }) => {
        const directory = directoryOf(topics.partition(topicId, partition), identity.nodeId)
        return directory === undefined || directory === directoryIds.LOST
      }),
    )
  }
  const forgotten = missing.filter((which) => !kept.has(nameOf(which)))
  await Promise.all(forgotten.map((which) => logs.forgetMissing(which).catch(ignoreDiskTrouble)))
  const needed = new Set(lost.map(nameOf))
  for (const which of missing) if (!needed.has(nameOf(which))) void logs.moves.confirm(which, null)
  reportLostReplicas(core)
}

/** Makes strays of the logs that were here before a reassignment added their replicas. */
export function setAsideEarlierCopies({ logs, metadata, identity, lastRun }: NodeCore): void {
  const { nodeId } = identity
  for (const log of logs.list()) {
    const topic = metadata.image.topics.byName(log.topic)
    const now = topic?.partitions[log.partition]
    if (topic === undefined || now === undefined) continue
    const before = lastRun.partitionBefore(topic.id, log.partition) ?? now
    if (awaitsNewLog(now, nodeId) || wasAddedBetween(before, now, nodeId))
      logs.markStray(log).catch(ignoreDiskTrouble)
  }
}

/** Deletes the logs of topics that were deleted while the broker was down. */
export function removeDeletedTopics({ io, logs, lastRun }: NodeCore): void {
  const isDeleted = (log: StoredLog): boolean => {
    try {
      return lastRun.isOfDeletedTopic(log)
    } catch (error) {
      ignoreDiskTrouble(error)
      return false
    }
  }
  const deleted = [...logs.list()].filter(isDeleted)
  lastRun.forget()
  if (deleted.length === 0) return
  for (const { topic, partition, topicId } of deleted) {
    logs.delete(topic, partition, topicId ?? undefined).catch(ignoreDiskTrouble)
  }
  const names = someOf(deleted.map(({ name }) => name))
  const message = `Deleting ${deleted.length} partition directories, because their topics were deleted: ${names}`
  io.telemetry.log('info', 'log.deleted', message, { count: deleted.length })
}

export function reportStrays({ io, logs }: NodeCore): void {
  // A power cut can leave a new partition's directory empty. If its topic is gone by now, nothing
  // tells it from a user's folder: it stays, and is not worth a warning.
  const isEmpty = (path: string): boolean => {
    try {
      return io.disk.list(path).length === 0
    } catch (error) {
      ignoreDiskTrouble(error)
      return false
    }
  }
  const strays = logs.dirs
    .flatMap(({ path, strays: names }) => names.map((it) => `${path}/${it}`))
    .filter((path) => !isEmpty(path))
  if (strays.length === 0) return
  const message = `Left alone ${strays.length} partition directories that are no replicas of this node, and are neither read nor removed: ${someOf(strays)}. 'highwater log strays' lists and deletes them`
  io.telemetry.log('warn', 'log.stray', message, { count: strays.length })
}

/** Reports, at every start, the replicas that the metadata places where this node has nothing. */
function reportLostReplicas({ io, logs, metadata, identity }: NodeCore): void {
  // A failed log dir has been reported, and may be the one that holds them.
  if (logs.dirs.some(({ failure }) => failure !== null)) return
  // A replica that a full or degraded disk has kept from being created has lost nothing.
  const { MIGRATING, UNASSIGNED, FULL, HANGING, SLOW } = directoryIds
  const usable = new Set<Uuid | null>([MIGRATING, UNASSIGNED, FULL, HANGING, SLOW])
  for (const { directoryId } of logs.dirs) usable.add(directoryId)
  const lost = [...replicasOf(metadata.image, identity.nodeId)].filter(
    ({ topic, partition, directory }) =>
      !usable.has(directory) &&
      logs.get(topic, partition) === null &&
      // The broker has given up the replicas of a refused topic, and says so itself.
      unsupportedTopicReason(metadata.image.configs.ofTopic(topic)) === null,
  )
  for (const [directory, replicas] of Map.groupBy(lost, (replica) => replica.directory)) {
    const cause =
      directory === directoryIds.LOST
        ? 'their directories are gone, although this node had checkpointed records in them or was moving them between log dirs'
        : `they were in the log dir with directory.id ${directory}, which is not mounted, was replaced, or was taken out of log.dirs`
    const message = `${replicas.length} replicas of this node are missing (${someOf(replicas.map(nameOf))}): ${cause}. ${WITHOUT_LEADER}`
    io.telemetry.log('error', 'log.lost', message, { count: replicas.length })
  }
}

function* replicasOf(
  { topics }: MetadataImage,
  nodeId: number,
): Generator<TopicPartition & { readonly directory: Uuid }> {
  for (const { name: topic, partitions } of topics) {
    for (const image of partitions) {
      const directory = directoryOf(image, nodeId)
      if (directory !== undefined) yield { topic, partition: image.index, directory }
    }
  }
}

/** The id of the log dir in which the metadata has this node's replica; undefined if it has none. */
function directoryOf(partition: PartitionImage | undefined, nodeId: number): Uuid | undefined {
  return partition?.directories[partition.replicas.indexOf(nodeId)]
}

function nameOf({ topic, partition }: TopicPartition): string {
  return partitionName(topic, partition)
}

/** What a full or failing disk prevents now is tried again at the next start. */
function ignoreDiskTrouble(error: unknown): void {
  if (!(error instanceof LogError || error instanceof DiskError)) throw error
}
