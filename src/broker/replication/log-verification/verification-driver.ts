/**
 * Log verification keeps a replica that may have lost records from leading while another replica has
 * them, like Raft's election restriction. Such a replica is "unverified", for example after an
 * unclean shutdown. This file tracks a node's unverified replicas, and does the I/O for them.
 * The recovery table (`storage/log/loss/`) makes the decisions. README.md explains the design.
 *
 * When the controller elects an unverified replica, the replica first probes the other replicas, in
 * rounds. A probe is a Fetch request that reveals the peer's last leader epoch and log end offset.
 * The replica then does one of three things:
 *
 * - It becomes leader.
 * - It hands the leadership over to a peer with a more complete log.
 * - It withdraws: it tells the controller not to elect it until an unreachable peer is back online,
 *   or until an operator accepts the loss.
 */
import { partitionKey, partitionName } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { NetworkError } from '#foundation/io'
import type { Timer } from '#foundation/io'
import {
  assuredMinIsr,
  directoryIds,
  isDirectoryOnline,
  replicationFactorOf,
  topicSettings,
} from '#kafka/metadata'
import type { BrokerSettings, PartitionImage, TopicImage } from '#kafka/metadata'
import { RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import { NO_LOSS, recoveryTable } from '#storage/log'
import type { LogManager } from '#storage/log'
import type { Partition } from '../partition.ts'
import { LeadershipTransfers } from './handovers-driver.ts'
import type { HandoverEnv } from './handovers-driver.ts'
import { summarizeLog } from './log-comparison.ts'
import { probeAll } from './probes.ts'
import type { ProbeTarget } from './probes.ts'
import { activeBrokerEpoch, UnverifiedReplica } from './unverified-replica.ts'
import type { VerificationDecision } from './unverified-replica.ts'

interface VerificationEnv extends HandoverEnv {
  readonly logs: LogManager
  settings(): BrokerSettings
  connectTo(brokerId: number): Promise<NodeConnection>
}

/** What log verification needs from `Partitions` (ReplicaManager in Apache Kafka). */
interface ReplicaManagerOperations {
  /** The open partition, in the role that the newest metadata gives it. */
  getWithCurrentRole(topicId: Uuid, index: number): Partition | undefined
  /** Assigns the partition's role again, from the newest metadata. */
  refreshRole(topicId: Uuid, index: number): void
  /**
   * Accepts that the replica's missing records are lost, and removes the marker file that records
   * the loss.
   */
  clearLossMarker(partition: Partition): void
  /** Tells the controller not to elect the replica. */
  withdrawFromElection(partition: Partition): void
  /** Opens the replica, and tells the controller that it can be elected. */
  makeElectable(topic: TopicImage, image: PartitionImage): void
}

/** An unverified replica, and its partition. */
interface UnverifiedEntry {
  readonly topicId: Uuid
  readonly index: number
  readonly unverified: UnverifiedReplica
  /** The last message that was logged for this replica, so that it is not logged twice. */
  lastMessage: string
}

/** An unverified replica that the controller has elected, with its current metadata. */
interface ElectedReplica extends ProbeTarget {
  readonly entry: UnverifiedEntry
  readonly topic: TopicImage
  readonly image: PartitionImage
}

/** The initial and the maximum backoff between two rounds. It doubles with each round. */
const BACKOFF_MS = [5, 250] as const
/** Bounds the size of the requests in one round. */
const PARTITIONS_PER_ROUND_MAX = 2_000

const OPERATOR_HINT =
  "To continue with the longest available log, run 'highwater topic elect-leaders TOPIC:PARTITION --unclean --accept-data-loss'"

export class LogVerification {
  readonly #env: VerificationEnv
  readonly #replicaManager: ReplicaManagerOperations
  readonly #handovers: LeadershipTransfers
  readonly #entries = new Map<string, UnverifiedEntry>()
  readonly #connections = new Map<number, NodeConnection>()
  /** True after an unclean shutdown, until {@link start} has made an entry for each replica. */
  #isEveryReplicaUnverified = false
  #wasCleanShutdown = false
  /** When this node first reached a controller after its start (monotonic). */
  #firstControllerContactMs: number
  #backoffMs: number = BACKOFF_MS[0]
  #timer: Timer | null = null
  #runningRound: Promise<void> | null = null
  #isClosed = false

  constructor(env: VerificationEnv, replicaManager: ReplicaManagerOperations) {
    this.#env = env
    this.#replicaManager = replicaManager
    this.#handovers = new LeadershipTransfers(env, (partition) =>
      replicaManager.withdrawFromElection(partition),
    )
    this.#firstControllerContactMs = env.clock.monotonicMs()
  }

  /** True if a replica that can be elected has yet to be verified. */
  get hasUnverifiedReplicas(): boolean {
    return this.#isEveryReplicaUnverified || this.#entries.size > 0
  }

  /**
   * Call this when this node has first reached a controller, before {@link start}. After an unclean
   * shutdown, every replica is unverified.
   */
  setPreviousShutdown(wasCleanShutdown: boolean): void {
    this.#wasCleanShutdown = wasCleanShutdown
    this.#isEveryReplicaUnverified = !wasCleanShutdown
    this.#firstControllerContactMs = this.#env.clock.monotonicMs()
  }

  /** Finds the replicas that must verify their logs before they lead. */
  start(): void {
    const { nodeId, logs, clock } = this.#env
    const { topics, cluster } = this.#env.image()
    for (const topic of topics) {
      for (const image of topic.partitions) {
        const { index, replicas, directories, isr, elr, lastKnownElr } = image
        if (!replicas.includes(nodeId)) continue
        const stored = logs.get(topic.name, index)
        const outcome = recoveryTable.brokerStarted.decide({
          isElectable: [...isr, ...elr, ...lastKnownElr].includes(nodeId),
          // A replica withdraws by reporting this sentinel directory id to the controller.
          wasWithdrawn: directories[replicas.indexOf(nodeId)] === directoryIds.MISSING_RECORDS,
          hasPeers: replicas.length > 1,
          hasLog: stored !== null,
          isDirectoryOnline: isDirectoryOnline(cluster, image, nodeId),
          wasCleanShutdown: !this.#isEveryReplicaUnverified,
        })
        if (outcome === 'skipVerification') continue
        const { unverified } = this.#getOrCreateEntry(topic.id, index)
        // Records may be missing although no checkpoint shows it, as after a power failure.
        unverified.mayHaveSilentLoss = true
        if (outcome === 'markUnverified') continue
        // Infinity means that the log end offset before the loss is unknown.
        unverified.highestKnownLogEnd = stored?.persistedLogEndBeforeLoss || Infinity
        const peers = unverified.peersWithoutResult(image, cluster)
        unverified.withdraw(peers, null, clock.monotonicMs())
      }
    }
    this.#isEveryReplicaUnverified = false
    this.#scheduleRound()
  }

  /** Call this when a partition's metadata has changed. */
  onMetadata(topicId: Uuid, { index, leader, isr, elr, leaderRecovering }: PartitionImage): void {
    const unverified = this.#findUnverified(topicId, index)
    if (unverified === undefined) return
    if (leader < 0 || leader === this.#env.nodeId) return this.#scheduleRound()
    unverified.endWithdrawal()
    const outcome = recoveryTable.peerElected.decide({
      isElectable: [...isr, ...elr].includes(this.#env.nodeId),
      isUncleanElection: leaderRecovering,
    })
    if (outcome === 'skipVerification') this.forgetReplica(topicId, index)
  }

  /** Stops tracking a replica that has caught up, may lead, or was removed. */
  forgetReplica(topicId: Uuid, index: number): void {
    if (this.#entries.size > 0) this.#entries.delete(partitionKey(topicId, index))
  }

  /**
   * True if the replica has withdrawn from elections. Its real log dir must not be reported to the
   * controller then, because that would make it electable again.
   */
  isWithdrawn(topicId: Uuid, index: number): boolean {
    return this.#findUnverified(topicId, index)?.isWithdrawn === true
  }

  /**
   * Returns false if the elected replica must be verified first. The replica manager's `refreshRole`
   * is called once the replica may lead. Throws LogError.
   */
  mayLead(partition: Partition, image: PartitionImage): boolean {
    const { topic, topicId, index, log, leader, policy } = partition
    // `leaderEpochWithPossibleLoss` is the last leader epoch in which this replica was allowed to lead
    // despite possible data loss.
    if (leader !== null || partition.leaderEpochWithPossibleLoss === image.leaderEpoch) return true
    const before = this.#env.logs.get(topic, index)?.endsBeforeLoss ?? NO_LOSS
    // Without the log's damaged end, which the follower role may be about to drop.
    const isShort = before.logEnd > 0 && summarizeLog(log).logEnd < before.logEnd
    const outcome = recoveryTable.elected.decide({
      isRestoring: policy.isRestoring === true,
      hasPeers: image.replicas.length > 1,
      lacksDurableRecords: log.logEnd < before.flushedCommittedEnd,
      isUnverified: isShort || this.#findUnverified(topicId, index) !== undefined,
      isUncleanElection: image.leaderRecovering,
      wasCleanShutdown: this.#wasCleanShutdown,
      isFirstRole: partition.leaderEpoch < 0,
    })
    if (outcome === 'leadAfterCrash') partition.leaderEpochWithPossibleLoss = image.leaderEpoch
    if (outcome === 'lead' || outcome === 'leadAfterCrash') return true
    const entry = this.#getOrCreateEntry(topicId, index)
    const { unverified } = entry
    unverified.highestKnownLogEnd = Math.max(unverified.highestKnownLogEnd, before.logEnd)
    if (outcome === 'leadWithoutVerification') {
      this.#allowToLead(entry, partition, image.leaderEpoch)
      return true
    }
    // After a crash, the controller may itself mark the election of the only replica as unclean.
    // That must not count as an operator's consent to the loss.
    if (outcome === 'verifyOnlyCopy') unverified.mayHaveSilentLoss = true
    if (unverified.leaderEpoch !== image.leaderEpoch) {
      unverified.onElected(image, this.#env.clock.monotonicMs())
      this.#backoffMs = BACKOFF_MS[0]
      this.#timer?.cancel()
      this.#timer = null
    }
    this.#scheduleRound()
    return false
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#closeConnections()
  }

  /**
   * True if the leader epoch may be the same as before the restart. The only broker of a cluster
   * keeps its leader epochs through a clean restart.
   */
  #mayReuseLeaderEpoch({ replicas, leaderRecovering }: PartitionImage): boolean {
    return this.#wasCleanShutdown && replicas.length === 1 && !leaderRecovering
  }

  #findUnverified(topicId: Uuid, index: number): UnverifiedReplica | undefined {
    if (this.#entries.size === 0) return undefined
    return this.#entries.get(partitionKey(topicId, index))?.unverified
  }

  #getOrCreateEntry(topicId: Uuid, index: number): UnverifiedEntry {
    const key = partitionKey(topicId, index)
    const unverified = new UnverifiedReplica(this.#env.nodeId)
    const entry = this.#entries.get(key) ?? { topicId, index, unverified, lastMessage: '' }
    this.#entries.set(key, entry)
    return entry
  }

  #scheduleRound(): void {
    if (this.#isClosed || this.#runningRound !== null || this.#timer !== null) return
    const { topics } = this.#env.image()
    const needsRound = ({ topicId, index }: UnverifiedEntry): boolean =>
      [-1, this.#env.nodeId].includes(topics.partition(topicId, index)?.leader ?? NaN)
    if (![...this.#entries.values()].some(needsRound)) return this.#closeConnections()
    this.#timer = this.#env.clock.after(this.#backoffMs, () => {
      this.#timer = null
      this.#backoffMs = Math.min(2 * this.#backoffMs, BACKOFF_MS[1])
      this.#runningRound = this.#runRound().then(() => {
        this.#runningRound = null
        this.#scheduleRound()
      })
    })
  }

  async #runRound(): Promise<void> {
    const elected = this.#collectElected()
    if (elected.length === 0) return this.#closeConnections()
    const { cluster } = this.#env.image()
    const probes = elected.flatMap((candidate) =>
      candidate.entry.unverified
        .peersWithoutResult(candidate.image, cluster)
        .map((nodeId) => ({ nodeId, candidate })),
    )
    await Promise.all(
      Array.from(
        Map.groupBy(probes, ({ nodeId }) => nodeId),
        ([nodeId, brokerProbes]) =>
          this.#probeBroker(
            nodeId,
            brokerProbes.map(({ candidate }) => candidate),
          ),
      ),
    )
    // The metadata may have changed meanwhile.
    const stillElected = elected.flatMap(
      (candidate) => this.#electedReplicaOf(candidate.entry) ?? [],
    )
    for (const candidate of stillElected)
      if (!this.#handovers.isPending(candidate.partition)) this.#decideAndAct(candidate)
    await this.#handovers.send(stillElected.map(({ partition }) => partition))
  }

  /**
   * Returns the unverified replicas that the controller has elected. Also offers a withdrawn replica for
   * election again, if its partition has no leader and an election may now succeed.
   */
  #collectElected(): ElectedReplica[] {
    const elected: ElectedReplica[] = []
    const { topics } = this.#env.image()
    for (const entry of this.#entries.values()) {
      const topic = topics.byId(entry.topicId)
      const image = topic?.partitions[entry.index]
      if (topic === undefined || image === undefined) continue
      if (image.leader < 0 && this.#shouldEndWithdrawal(entry.unverified, topic, image)) {
        entry.unverified.endWithdrawal()
        this.#replicaManager.makeElectable(topic, image)
      }
      const candidate =
        elected.length < PARTITIONS_PER_ROUND_MAX ? this.#electedReplicaOf(entry) : null
      if (candidate !== null) elected.push(candidate)
    }
    return elected
  }

  /** True if the replica should ask to be elected again. The partition has no leader. */
  #shouldEndWithdrawal(
    unverified: UnverifiedReplica,
    topic: TopicImage,
    image: PartitionImage,
  ): boolean {
    const { nodeId, logs, clock } = this.#env
    const { cluster } = this.#env.image()
    if (unverified.highestKnownLogEnd === 0 || !cluster.isActive(nodeId)) return false
    const { uncleanLeaderElection, minInsyncReplicas } = this.#settingsOf(topic)
    const isOnline = (id: number): boolean =>
      cluster.isActive(id) && isDirectoryOnline(cluster, image, id)
    const outcome = recoveryTable.leaderless.decide({
      hasLog: logs.get(topic.name, image.index) !== null,
      isWithdrawn: unverified.isWithdrawn,
      isElectable: [...image.isr, ...image.elr].includes(nodeId),
      isLossAccepted: uncleanLeaderElection,
      isRetryDue: unverified.shouldRetryElection(image, cluster, clock.monotonicMs()),
      requiresSecondCopy: minInsyncReplicas > 1,
      isReplicated: replicationFactorOf(image) > 1,
      hasFailedLogDir: logs.dirs.some(({ failure }) => failure !== null),
      arePeersOnline: image.replicas.every((id) => id === nodeId || isOnline(id)),
    })
    return outcome === 'standForElection'
  }

  /**
   * Returns null unless the replica is elected, its log is open, and it is neither leader nor
   * follower yet and has no running truncation.
   */
  #electedReplicaOf(entry: UnverifiedEntry): ElectedReplica | null {
    const { topicId, index, unverified } = entry
    const topic = this.#env.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (this.#isClosed || topic === undefined || image?.leader !== this.#env.nodeId) return null
    const partition = this.#replicaManager.getWithCurrentRole(topicId, index)
    if (partition?.isUsable !== true || !partition.hasNoRole) return null
    const { leaderEpoch } = image
    if (
      unverified.leaderEpoch !== leaderEpoch ||
      this.#findUnverified(topicId, index) !== unverified
    )
      return null
    const localLog = summarizeLog(partition.log)
    return { entry, topic, image, partition, leaderEpoch, localLog }
  }

  async #probeBroker(nodeId: number, candidates: readonly ElectedReplica[]): Promise<void> {
    const brokerEpoch = activeBrokerEpoch(this.#env.image().cluster, nodeId)
    if (brokerEpoch < 0) return
    try {
      const connection = this.#connections.get(nodeId) ?? (await this.#env.connectTo(nodeId))
      this.#connections.set(nodeId, connection)
      if (this.#isClosed) return this.#closeConnections()
      for (const [target, result] of await probeAll(connection, candidates)) {
        const { entry, leaderEpoch, localLog } = target
        if (entry.unverified.leaderEpoch === leaderEpoch)
          entry.unverified.recordProbeResult(nodeId, {
            result,
            brokerEpoch,
            localLogEnd: localLog.logEnd,
          })
      }
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      this.#connections.get(nodeId)?.close()
      this.#connections.delete(nodeId)
    }
  }

  #decideAndAct(elected: ElectedReplica): void {
    const { entry, topic, image, partition, localLog } = elected
    const { cluster } = this.#env.image()
    const nowMs = this.#env.clock.monotonicMs()
    const { uncleanLeaderElection: allowsUncleanElection, minInsyncReplicas } =
      this.#settingsOf(topic)
    const { unverified } = entry
    // The log ends in damage, which holds committed records.
    if (partition.log.highWatermark > localLog.logEnd)
      unverified.highestKnownLogEnd = Math.max(
        unverified.highestKnownLogEnd,
        partition.log.highWatermark,
      )
    const decision = unverified.decide({
      image,
      cluster,
      localLog,
      flushedCommittedEndBeforeLoss:
        this.#env.logs.get(topic.name, image.index)?.endsBeforeLoss.flushedCommittedEnd ?? 0,
      minInsyncReplicas,
      allowsUncleanElection,
      mayReuseLeaderEpoch: this.#mayReuseLeaderEpoch(image),
      nowMs,
      firstControllerContactMs: this.#firstControllerContactMs,
      responseTimeoutMs: this.#env.settings().get('broker.session.timeout.ms'),
    })
    this.#logDecision(elected, decision)
    switch (decision.kind) {
      case 'probe':
        return
      case 'handOver':
        this.#backoffMs = Math.min(this.#backoffMs, 8 * BACKOFF_MS[0])
        return this.#handovers.propose(partition, image, decision.to.nodeId)
      case 'withdraw':
        unverified.withdraw(decision.awaitedBrokers, cluster, nowMs)
        return this.#replicaManager.withdrawFromElection(partition)
      case 'awaitOperator':
        unverified.awaitOperator(image, cluster)
        return this.#replicaManager.withdrawFromElection(partition)
      case 'lead':
        this.#allowToLead(entry, partition, image.leaderEpoch)
        return this.#replicaManager.refreshRole(entry.topicId, entry.index)
    }
  }

  #allowToLead(
    { topicId, index, unverified }: UnverifiedEntry,
    partition: Partition,
    leaderEpoch: number,
  ): void {
    const { replica, log } = partition
    // If the whole log was lost and its former end offset is unknown, it may have been empty, so no
    // loss is reported.
    const isLossCertain = unverified.highestKnownLogEnd < Infinity || log.logEnd > 0
    if (isLossCertain && log.logEnd < unverified.highestKnownLogEnd)
      this.#logDataLoss(replica.name, log.logEnd, unverified)
    this.#replicaManager.clearLossMarker(partition)
    partition.leaderEpochWithPossibleLoss = leaderEpoch
    this.forgetReplica(topicId, index)
  }

  #logDecision({ entry, topic, localLog }: ElectedReplica, decision: VerificationDecision): void {
    if (decision.kind === 'lead' || decision.kind === 'probe') return
    if (decision.kind === 'withdraw' && decision.awaitedBrokers.length === 0) return
    const name = partitionName(topic.name, entry.index)
    const reason =
      decision.kind === 'handOver'
        ? `broker ${decision.to.nodeId} has the offsets from ${decision.to.logStart} up to ${decision.to.logEnd}, and takes over as leader`
        : `${describeKnownEnd(entry.unverified, localLog.logEnd)}. ${describeWait(decision)}. ${OPERATOR_HINT}`
    const message = `This node does not lead ${name}: its log ends at offset ${localLog.logEnd}, but ${reason}`
    if (message === entry.lastMessage) return
    entry.lastMessage = message
    const fields = { partition: name, logEnd: localLog.logEnd }
    const { telemetry } = this.#env
    if (decision.kind !== 'handOver')
      return telemetry.log('error', 'partition.waiting', message, fields)
    // `partition.yielded` is the event for a leadership handover.
    telemetry.log('warn', 'partition.yielded', message, fields)
    const { logEnd } = decision.to
    const { highestKnownLogEnd } = entry.unverified
    if (logEnd < highestKnownLogEnd && highestKnownLogEnd < Infinity)
      this.#logDataLoss(name, logEnd, entry.unverified)
  }

  /** Logs `partition.shortened`, the event for records lost from the end of a partition. */
  #logDataLoss(partition: string, logEnd: number, unverified: UnverifiedReplica): void {
    const message = `${partition} has lost records: the longest available log ends at offset ${logEnd}, but ${describeKnownEnd(unverified, logEnd)}. New records will reuse the offsets from ${logEnd} onward`
    this.#env.telemetry.log('error', 'partition.shortened', message, { partition, logEnd })
  }

  #settingsOf({ name }: TopicImage): { uncleanLeaderElection: boolean; minInsyncReplicas: number } {
    const { uncleanLeaderElection, minInsyncReplicas } = topicSettings(
      this.#env.image().configs.ofTopic(name),
      this.#env.settings(),
    )
    return { uncleanLeaderElection, minInsyncReplicas: assuredMinIsr(minInsyncReplicas) }
  }

  #closeConnections(): void {
    for (const connection of this.#connections.values()) connection.close()
    this.#connections.clear()
  }
}

function describeKnownEnd({ highestKnownLogEnd }: UnverifiedReplica, logEnd: number): string {
  if (highestKnownLogEnd <= logEnd) return 'another replica has shown newer records'
  return highestKnownLogEnd === Infinity
    ? 'the partition had reached a higher offset'
    : `the partition had reached ${highestKnownLogEnd}`
}

function describeWait(decision: VerificationDecision): string {
  return decision.kind === 'withdraw'
    ? `The partition waits for broker ${decision.awaitedBrokers.join(' or ')}, which may have the missing records`
    : 'No replica has the missing records, so the partition waits until you stop the node and put its files back'
}
