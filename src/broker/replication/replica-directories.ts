/** Decides when to tell the controller which log dir holds a replica of this node (KIP-858). */
import type { Uuid } from '#foundation/base'
import { directoryIds, LOG_DIRECTORIES_SINCE } from '#kafka/metadata'
import type { ReplicaDiskFault, MetadataImage, PartitionImage } from '#kafka/metadata'
import { ignoreLogError } from '#storage/log'
import type { LogManager, StoredLog } from '#storage/log'
import { AssignmentsManager } from './directories-driver.ts'
import type { AssignmentsManagerEnv } from './directories-driver.ts'
import type { Partition } from './partition.ts'
import type { UnsupportedTopics } from './unsupported-topics.ts'

interface ReplicaDirectoriesEnv extends AssignmentsManagerEnv {
  readonly logs: LogManager
  image(): MetadataImage
}

export class ReplicaDirectories {
  readonly #env: ReplicaDirectoriesEnv
  readonly #unsupportedTopics: UnsupportedTopics
  readonly #onDirFailure: () => void
  readonly #assignments: AssignmentsManager

  /** @param onDirFailure called when a log was moved into a log dir that has since failed */
  constructor(
    env: ReplicaDirectoriesEnv,
    unsupportedTopics: UnsupportedTopics,
    onDirFailure: () => void,
  ) {
    this.#env = env
    this.#unsupportedTopics = unsupportedTopics
    this.#onDirFailure = onDirFailure
    this.#assignments = new AssignmentsManager(env, ({ topicId, index, directoryId }) => {
      const topic = env.image().topics.byId(topicId)?.name
      if (topic !== undefined) void env.logs.moves.confirm({ topic, partition: index }, directoryId)
    })
  }

  /**
   * Reports the replica's log dir if the metadata names a different one. `matchesTopicId` may read
   * a file, so it is evaluated last.
   */
  reportIfChanged(
    topicId: Uuid,
    logDir: string,
    image: PartitionImage,
    matchesTopicId = (): boolean => true,
  ): void {
    const idInMetadata = image.directories[image.replicas.indexOf(this.#env.nodeId)]
    const directoryId = this.#directoryIdOf(logDir)
    if (directoryId === null || directoryId === idInMetadata || !matchesTopicId()) return
    this.#assignments.enqueue(topicId, image.index, directoryId)
  }

  /** Assigns the replica to the reserved directory id LOST, which takes the replica offline. */
  reportLost(topicId: Uuid, index: number): void {
    this.#assignments.enqueue(topicId, index, directoryIds.LOST)
  }

  /**
   * Reports that the replica's log has lost records, by assigning it to the reserved directory id
   * MISSING_RECORDS. No broker has that id, so the controller does not elect the replica until its
   * real log dir is reported again.
   */
  reportMissingRecords(topicId: Uuid, index: number): void {
    if (this.#env.image().features.metadataVersion < LOG_DIRECTORIES_SINCE) return
    this.#assignments.enqueue(topicId, index, directoryIds.MISSING_RECORDS)
  }

  /**
   * Removes the replica from the ISR, by assigning it to the cause's reserved directory id. Unlike
   * {@link reportMissingRecords}, this does not mark the replica as having lost records.
   */
  reportDiskFault(topicId: Uuid, index: number, cause: ReplicaDiskFault): void {
    if (this.#env.image().features.metadataVersion < LOG_DIRECTORIES_SINCE) return
    // A degraded disk is reported again and again, so it need not replace a report that matters
    // more.
    if (cause !== 'full' && this.#assignments.isQueued(topicId, index)) return
    const { FULL: full, HANGING: hanging, SLOW: slow } = directoryIds
    this.#assignments.enqueue(topicId, index, { full, hanging, slow }[cause])
  }

  /**
   * Reports the log dir even if the metadata already names it, which makes the controller try to
   * elect a leader.
   */
  reportToTriggerElection({ topicId, index, log }: Partition): void {
    const directoryId = this.#directoryIdOf(log.logDir)
    if (directoryId !== null) this.#assignments.enqueue(topicId, index, directoryId)
  }

  /**
   * Reports each move between log dirs to the controller from now on, and also the moves that the
   * previous process finished without reporting them.
   */
  reportMoves({ topics, features }: MetadataImage): void {
    const { logs, nodeId } = this.#env
    logs.moves.onMoved = (log) => this.#onLogMoved(log)
    for (const log of logs.moves.logsAwaitingControllerAck()) this.#onLogMoved(log)
    if (features.metadataVersion < LOG_DIRECTORIES_SINCE) return
    // The target log dir of an unreported move may have failed since startup checked for replicas
    // whose logs are missing.
    for (const { topicId, partition } of logs.missing()) {
      const image = topicId ? topics.partition(topicId, partition) : undefined
      const directory = image?.directories[image.replicas.indexOf(nodeId)]
      if (!topicId || directory === undefined || directory === directoryIds.LOST) continue
      this.reportLost(topicId, partition)
    }
  }

  close(): void {
    this.#assignments.close()
  }

  /** Returns the log dir's directory id, or null if the log dir has failed. */
  #directoryIdOf(logDir: string): Uuid | null {
    const dir = this.#env.logs.dirs.find(({ path }) => path === logDir)
    return dir?.failure === null ? dir.directoryId : null
  }

  /**
   * Reports the new log dir even if the metadata already names it: the replica may have moved away
   * and back, and the report of the first move may still be in flight.
   */
  #onLogMoved(log: StoredLog): void {
    const { logs, nodeId } = this.#env
    const { topics, features } = this.#env.image()
    const topic = topics.byName(log.topic)
    const { directoryId, failure } = log.parentDir
    if (failure !== null) this.#onDirFailure()
    const isAssignedHere = topic?.partitions[log.partition]?.replicas.includes(nodeId) === true
    if (
      !isAssignedHere ||
      directoryId === null ||
      features.metadataVersion < LOG_DIRECTORIES_SINCE
    ) {
      return void logs.moves.confirm(log, null)
    }
    try {
      if (this.#unsupportedTopics.has(topic.name) || !log.belongsTo(topic.id)) return
      this.#assignments.enqueue(topic.id, log.partition, directoryId)
    } catch (error) {
      ignoreLogError(error)
    }
  }
}
