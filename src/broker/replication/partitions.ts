/**
 * Holds the partitions of which this node has a replica, and assigns their roles from the metadata
 * image (ReplicaManager in Apache Kafka). A leader change arrives in {@link Partitions.applyDelta},
 * and `#assignRole` starts the new role.
 */
import { ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { TimeSlice, TimeSliceScheduler } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { configResourceTypes } from '#kafka/metadata'
import type {
  BrokerSettings,
  ConfigResource,
  MetadataDelta,
  MetadataImage,
  PartitionImage,
  TopicImage,
  TopicsImage,
} from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { ignoreLogError } from '#storage/log'
import type { LogManager, PartitionLog } from '#storage/log'
import { Probation } from '#broker/liveness'
import type { FailureDetector } from '#broker/liveness'
import { awaitsNewLog, wasAddedBetween } from './added-replicas.ts'
import { CommitWatch } from './commit-watch.ts'
import { DiskHandover } from './disk-handover-driver.ts'
import type { DiskHandoverEnv } from './disk-handover-driver.ts'
import { flushDependents } from './flush-dependents.ts'
import { Fetchers, fetcherSettings } from './follower/fetchers.ts'
import type { Recopy } from './follower/follower.ts'
import { recopyFromLeader } from './follower/recopy-driver.ts'
import { checkPartition, checkRole } from './invariants.ts'
import { AlterPartitionManager } from './leader/isr-driver.ts'
import type { LeaderEnv } from './leader/leader.ts'
import { hasControllerLease } from './leader/lease.ts'
import { BrokerTopicMetrics } from './local-replica.ts'
import type { LocalReplica } from './local-replica.ts'
import { respondToProbe } from './log-verification/probes.ts'
import { LogVerification } from './log-verification/verification-driver.ts'
import type {
  AlterPartitionResponseData,
  AlterPartitionRequestData,
  AssignReplicasToDirsResponseData,
  AssignReplicasToDirsRequestData,
} from './messages.ts'
import { ReplicaOpener } from './opener.ts'
import type { OpenFailure } from './opener.ts'
import { Partition } from './partition.ts'
import type { EffectiveTopicConfig } from './policy.ts'
import { RepairScheduler } from './repair/repair-driver.ts'
import type { RepairCounts } from './repair/repair-driver.ts'
import { ReplicaDirectories } from './replica-directories.ts'
import { failedFetch } from './requests/partition-read.ts'
import type { FetchOutcome } from './requests/partition-read.ts'
import type { PartitionFetchParams } from './requests/session-partitions.ts'
import { AUTOMATIC_BYTES_PER_SECOND, ReplicationThrottle, throttledRoles } from './throttle.ts'
import { UnsupportedTopics } from './unsupported-topics.ts'

/**
 * A refresh applies the latest metadata to one partition. A metadata change is applied to this many
 * partitions synchronously, and to the rest through a queue. So a small change, such as a failover,
 * never waits behind a large one.
 */
const SYNC_REFRESHES_MAX = 200

export interface PartitionsOptions extends Pick<DiskHandoverEnv, 'degradedDiskOf'> {
  readonly nodeId: number
  readonly logs: LogManager
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly detector: FailureDetector
  /**
   * The topic's effective configuration in the latest image, for a partition with these replicas.
   */
  effectiveConfigOf(topic: string, partition: PartitionImage): EffectiveTopicConfig
  /** The newest committed metadata. */
  image(): MetadataImage
  settings(): BrokerSettings
  /** The epoch of this broker's registration; -1 until it has registered. */
  brokerEpoch(): number
  /** See `LeaseEnv` in leader/lease.ts. */
  lastControllerContactMs(): number
  /** Sends ISR changes to the controller. */
  alterPartition(request: AlterPartitionRequestData): Promise<AlterPartitionResponseData>
  /** Tells the controller which log dirs hold the replicas. */
  assignReplicasToDirs(
    request: AssignReplicasToDirsRequestData,
  ): Promise<AssignReplicasToDirsResponseData>
  /**
   * Opens a connection to another broker, which the caller must close. Rejects with NetworkError or
   * RpcError.
   */
  connectTo(brokerId: number): Promise<NodeConnection>
}

export class Partitions {
  readonly commitWatch: CommitWatch
  readonly #options: PartitionsOptions
  readonly #byTopic = new Map<Uuid, Map<number, Partition>>()
  readonly #traffic = new Map<Uuid, BrokerTopicMetrics>()
  readonly #fetchers: Fetchers
  readonly #alterPartitionManager: AlterPartitionManager
  readonly #directories: ReplicaDirectories
  readonly #diskHandover: DiskHandover
  readonly #opener: ReplicaOpener
  readonly #repairScheduler: RepairScheduler
  /** The topics whose configuration this broker does not support, e.g. with tiered storage. */
  readonly #unsupportedTopics: UnsupportedTopics
  /**
   * Log verification, like Raft's election restriction. An elected replica that may have lost
   * records does not lead until it has compared its log with those of the other replicas. If a peer
   * is unreachable, the replica may withdraw from elections: it asks the controller not to elect it
   * for now.
   */
  readonly #logVerification: LogVerification
  readonly #leaderEnv: LeaderEnv
  /**
   * Prevents a broker that was removed from an ISR from rejoining until it has fetched steadily for
   * a while (its probation).
   */
  readonly #probation = new Probation()
  /** The time of each broker's last replica fetch, for any partition. */
  readonly #lastFetchMsByBroker = new Map<number, number>()
  /** Runs the opens and deletions of logs in FIFO order, a few per event loop iteration. */
  readonly #logTaskQueue: TimeSliceScheduler
  /** A separate queue for metadata changes, which must not wait behind thousands of opens. */
  readonly #metadataTaskQueue: TimeSliceScheduler
  /** Open partitions whose metadata change is still queued in {@link #metadataTaskQueue}. */
  readonly #stalePartitions = new Set<Partition>()
  /** How many partitions the latest metadata delta has affected so far. */
  #refreshCount = 0
  #periodicCheckTimer: Timer | null = null
  #isClosed = false

  constructor(options: PartitionsOptions) {
    const { nodeId, clock, telemetry, detector } = options
    this.#options = options
    this.#logTaskQueue = new TimeSliceScheduler(clock, 'urgent')
    this.#metadataTaskQueue = new TimeSliceScheduler(clock, 'urgent')
    this.#fetchers = new Fetchers({
      nodeId,
      clock,
      telemetry,
      settings: () => fetcherSettings(options.settings()),
      brokerEpoch: () => options.brokerEpoch(),
      connectTo: (brokerId) => options.connectTo(brokerId),
      throttle: new ReplicationThrottle(() =>
        options.settings().get('follower.replication.throttled.rate'),
      ),
    })
    this.#alterPartitionManager = new AlterPartitionManager(options)
    this.#repairScheduler = new RepairScheduler(options)
    this.#unsupportedTopics = new UnsupportedTopics(options)
    this.#directories = new ReplicaDirectories(options, this.#unsupportedTopics, () =>
      this.onDirFailure(),
    )
    this.#diskHandover = new DiskHandover(options, {
      getIfOpen: (topicId, index) => this.getIfOpen(topicId, index),
      hasControllerLease: () => this.hasControllerLease,
      reportDiskFault: (topicId, index, cause) =>
        this.#directories.reportDiskFault(topicId, index, cause),
      refresh: (topicId, index) => this.#refreshNow(topicId, index),
    })
    this.#opener = new ReplicaOpener(options, {
      unsupportedTopics: this.#unsupportedTopics,
      logTaskQueue: this.#logTaskQueue,
      isOpen: (topicId, index) => this.getIfOpen(topicId, index) !== undefined,
      addPartition: (log, topicId, image) => this.#addPartition(log, topicId, image),
      onDiskFull: (topicId, index) => this.#diskHandover.onDiskFull(topicId, index),
    })
    this.#logVerification = new LogVerification(options, {
      getWithCurrentRole: (topicId, index) => this.#getWithCurrentRole(topicId, index),
      refreshRole: (topicId, index) => this.#refreshNow(topicId, index),
      clearLossMarker: ({ replica }) => this.#clearLossMarker(replica),
      withdrawFromElection: ({ topicId, index }) =>
        this.#directories.reportMissingRecords(topicId, index),
      makeElectable: (topic, image) => {
        const opened = Promise.resolve(this.get(topic, image))
        opened
          .then((partition) => this.#directories.reportToTriggerElection(partition))
          .catch(ignoreLogError)
      },
    })
    const epochOf = (id: number): number | null => options.image().cluster.broker(id)?.epoch ?? null
    this.commitWatch = new CommitWatch(options)
    this.#leaderEnv = {
      commitWatch: this.commitWatch,
      nodeId,
      clock,
      brokers: {
        epochOf,
        isActive: (id) => options.image().cluster.isActive(id),
        isOnProbation: (id) => !this.#probation.isOver(id, epochOf(id) ?? -1),
      },
      detector,
      lastFetchMsOf: (id) => this.#lastFetchMsByBroker.get(id) ?? -Infinity,
      throttle: new ReplicationThrottle(() =>
        options.settings().get('leader.replication.throttled.rate'),
      ),
      automaticThrottle: new ReplicationThrottle(() => AUTOMATIC_BYTES_PER_SECOND),
      lagMsMax: () => options.settings().get('replica.lag.time.max.ms'),
      leaseMs: detector.timing.leaseMs,
      lastControllerContactMs: () => options.lastControllerContactMs(),
      submitIsrProposal: (leader, proposal) =>
        this.#alterPartitionManager.propose(leader, proposal),
      onDiskFull: this.#onDiskFull,
      staysWhenFull: !options.settings().get('disk.step.aside.enable'),
    }
  }

  /** The open partitions, in no particular order. */
  *openPartitions(): Generator<Partition> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values()
  }

  /** The partition if it is open. Unlike {@link get}, this opens and changes nothing. */
  getIfOpen(topicId: Uuid, index: number): Partition | undefined {
    return this.#byTopic.get(topicId)?.get(index)
  }

  /** Undefined until a partition of the topic has been open here. */
  trafficOf(topicId: Uuid): Readonly<BrokerTopicMetrics> | undefined {
    return this.#traffic.get(topicId)
  }

  /**
   * True if the controller has recently confirmed that this broker is unfenced. While it is true,
   * {@link Partition.isLeaseExpired} is false for all partitions.
   */
  get hasControllerLease(): boolean {
    return hasControllerLease(this.#leaderEnv)
  }

  /** Call this once for each replica fetch request, whichever partitions it contains. */
  recordFetchFrom(brokerId: number): void {
    const { clock, detector } = this.#options
    if (this.#options.image().cluster.broker(brokerId) === undefined) return
    const [lastMs, nowMs] = [this.#leaderEnv.lastFetchMsOf(brokerId), clock.monotonicMs()]
    this.#lastFetchMsByBroker.set(brokerId, nowMs)
    // The broker fetches steadily if the time since its previous fetch, without this node's own
    // pauses, is within the failure detector's timeout. The timeout grows while this node is slow.
    const isSteady =
      detector.elapsedExcludingPausesMs(lastMs) <=
      detector.timing.timeoutMs * detector.timeoutMultiplier
    this.#probation.recordFetch(brokerId, isSteady ? nowMs - lastMs : null)
  }

  /** Runs the expensive invariant checks, for the simulator. Throws AssertionError. */
  checkInvariants(): void {
    if (this.#isClosed) return
    const { topics } = this.#options.image()
    for (const partitions of this.#byTopic.values()) {
      for (const partition of partitions.values()) {
        if (!partition.isUsable) continue
        checkPartition(partition)
        if (!this.#stalePartitions.has(partition))
          checkRole(partition, topics, this.#options.nodeId)
      }
    }
  }

  /** The replicas whose logs could not be created or opened. */
  openFailures(): OpenFailure[] {
    return this.#opener.openFailures()
  }

  /** True if the last attempt to open the replica's log has failed. */
  hasOpenFailed(topic: TopicImage, index: number): boolean {
    return this.#opener.hasFailed(topic, index)
  }

  /** Counts of the ISR changes that this node has proposed. */
  get isrCounts(): AlterPartitionManager['counts'] {
    return this.#alterPartitionManager.counts
  }

  /** Counts of the repairs that replace corrupt parts of a log with another replica's data. */
  get repairCounts(): Readonly<RepairCounts> {
    return this.#repairScheduler.counts
  }

  /**
   * Returns a partition that the image assigns to this node, or a promise while its log is opening.
   * The promise rejects with LogError (CLOSED if the replica was removed meanwhile).
   */
  get(topic: TopicImage, image: PartitionImage): Partition | Promise<Partition> {
    return this.#getWithCurrentRole(topic.id, image.index) ?? this.#opener.open(topic, image)
  }

  /** Returns the partition if this node follows it now. Uses `name` if `topicId` is zero. */
  getIfFollower(topicId: Uuid, name: string, index: number): Partition | null {
    const id = topicId === ZERO_UUID ? this.#options.image().topics.byName(name)?.id : topicId
    const partition = id === undefined ? undefined : this.#getWithCurrentRole(id, index)
    return partition?.follower?.isReady === true ? partition : null
  }

  /**
   * Responds to a log end probe: a Fetch by which an elected replica learns this replica's last
   * epoch and log end. See `log-verification/probes.ts`.
   */
  handleLogEndProbe(probe: PartitionFetchParams): FetchOutcome {
    const { topicId, topic: name, partition: index } = probe
    const partition = this.getIfFollower(topicId, name, index)
    if (partition?.isUsable === true) return respondToProbe(partition, probe)
    const topic = this.#options.image().topics.byId(topicId)
    const isOffline =
      topic === undefined ||
      this.#unsupportedTopics.has(topic.name) ||
      this.hasOpenFailed(topic, index) ||
      this.getIfOpen(topicId, index)?.isUsable === false
    return failedFetch(isOffline ? errorCodes.KAFKA_STORAGE_ERROR : errorCodes.OFFSET_NOT_AVAILABLE)
  }

  /**
   * Returns an open partition, after applying any queued change, so a request sees no stale role.
   */
  #getWithCurrentRole(topicId: Uuid, index: number): Partition | undefined {
    const partition = this.#byTopic.get(topicId)?.get(index)
    if (partition === undefined || !this.#stalePartitions.has(partition)) return partition
    this.#refreshNow(topicId, index)
    return this.#byTopic.get(topicId)?.get(index)
  }

  /**
   * Call this when this node has found a controller, before {@link start}.
   *
   * @param wasCleanShutdown true if the log dirs have the clean-shutdown marker of this broker's
   *   previous registration
   */
  setPreviousShutdown(wasCleanShutdown: boolean): void {
    this.#logVerification.setPreviousShutdown(wasCleanShutdown)
  }

  /**
   * True if an electable replica may have lost records, and has not yet compared its log with the
   * other replicas' logs.
   */
  get hasUnverifiedReplicas(): boolean {
    return this.#logVerification.hasUnverifiedReplicas
  }

  /**
   * Starts the replicas in the image; pass later changes to {@link applyDelta}. The image must
   * contain this process's broker registration. Otherwise leaders would attribute our fetches to
   * the previous process, which may have had different disks.
   */
  start(image: MetadataImage): void {
    this.#logVerification.start()
    this.#directories.reportMoves(image)
    this.#markStrayLogs(image.topics)
    this.#schedulePeriodicCheck()
    for (const topic of image.topics) {
      for (const { index } of topic.partitions) this.#scheduleRefresh(topic.id, index)
    }
  }

  /**
   * Tells the controller that this node's replica has lost its data. The replica becomes electable
   * again once this node has reported a log dir for it. Call this before {@link start}.
   */
  reportReplicaLost(topicId: Uuid, index: number): void {
    this.#directories.reportLost(topicId, index)
  }

  /**
   * Marks the logs that the metadata does not assign to this node as strays: their files are kept,
   * but no longer managed. They are not deleted, because they may be copies that an operator has
   * restored. `app/node/storage/reconcile.ts` deletes the logs of topics that are known to have been
   * deleted while this broker was down.
   */
  #markStrayLogs(topics: TopicsImage): void {
    const { logs, nodeId } = this.#options
    for (const log of logs.list()) {
      const image = topics.byName(log.topic)?.partitions[log.partition]
      if (image?.replicas.includes(nodeId) !== true) logs.markStray(log).catch(ignoreLogError)
    }
  }

  /**
   * Applies a metadata delta: new leaders, replicas, epochs and configurations, and deleted topics.
   * A delta with thousands of partitions is spread over several event loop iterations.
   */
  applyDelta(delta: MetadataDelta): void {
    const { nodeId, clock, detector } = this.#options
    if (detector.timing.detectsFollowerFailures) this.#probation.apply(delta, clock.monotonicMs())
    this.#refreshCount = 0
    for (const topic of delta.topics.removed) this.#removeTopic(topic)
    for (const { topic, partition, before } of delta.topics.partitions) {
      if (before && wasAddedBetween(before, partition, nodeId))
        this.#setAside(topic, partition.index)
      const wasMovedAway = before?.replicas.includes(nodeId) && !partition.replicas.includes(nodeId)
      if (wasMovedAway === true) this.#deleteReplica(topic, partition.index)
      else this.#scheduleRefresh(topic.id, partition.index)
    }
    for (const resource of delta.configs) {
      for (const topic of this.#affectedTopics(resource, delta.image)) this.#reconfigureTopic(topic)
    }
    for (const topic of flushDependents(delta)) this.#reconfigureTopic(topic)
    if (this.#stalePartitions.size === 0) this.#fetchers.shutdownIdleFetchers()
    else this.#metadataTaskQueue.do(() => this.#fetchers.shutdownIdleFetchers())
  }

  /** See {@link DiskHandover.review}. */
  reviewDegradedDisks(mayLeave: boolean): void {
    if (this.#periodicCheckTimer !== null && !this.#isClosed) this.#diskHandover.review(mayLeave)
  }

  /** Fails the requests that wait for a log in a failed log dir. */
  onDirFailure(): void {
    for (const { replica, follower } of this.openPartitions()) {
      if (replica.isUsable) continue
      replica.failWaiters('storageFailed')
      follower?.markDirty()
    }
  }

  /** Stops fetchers, repairs and controller requests, ends all roles, and waits for them. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#opener.close()
    this.#periodicCheckTimer?.cancel()
    this.#alterPartitionManager.close()
    this.#logVerification.close()
    this.#diskHandover.close()
    this.#directories.close()
    const closing = Array.from(this.openPartitions(), (partition) => partition.close())
    await Promise.all([this.#fetchers.close(), this.#repairScheduler.close(), ...closing])
    this.#logTaskQueue.finish()
  }

  #schedulePeriodicCheck(): void {
    const intervalMs = this.#leaderEnv.lagMsMax() / 2
    this.#periodicCheckTimer = this.#options.clock.after(
      intervalMs,
      () => void this.#checkAllReplicas(),
    )
  }

  async #checkAllReplicas(): Promise<void> {
    this.#opener.startAllIfStalled()
    const timeSlice = new TimeSlice(this.#options.clock, 'background')
    for (const { id, partitions } of this.#options.image().topics) {
      for (const { index } of partitions) {
        if (timeSlice.isSpent()) await timeSlice.yield()
        if (this.#isClosed) return
        this.#checkReplica(id, index)
      }
    }
    this.#schedulePeriodicCheck()
  }

  /**
   * The periodic check of one replica. Shrinks the ISR if followers lag, and retries a failed open
   * or role change, because a full disk may have free space again.
   */
  #checkReplica(topicId: Uuid, index: number): void {
    const partition = this.#getWithCurrentRole(topicId, index)
    if (partition === undefined) return this.#retryOpen(topicId, index)
    if (partition.isUsable) partition.leader?.maybeShrinkIsr()
    if (partition.hasNoRole || partition.follower?.isFailed === true)
      this.#refreshNow(topicId, index)
  }

  /**
   * Retries a replica that is not open: opens its log or, if the partition has no leader, checks
   * the log's topic id and reports its log dir.
   */
  #retryOpen(topicId: Uuid, index: number): void {
    const topic = this.#options.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (topic === undefined || image === undefined) return
    if (image.leader < 0) this.#refreshNow(topicId, index)
    else this.#opener.openIfNeeded(topic, image)
  }

  /**
   * The topics that a configuration change may affect. Topics inherit from this broker and from the
   * cluster-wide default, whose resource name is empty.
   */
  #affectedTopics({ type, name }: ConfigResource, { topics }: MetadataImage): Iterable<TopicImage> {
    if (type === configResourceTypes.BROKER) {
      return name === '' || name === String(this.#options.nodeId) ? topics : []
    }
    const topic = type === configResourceTypes.TOPIC ? topics.byName(name) : undefined
    return topic === undefined ? [] : [topic]
  }

  #reconfigureTopic(topic: TopicImage): void {
    const affected = this.#unsupportedTopics.has(topic.name)
      ? topic.partitions
      : this.#byTopic.get(topic.id)
    for (const index of affected?.keys() ?? []) this.#scheduleRefresh(topic.id, index)
  }

  #scheduleRefresh(topicId: Uuid, index: number): void {
    if (++this.#refreshCount <= SYNC_REFRESHES_MAX) return this.#refreshNow(topicId, index)
    const partition = this.#byTopic.get(topicId)?.get(index)
    if (partition !== undefined) {
      if (this.#stalePartitions.has(partition)) return
      this.#stalePartitions.add(partition)
    }
    this.#metadataTaskQueue.do(() => {
      if (partition === undefined || this.#stalePartitions.has(partition))
        this.#refreshNow(topicId, index)
    })
  }

  /**
   * Applies the latest metadata to one partition. If its role cannot start (out of file
   * descriptors, or disk full), the periodic check retries.
   */
  #refreshNow(topicId: Uuid, index: number): void {
    const partition = this.#byTopic.get(topicId)?.get(index)
    if (partition !== undefined) this.#stalePartitions.delete(partition)
    const topic = this.#options.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (this.#isClosed || topic === undefined || image === undefined) return
    try {
      this.#refresh(topic, image)
    } catch (error) {
      ignoreLogError(error)
    }
  }

  #refresh(topic: TopicImage, image: PartitionImage): void {
    const partition = this.#byTopic.get(topic.id)?.get(image.index)
    if (!image.replicas.includes(this.#options.nodeId)) {
      const isOpenOrOpening = partition !== undefined || this.#opener.isOpening(topic, image.index)
      if (isOpenOrOpening) this.#deleteReplica(topic, image.index)
      return
    }
    if (this.#unsupportedTopics.has(topic.name)) return this.#stopUnsupportedReplica(topic, image)
    this.#logVerification.onMetadata(topic.id, image)
    if (partition === undefined) {
      const { logs, nodeId } = this.#options
      // If this fails, creating the log renames the stray.
      logs.renameConflictingStray(topic.name, image.index, topic.id).catch(ignoreLogError)
      // If the partition has no leader, report this replica's log dir. It may be the only
      // candidate, and the controller cannot elect it while its directory assignment is stale.
      const isCandidate = image.leader < 0 && !awaitsNewLog(image, nodeId)
      const storedLog = isCandidate ? logs.get(topic.name, image.index) : null
      if (storedLog !== null && !this.#logVerification.isWithdrawn(topic.id, image.index))
        this.#directories.reportIfChanged(topic.id, storedLog.logDir, image, () =>
          storedLog.belongsTo(topic.id),
        )
      this.#opener.openIfNeeded(topic, image)
      return
    }
    if (!partition.isUsable) return
    const policy = this.#options.effectiveConfigOf(topic.name, image)
    this.#assignRole(partition, image, policy)
  }

  /**
   * Stops serving a replica of an unsupported topic, and disables retention and compaction to keep
   * its files. Another in-sync replica takes over.
   */
  #stopUnsupportedReplica(topic: TopicImage, { index, isr }: PartitionImage): void {
    const log = this.#closeReplica(topic, index)?.log
    log?.configure({ ...log.config, cleanupDelete: false, cleanupCompact: false })
    const canLeaveIsr = isr.length > 1 && isr.includes(this.#options.nodeId)
    if (canLeaveIsr) this.#directories.reportLost(topic.id, index)
    this.#unsupportedTopics.logUnsupportedOnce(topic.name)
  }

  #addPartition(log: PartitionLog, topicId: Uuid, image: PartitionImage): Partition {
    const policy = this.#options.effectiveConfigOf(log.topic, image)
    const traffic = this.#traffic.get(topicId) ?? new BrokerTopicMetrics()
    this.#traffic.set(topicId, traffic)
    const partition = new Partition(log, topicId, policy, traffic)
    this.#assignRole(partition, image, policy)
    const partitions = this.#byTopic.get(topicId) ?? new Map<number, Partition>()
    this.#byTopic.set(topicId, partitions.set(image.index, partition))
    return partition
  }

  #assignRole(partition: Partition, image: PartitionImage, policy: EffectiveTopicConfig): void {
    const { nodeId, clock, telemetry } = this.#options
    const { leader, leaderEpoch } = image
    partition.replica.hasPeers = image.replicas.length > 1
    partition.replica.commitsOnOneReplica = policy.minInsyncReplicas < 2
    if (partition.replica.hasPeers) partition.logEndAtOpen = null
    partition.log.configure(policy.log)
    this.#setThrottles(partition, image)
    const staysOutOfIsr = this.#diskHandover.staysOutOfIsr(partition.topic, image)
    if (!staysOutOfIsr && !this.#logVerification.isWithdrawn(partition.topicId, image.index)) {
      this.#directories.reportIfChanged(partition.topicId, partition.log.logDir, image)
    }
    if (leader === nodeId) {
      if (this.#logVerification.mayLead(partition, image))
        partition.makeLeader(image, policy, this.#leaderEnv)
      else partition.beginLogVerification(leaderEpoch, policy)
    } else if (leader < 0) partition.becomeLeaderless(leaderEpoch)
    else {
      // An unclean election means that the loss of the missing records was accepted.
      if (image.leaderRecovering) this.#clearLossMarker(partition.replica)
      const listeners = { onCaughtUp: this.#onCaughtUp, onDiskFull: this.#onDiskFull }
      const env = { clock, telemetry, recopy: this.#recopy, markLoss: this.#markLoss }
      const options = { leaderId: leader, leaderEpoch, ...env, ...listeners }
      partition.makeFollower(options, policy, (follower) => this.#fetchers.add(follower))
    }
  }

  readonly #recopy = (recopy: Recopy): Promise<boolean> => recopyFromLeader(this.#options, recopy)

  readonly #markLoss = async ({ topic, index }: LocalReplica, offset: number): Promise<void> =>
    this.#options.logs.get(topic, index)?.markLoss(offset)

  readonly #onCaughtUp = (replica: LocalReplica): void => {
    this.#clearLossMarker(replica)
    this.#logVerification.forgetReplica(replica.topicId, replica.index)
  }

  readonly #onDiskFull = ({ topicId, index }: LocalReplica): void =>
    this.#diskHandover.onDiskFull(topicId, index)

  /** Removes the marker file which records that the replica's log has lost records from its end. */
  #clearLossMarker({ topic, index }: LocalReplica): void {
    const storedLog = this.#options.logs.get(topic, index)
    if (storedLog !== null && storedLog.endsBeforeLoss.logEnd > 0) storedLog.clearLossMarker()
  }

  #setThrottles({ replica }: Partition, image: PartitionImage): void {
    const { configs } = this.#options.image()
    replica.throttled = throttledRoles(configs, replica.topic, image, this.#options.nodeId)
  }

  #removeTopic(topic: TopicImage): void {
    for (const { index } of topic.partitions) this.#deleteReplica(topic, index)
    this.#byTopic.delete(topic.id)
    this.#traffic.delete(topic.id)
  }

  /** Closes and deletes a replica that is no longer assigned to this node. */
  #deleteReplica(topic: TopicImage, index: number): void {
    const { logs } = this.#options
    this.#closeReplica(topic, index)
    this.#logTaskQueue.do(() => void logs.delete(topic.name, index, topic.id).catch(ignoreLogError))
  }

  /** Makes a stray of the log of an earlier assignment, if this node has missed its removal. */
  #setAside(topic: TopicImage, index: number): void {
    const { logs } = this.#options
    const log = logs.get(topic.name, index)
    if (log === null) return
    this.#closeReplica(topic, index)
    this.#logTaskQueue.do(() => void logs.markStray(log).catch(ignoreLogError))
  }

  /** Ends a replica's role, or cancels its open. Returns the partition if it was open. */
  #closeReplica(topic: TopicImage, index: number): Partition | undefined {
    const partitions = this.#byTopic.get(topic.id)
    const partition = partitions?.get(index)
    partitions?.delete(index)
    if (partition !== undefined) this.#stalePartitions.delete(partition)
    this.#opener.cancel(topic, index)
    this.#logVerification.forgetReplica(topic.id, index)
    this.#diskHandover.onReplicaRemoved(topic.id, index)
    void partition?.close()
    return partition
  }
}
