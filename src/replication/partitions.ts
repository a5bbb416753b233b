/**
 * The partitions that this node has replicas of, following the metadata image. A replicated
 * partition opens as soon as it has a leader. One without other replicas opens at its first use, so
 * that ten thousand idle ones cost next to nothing.
 */
import { partitionName, ZERO_UUID } from '../base/index.ts'
import type { Uuid } from '../base/index.ts'
import { Budget, Turns } from '../io/index.ts'
import type { Clock, Telemetry, Timer } from '../io/index.ts'
import { LogError } from '../log/index.ts'
import type { LogManager, PartitionLog, StoredLog } from '../log/index.ts'
import {
  configResourceTypes,
  COORDINATOR_TOPICS,
  directoryIds,
  LOG_DIRECTORIES_SINCE,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../metadata/index.ts'
import type {
  BrokerSettings,
  ConfigResource,
  MetadataDelta,
  MetadataImage,
  PartitionImage,
  TopicImage,
  TopicsImage,
} from '../metadata/index.ts'
import type { NodeConnection } from '../rpc/index.ts'
import { timingOf } from '../silence/index.ts'
import { DirectoryAssignments } from './directories-driver.ts'
import { Fetchers, fetcherSettings } from './follower/fetchers.ts'
import { checkPartition, checkRole } from './invariants.ts'
import { IsrChanges } from './leader/isr-driver.ts'
import type { LeaderEnv } from './leader/leader.ts'
import { isVouchedFor } from './leader/tenure.ts'
import { Vigil } from './leader/vigil.ts'
import { TopicTraffic, UNTHROTTLED } from './local-replica.ts'
import type {
  AlteredPartition,
  AlterPartition,
  AssignedReplicas,
  AssignReplicas,
} from './messages.ts'
import { OpenQueue } from './open-queue.ts'
import { Partition } from './partition.ts'
import type { TopicPolicy } from './policy.ts'
import { RefusedTopics } from './refused-topics.ts'
import { Repairs } from './repair/repair-driver.ts'
import type { RepairCounts } from './repair/repair-driver.ts'
import { isThrottledReplica, ReplicationThrottle } from './throttle.ts'

/** A change reaches this many partitions at once, so that a failover waits behind no other change. */
const REFRESHES_AT_ONCE = 200

export interface PartitionsOptions {
  readonly nodeId: number
  readonly logs: LogManager
  readonly clock: Clock
  readonly telemetry: Telemetry
  /** The policy of a topic in the newest image, for a partition with these replicas. */
  policyOf(topic: string, partition: PartitionImage): TopicPolicy
  /** The newest committed metadata. */
  image(): MetadataImage
  settings(): BrokerSettings
  /** The epoch of this broker's registration; -1 until it has registered. */
  brokerEpoch(): number
  /** When this broker sent the last heartbeat to which the controller answered "not fenced". */
  unfencedMs(): number
  /** Asks the controller for a change of in-sync sets. */
  alterPartition(request: AlterPartition): Promise<AlteredPartition>
  /** Tells the controller which log dirs hold the replicas. */
  assignReplicasToDirs(request: AssignReplicas): Promise<AssignedReplicas>
  /**
   * A new connection to another broker, which the caller keeps and closes. Rejects with
   * NetworkError or RpcError.
   */
  connectTo(brokerId: number): Promise<NodeConnection>
}

/** A replica that this node should have, but whose log it cannot create or open. */
export interface UnopenedReplica {
  readonly topic: string
  readonly partition: number
  readonly problem: string
}

export class Partitions {
  readonly #options: PartitionsOptions
  readonly #byTopic = new Map<Uuid, Map<number, Partition>>()
  readonly #traffic = new Map<Uuid, TopicTraffic>()
  readonly #fetchers: Fetchers
  readonly #isrChanges: IsrChanges
  readonly #directories: DirectoryAssignments
  readonly #repairs: Repairs
  readonly #refused: RefusedTopics
  readonly #leaderEnv: LeaderEnv
  /** Passes opens and deletions on to the logs in their order, a few per turn of the loop. */
  readonly #logCalls: Turns
  /** Does the same for changes of the metadata, which must not wait behind thousands of opens. */
  readonly #changes: Turns
  /** Open partitions for which a change waits in {@link #changes}. */
  readonly #outdated = new Set<Partition>()
  readonly #toOpen = new OpenQueue((topicId, index) => this.#openInTurn(topicId, index))
  /** Partitions whose log is being opened, by topic id and index. */
  readonly #opening = new Map<string, Promise<Partition>>()
  /** Partitions whose last open has failed, by topic id and index. */
  readonly #unopened = new Map<string, UnopenedReplica>()
  /** How many partitions the newest change has touched. */
  #refreshCount = 0
  #timer: Timer | null = null
  #isClosed = false

  constructor(options: PartitionsOptions) {
    const { nodeId, clock, telemetry } = options
    this.#options = options
    this.#logCalls = new Turns(clock, 'urgent')
    this.#changes = new Turns(clock, 'urgent')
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
    this.#isrChanges = new IsrChanges(options)
    this.#directories = new DirectoryAssignments(options, ({ topicId, index, directoryId }) => {
      const topic = options.image().topics.byId(topicId)?.name
      if (topic !== undefined)
        void options.logs.moves.confirm({ topic, partition: index }, directoryId)
    })
    this.#repairs = new Repairs(options)
    this.#refused = new RefusedTopics(options)
    const { doubtMs, dropsEarly } = timingOf(options.settings())
    const vigil = new Vigil(clock, dropsEarly)
    const epochOf = (id: number): number | null => options.image().cluster.broker(id)?.epoch ?? null
    this.#leaderEnv = {
      nodeId,
      clock,
      brokers: {
        epochOf,
        isActive: (id) => options.image().cluster.isActive(id),
        isOnProbation: (id) => !vigil.probation.isOver(id, epochOf(id) ?? -1),
      },
      vigil,
      throttle: new ReplicationThrottle(() =>
        options.settings().get('leader.replication.throttled.rate'),
      ),
      lagMsMax: () => options.settings().get('replica.lag.time.max.ms'),
      doubtMs,
      unfencedMs: () => options.unfencedMs(),
      propose: (leader, proposal) => this.#isrChanges.propose(leader, proposal),
    }
  }

  /** The open partitions, in no particular order. */
  *active(): Generator<Partition> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values()
  }

  /** The partition if it is open. Unlike {@link get}, this opens and changes nothing. */
  peek(topicId: Uuid, index: number): Partition | undefined {
    return this.#byTopic.get(topicId)?.get(index)
  }

  /** Undefined until a partition of the topic has been open here. */
  trafficOf(topicId: Uuid): Readonly<TopicTraffic> | undefined {
    return this.#traffic.get(topicId)
  }

  /** While this is true, no partition {@link Partition.isInDoubt}. */
  get isVouchedFor(): boolean {
    return isVouchedFor(this.#leaderEnv)
  }

  /** Call it for each fetch of a follower, whatever partitions it names. */
  heard(brokerId: number): void {
    if (this.#options.image().cluster.broker(brokerId) === undefined) return
    this.#leaderEnv.vigil.heard(brokerId)
  }

  /** The costly checks, for the simulator. Throws AssertionError. */
  checkInvariants(): void {
    if (this.#isClosed) return
    const { topics } = this.#options.image()
    for (const partitions of this.#byTopic.values()) {
      for (const partition of partitions.values()) {
        if (!partition.isUsable) continue
        checkPartition(partition)
        if (!this.#outdated.has(partition)) checkRole(partition, topics, this.#options.nodeId)
      }
    }
  }

  unopened(): UnopenedReplica[] {
    return [...this.#unopened.values()]
  }

  /** True if the last attempt to open the replica's log has failed. */
  isUnopened(topic: TopicImage, index: number): boolean {
    return this.#unopened.size > 0 && this.#unopened.has(keyOf(topic, index))
  }

  /** Counts of the ISR changes that this node has proposed. */
  get isrCounts(): IsrChanges['counts'] {
    return this.#isrChanges.counts
  }

  /** Counts of the repairs of damaged logs. */
  get repairCounts(): Readonly<RepairCounts> {
    return this.#repairs.counts
  }

  /**
   * Returns a partition that the image assigns to this node, or a promise while its log is opening.
   * The promise rejects with LogError (CLOSED if the replica was removed meanwhile).
   */
  get(topic: TopicImage, image: PartitionImage): Partition | Promise<Partition> {
    return this.#current(topic.id, image.index) ?? this.#open(topic, image)
  }

  /** Returns the partition if this node follows it now. Uses `name` if `topicId` is zero. */
  followed(topicId: Uuid, name: string, index: number): Partition | null {
    const id = topicId === ZERO_UUID ? this.#options.image().topics.byName(name)?.id : topicId
    const partition = id === undefined ? undefined : this.#current(id, index)
    return partition?.follower?.isReady === true ? partition : null
  }

  /** An open partition in the role that the newest image gives it, so a request sees no other. */
  #current(topicId: Uuid, index: number): Partition | undefined {
    const partition = this.#byTopic.get(topicId)?.get(index)
    if (partition === undefined || !this.#outdated.has(partition)) return partition
    this.#refreshNow(topicId, index)
    return this.#byTopic.get(topicId)?.get(index)
  }

  /**
   * Starts the replicas in the image; pass later changes to {@link apply}. The image must contain
   * this process's registration. Otherwise leaders would credit our fetches to the previous
   * process, which may have had other disks.
   */
  start(image: MetadataImage): void {
    this.#reportMoves(image)
    this.#leaveOthers(image.topics)
    this.#scheduleCheck()
    for (const topic of image.topics) {
      for (const { index } of topic.partitions) this.#refreshSoon(topic.id, index)
    }
  }

  /**
   * Tells the controller that this node's replica has lost its data. It may lead again once it has
   * reported a log dir for it. Call it before {@link start}.
   */
  declareLost(topicId: Uuid, index: number): void {
    this.#directories.note(topicId, index, directoryIds.LOST)
  }

  /**
   * Keeps, but stops managing, logs that the metadata does not assign to this node. They may be
   * copies that an operator has restored. `node/storage/last-run.ts` knows those that are not.
   */
  #leaveOthers(topics: TopicsImage): void {
    const { logs, nodeId } = this.#options
    for (const log of logs.list()) {
      const image = topics.byName(log.topic)?.partitions[log.partition]
      if (image?.replicas.includes(nodeId) !== true) logs.leaveAlone(log).catch(ignoreLogError)
    }
  }

  /**
   * Follows a change of the metadata: new leaders, replicas, epochs and configurations, topics that
   * are gone. Thousands of partitions take several turns of the event loop.
   */
  apply(delta: MetadataDelta): void {
    this.#leaderEnv.vigil.apply(delta)
    this.#refreshCount = 0
    const { nodeId } = this.#options
    for (const topic of delta.topics.removed) this.#remove(topic)
    for (const { topic, partition, before } of delta.topics.partitions) {
      const hasLeft = before?.replicas.includes(nodeId) && !partition.replicas.includes(nodeId)
      if (hasLeft === true) this.#leave(topic, partition.index)
      else this.#refreshSoon(topic.id, partition.index)
    }
    for (const resource of delta.configs) {
      for (const topic of this.#affectedTopics(resource, delta.image)) this.#reconfigure(topic)
    }
    if (delta.configs.length > 0 || delta.topics.removed.length > 0)
      this.#reconfigureCoordinatorTopics(delta.image)
    if (this.#outdated.size === 0) this.#fetchers.prune()
    else this.#changes.do(() => this.#fetchers.prune())
  }

  /** Their policy may depend on other topics: see `metadata/configs/transaction-flush.ts`. */
  #reconfigureCoordinatorTopics({ topics }: MetadataImage): void {
    if (!topics.byName(TRANSACTIONS_TOPIC) && !topics.byName(SHARE_STATE_TOPIC)) return
    for (const name of COORDINATOR_TOPICS) {
      const topic = topics.byName(name)
      if (topic !== undefined) this.#reconfigure(topic)
    }
  }

  /** Fails the requests that wait for a log in a failed log dir. */
  onDirFailure(): void {
    for (const { replica, follower } of this.active()) {
      if (replica.isUsable) continue
      replica.failWaiters('storageFailed')
      follower?.moved()
    }
  }

  /** Stops fetchers, repairs and controller requests, ends all roles, and waits for them. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#opening.clear()
    this.#timer?.cancel()
    this.#leaderEnv.vigil.close()
    this.#isrChanges.close()
    this.#directories.close()
    const closing = Array.from(this.active(), (partition) => partition.close())
    await Promise.all([this.#fetchers.close(), this.#repairs.close(), ...closing])
    this.#logCalls.finish()
  }

  #scheduleCheck(): void {
    const intervalMs = this.#leaderEnv.lagMsMax() / 2
    this.#timer = this.#options.clock.after(intervalMs, () => void this.#checkAll())
  }

  async #checkAll(): Promise<void> {
    this.#toOpen.check()
    const budget = new Budget(this.#options.clock, 'background')
    for (const { id, partitions } of this.#options.image().topics) {
      for (const { index } of partitions) {
        if (budget.isSpent()) await budget.rest()
        if (this.#isClosed) return
        this.#check(id, index)
      }
    }
    this.#scheduleCheck()
  }

  /** Checks the in-sync set, and retries what has failed: a full disk may have space by now. */
  #check(topicId: Uuid, index: number): void {
    const partition = this.#current(topicId, index)
    if (partition === undefined) return this.#openMissing(topicId, index)
    if (partition.isUsable) partition.leader?.checkIsr()
    if (partition.isIdle || partition.follower?.isFailed === true) this.#refreshNow(topicId, index)
  }

  /** Retries a partition whose log could not be opened or, without a leader, be identified. */
  #openMissing(topicId: Uuid, index: number): void {
    const topic = this.#options.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (topic === undefined || image === undefined) return
    if (image.leader < 0) this.#refreshNow(topicId, index)
    else this.#openIfNeeded(topic, image)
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

  #reconfigure(topic: TopicImage): void {
    const affected = this.#refused.has(topic.name) ? topic.partitions : this.#byTopic.get(topic.id)
    for (const index of affected?.keys() ?? []) this.#refreshSoon(topic.id, index)
  }

  #refreshSoon(topicId: Uuid, index: number): void {
    if (++this.#refreshCount <= REFRESHES_AT_ONCE) return this.#refreshNow(topicId, index)
    const partition = this.#byTopic.get(topicId)?.get(index)
    if (partition !== undefined) {
      if (this.#outdated.has(partition)) return
      this.#outdated.add(partition)
    }
    this.#changes.do(() => {
      if (partition === undefined || this.#outdated.has(partition)) this.#refreshNow(topicId, index)
    })
  }

  /** If the role cannot start (no file handles, no space), a later check retries. */
  #refreshNow(topicId: Uuid, index: number): void {
    const partition = this.#byTopic.get(topicId)?.get(index)
    if (partition !== undefined) this.#outdated.delete(partition)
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
      const isKnown = partition !== undefined || this.#opening.has(keyOf(topic, image.index))
      if (isKnown) this.#leave(topic, image.index)
      return
    }
    if (this.#refused.has(topic.name)) return this.#refuse(topic, image)
    if (partition === undefined) {
      const { logs } = this.#options
      logs.makeWayFor(topic.name, image.index, topic.id).catch(ignoreLogError)
      // The only replica that can lead may be here, in a log dir unknown to the controller.
      const stored = image.leader < 0 ? logs.get(topic.name, image.index) : null
      if (stored !== null)
        this.#noteDirectory(topic.id, stored.logDir, image, () => stored.belongsTo(topic.id))
      this.#openIfNeeded(topic, image)
      return
    }
    if (!partition.isUsable) return
    const policy = this.#options.policyOf(topic.name, image)
    this.#assign(partition, image, policy)
  }

  /** Stops serving a replica and keeps its files. Another in-sync replica takes over. */
  #refuse(topic: TopicImage, { index, isr }: PartitionImage): void {
    const log = this.#close(topic, index)?.log
    log?.configure({ ...log.config, cleanupDelete: false, cleanupCompact: false })
    const canLeave = isr.length > 1 && isr.includes(this.#options.nodeId)
    if (canLeave) this.#directories.note(topic.id, index, directoryIds.LOST)
    this.#refused.report(topic.name)
  }

  #openIfNeeded(topic: TopicImage, image: PartitionImage): void {
    if (this.#needsOpening(topic, image)) this.#toOpen.add(topic.id, image.index)
  }

  #openInTurn(topicId: Uuid, index: number): Promise<unknown> | null {
    const topic = this.#options.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (topic === undefined || image === undefined || !this.#needsOpening(topic, image)) return null
    return this.#open(topic, image).catch(ignoreLogError)
  }

  /** A partition with one replica waits for its first use, unless its high watermark lags. */
  #needsOpening(topic: TopicImage, { index, leader, replicas }: PartitionImage): boolean {
    if (this.#isClosed || leader < 0 || !replicas.includes(this.#options.nodeId)) return false
    if (this.#byTopic.get(topic.id)?.has(index) || this.#opening.has(keyOf(topic, index)))
      return false
    if (this.#refused.has(topic.name)) return false
    return replicas.length > 1 || this.#hasUncommittedEnd(topic.name, index)
  }

  /**
   * True if background recovery has found records above the checkpointed high watermark. Retention
   * and compaction stop there, and only a leader moves it.
   */
  #hasUncommittedEnd(topic: string, index: number): boolean {
    try {
      const log = this.#options.logs.get(topic, index)?.opened ?? null
      return log !== null && log.highWatermark < log.logEnd
    } catch (error) {
      ignoreLogError(error)
      return false
    }
  }

  #open(topic: TopicImage, image: PartitionImage): Promise<Partition> {
    const key = keyOf(topic, image.index)
    const known = this.#opening.get(key)
    if (known !== undefined) return known
    const { logs, nodeId } = this.#options
    if (this.#isClosed || !image.replicas.includes(nodeId))
      return Promise.reject(gone(topic, image))
    const refusal = this.#refused.reasonOf(topic.name)
    if (refusal !== null) return Promise.reject(new LogError('UNREADABLE', refusal))
    const config = this.#options.policyOf(topic.name, image).log
    // #close and close() withdraw an open by removing its entry.
    const finish = (): boolean => this.#opening.get(key) === opening && this.#opening.delete(key)
    const opening: Promise<Partition> = new Promise<PartitionLog>((resolve) => {
      this.#logCalls.do(() => resolve(logs.openOrCreate(topic.name, image.index, topic.id, config)))
    }).then(
      (log) => {
        const newest = this.#options.image().topics.byId(topic.id)?.partitions[image.index]
        if (!finish() || newest === undefined) throw gone(topic, image)
        this.#unopened.delete(key)
        return this.#add(log, topic.id, newest)
      },
      (error: unknown) => {
        if (finish() && error instanceof LogError) this.#noteUnopened(topic, image.index, error)
        throw error
      },
    )
    this.#opening.set(key, opening)
    return opening
  }

  /** Clients hear only KAFKA_STORAGE_ERROR, and try again. The log says why, once for each cause. */
  #noteUnopened(topic: TopicImage, partition: number, { code, message: problem }: LogError): void {
    const key = keyOf(topic, partition)
    if (code === 'CLOSED' || this.#unopened.get(key)?.problem === problem) return
    this.#unopened.set(key, { topic: topic.name, partition, problem })
    const name = partitionName(topic.name, partition)
    const message = `Cannot open ${name}: ${problem}`
    this.#options.telemetry.log('error', 'replica.open.failed', message, { partition: name })
  }

  #add(log: PartitionLog, topicId: Uuid, image: PartitionImage): Partition {
    const policy = this.#options.policyOf(log.topic, image)
    const traffic = this.#traffic.get(topicId) ?? new TopicTraffic()
    this.#traffic.set(topicId, traffic)
    const partition = new Partition(log, topicId, policy, traffic)
    this.#assign(partition, image, policy)
    const partitions = this.#byTopic.get(topicId) ?? new Map<number, Partition>()
    this.#byTopic.set(topicId, partitions.set(image.index, partition))
    return partition
  }

  #assign(partition: Partition, image: PartitionImage, policy: TopicPolicy): void {
    const { nodeId, telemetry } = this.#options
    const { leader, leaderEpoch } = image
    partition.log.configure(policy.log)
    this.#setThrottles(partition, image)
    this.#noteDirectory(partition.topicId, partition.log.logDir, image)
    if (leader === nodeId) partition.lead(image, policy, this.#leaderEnv)
    else if (leader < 0) partition.stand(leaderEpoch)
    else {
      const options = { leaderId: leader, leaderEpoch, telemetry }
      partition.follow(options, policy, (follower) => this.#fetchers.add(follower))
    }
  }

  /**
   * Tells the controller the replica's log dir if it differs. `isOurs` may read a file, so it is
   * last.
   */
  #noteDirectory(
    topicId: Uuid,
    logDir: string,
    image: PartitionImage,
    isOurs = (): boolean => true,
  ): void {
    const { nodeId, logs } = this.#options
    const dir = logs.dirs.find(({ path }) => path === logDir)
    const recorded = image.directories[image.replicas.indexOf(nodeId)]
    const directoryId = dir?.failure === null ? dir.directoryId : null
    if (directoryId === null || directoryId === recorded || !isOurs()) return
    this.#directories.note(topicId, image.index, directoryId)
  }

  /** From now on, and for the moves of which the last process could not tell the controller. */
  #reportMoves({ topics, features }: MetadataImage): void {
    const { logs, nodeId } = this.#options
    logs.moves.onMoved = (log) => this.#moved(log)
    for (const log of logs.moves.unconfirmed()) this.#moved(log)
    if (features.metadataVersion < LOG_DIRECTORIES_SINCE) return
    // The target of such a move may have failed since the start looked for lost replicas.
    for (const { topicId, partition } of logs.missing()) {
      const image = topicId ? topics.partition(topicId, partition) : undefined
      const directory = image?.directories[image.replicas.indexOf(nodeId)]
      if (!topicId || directory === undefined || directory === directoryIds.LOST) continue
      this.declareLost(topicId, partition)
    }
  }

  /**
   * Reports even the log dir that the image names: the replica may have moved there and back, and
   * the first report may still arrive.
   */
  #moved(log: StoredLog): void {
    const { logs, nodeId } = this.#options
    const { topics, features } = this.#options.image()
    const topic = topics.byName(log.topic)
    const { directoryId, failure } = log.home
    if (failure !== null) this.onDirFailure()
    const isHere = topic?.partitions[log.partition]?.replicas.includes(nodeId) === true
    if (!isHere || directoryId === null || features.metadataVersion < LOG_DIRECTORIES_SINCE) {
      return void logs.moves.confirm(log, null)
    }
    try {
      if (this.#refused.has(topic.name) || !log.belongsTo(topic.id)) return
      this.#directories.note(topic.id, log.partition, directoryId)
    } catch (error) {
      ignoreLogError(error)
    }
  }

  #setThrottles({ replica }: Partition, { isr }: PartitionImage): void {
    const { nodeId } = this.#options
    const { configs } = this.#options.image()
    const ofTopic = configs.ofTopic(replica.topic)
    const isListed = (key: string): boolean =>
      isThrottledReplica(ofTopic.get(key), replica.index, nodeId)
    const asLeader = isListed('leader.replication.throttled.replicas')
    // Commits wait for a follower that is in sync, and its leader would take it for silent.
    const asFollower = !isr.includes(nodeId) && isListed('follower.replication.throttled.replicas')
    replica.throttled = asLeader || asFollower ? { asLeader, asFollower } : UNTHROTTLED
  }

  #remove(topic: TopicImage): void {
    for (const { index } of topic.partitions) this.#leave(topic, index)
    this.#byTopic.delete(topic.id)
    this.#traffic.delete(topic.id)
  }

  /** Closes and deletes a replica that is no longer assigned to this node. */
  #leave(topic: TopicImage, index: number): void {
    const { logs } = this.#options
    this.#close(topic, index)
    this.#logCalls.do(() => void logs.delete(topic.name, index, topic.id).catch(ignoreLogError))
  }

  /** Ends a replica's role, or withdraws its open. Returns the partition if it was open. */
  #close(topic: TopicImage, index: number): Partition | undefined {
    const partitions = this.#byTopic.get(topic.id)
    const partition = partitions?.get(index)
    partitions?.delete(index)
    if (partition !== undefined) this.#outdated.delete(partition)
    this.#opening.delete(keyOf(topic, index))
    this.#unopened.delete(keyOf(topic, index))
    void partition?.close()
    return partition
  }
}

/** A directory that could not be renamed stays. The next partition with its name sets it aside. */
function ignoreLogError(error: unknown): void {
  if (!(error instanceof LogError)) throw error
}

function gone({ name }: TopicImage, { index }: PartitionImage): LogError {
  return new LogError(
    'CLOSED',
    `This node no longer serves a replica of ${partitionName(name, index)}`,
  )
}

function keyOf({ id }: TopicImage, index: number): string {
  return `${id}/${index}`
}
