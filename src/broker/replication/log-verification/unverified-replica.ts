/**
 * The state of one unverified replica: a replica that may have lost records. When it is elected
 * leader, it first compares its log with those of the other replicas, much like the unclean
 * recovery of KIP-966. This class remembers what the peers have responded, and how long to wait for
 * each. From that, the recovery table decides whether to lead, to hand the leadership over to a
 * better log, or to withdraw from elections (tell the controller not to elect the replica). No I/O.
 */
import { present } from '#foundation/base'
import { replicationFactorOf } from '#kafka/metadata'
import type { ClusterImage, PartitionImage } from '#kafka/metadata'
import { recoveryTable } from '#storage/log'
import { betterPeerLog } from './log-comparison.ts'
import type { PeerLog, LogSummary } from './log-comparison.ts'
import type { ProbeResult } from './probes.ts'

/** The longest wait for a peer that responds that it is still recovering its log. */
const LOG_RECOVERY_WAIT_MS_MAX = 60_000
/**
 * A withdrawn replica asks to be elected again after this time, if a broker that did not respond to
 * its probes is unfenced.
 */
const ELECTION_RETRY_MS = 30_000

/** What the replica does next, after it was elected leader. */
export type VerificationDecision =
  | { readonly kind: 'lead' }
  | { readonly kind: 'probe' }
  | { readonly kind: 'handOver'; readonly to: PeerLog }
  /**
   * Records are missing, and the `awaitedBrokers` may have them. If the list is empty, the
   * replica withdraws only to be elected again in a new leader epoch.
   */
  | { readonly kind: 'withdraw'; readonly awaitedBrokers: readonly number[] }
  /** No replica has records that were flushed and committed. Somebody must accept their loss. */
  | { readonly kind: 'awaitOperator' }

export interface VerificationInput {
  readonly image: PartitionImage
  readonly cluster: ClusterImage
  readonly localLog: LogSummary
  /** The end of the flushed and committed records that the local log has lost; 0 if it has none. */
  readonly flushedCommittedEndBeforeLoss: number
  readonly minInsyncReplicas: number
  /** `unclean.leader.election.enable`: the topic accepts a loss of records to get a leader. */
  readonly allowsUncleanElection: boolean
  /** True if the current leader epoch may be the one in which the lost records were written. */
  readonly mayReuseLeaderEpoch: boolean
  readonly nowMs: number
  /**
   * When this node first reached a controller after its start. The other brokers have been able to
   * register since then, so the wait for a fenced peer is measured from this time.
   */
  readonly firstControllerContactMs: number
  /** How long to wait for a peer's response before deciding without it. */
  readonly responseTimeoutMs: number
}

interface RecordedProbeResult {
  readonly result: ProbeResult
  /** The peer's broker epoch at the time of the probe. After a restart its log may differ. */
  readonly brokerEpoch: number
  /** The end of the local log with which the probe has compared the peer's. */
  readonly localLogEnd: number
}

export class UnverifiedReplica {
  readonly #nodeId: number
  /**
   * The highest end offset that the partition is known to have reached. Infinity if the end offset
   * before the loss is unknown, so that every log counts as incomplete.
   */
  highestKnownLogEnd = 0
  /** True if records may be missing although no checkpoint shows it, as after a power failure. */
  mayHaveSilentLoss = false
  /** The leader epoch of the current election; -1 before the first. */
  leaderEpoch = -1
  #firstElectedEpoch = -1
  #probingSinceMs = 0
  /**
   * True if an operator or the topic's configuration has forced an unclean election, and so
   * accepted data loss.
   */
  #isForcedElection = false
  readonly #probeResults = new Map<number, RecordedProbeResult>()
  /** Each peer's log that was once the best. It outlives the probe results. */
  readonly #betterLogs = new Map<number, LogSummary>()
  /**
   * While this replica is withdrawn: the brokers that it waits for, each with its
   * {@link activeBrokerEpoch} at the time of the withdrawal.
   */
  #awaitedBrokers: ReadonlyMap<number, number> | null = null
  #electionRetryMs = 0

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /** True while the replica has told the controller not to elect it. */
  get isWithdrawn(): boolean {
    return this.#awaitedBrokers !== null
  }

  /** Call this when the controller has elected this replica. Discards earlier probe results. */
  onElected({ leaderEpoch, leaderRecovering }: PartitionImage, nowMs: number): void {
    // After a crash of all eligible replicas, the controller also marks the election of the last
    // known leader as unclean. That election is automatic, and does not mean that an operator has
    // accepted data loss.
    this.#isForcedElection = leaderRecovering && (!this.mayHaveSilentLoss || this.isWithdrawn)
    if (this.#firstElectedEpoch < 0) this.#firstElectedEpoch = leaderEpoch
    this.leaderEpoch = leaderEpoch
    this.#probingSinceMs = nowMs
    this.#probeResults.clear()
    this.#awaitedBrokers = null
  }

  recordProbeResult(nodeId: number, recorded: RecordedProbeResult): void {
    const { result } = recorded
    this.#probeResults.set(nodeId, recorded)
    if (typeof result !== 'string')
      this.highestKnownLogEnd = Math.max(this.highestKnownLogEnd, result.highWatermark)
  }

  /**
   * The other replicas whose logs are not known yet. Excludes unregistered brokers, which will
   * never respond.
   */
  peersWithoutResult({ replicas }: PartitionImage, cluster: ClusterImage): number[] {
    const others = replicas.filter((id) => id !== this.#nodeId && cluster.broker(id) !== undefined)
    return others.filter((id) => this.#peerLogOf(id, cluster) === null)
  }

  decide(input: VerificationInput): VerificationDecision {
    const { image, cluster, localLog, minInsyncReplicas, allowsUncleanElection } = input
    // A repair, or new damage, has moved the local end. By the old common prefix, a peer that has the
    // repaired records would seem to lack them. So ask all peers again, and give them their time again.
    if (this.#probeResults.values().some(({ localLogEnd }) => localLogEnd !== localLog.logEnd)) {
      this.#probeResults.clear()
      this.#probingSinceMs = input.nowMs
    }
    const bestPeerLog = betterPeerLog({
      localLog,
      peerLogs: image.replicas.flatMap((id) => this.#peerLogOf(id, cluster) ?? []),
      highestKnownLogEnd: this.highestKnownLogEnd,
      firstElectedEpoch: this.#firstElectedEpoch,
      replicaCount: image.replicas.length,
      minIsr: Math.min(minInsyncReplicas, replicationFactorOf(image)),
    })
    if (bestPeerLog !== null) this.#betterLogs.set(bestPeerLog.nodeId, bestPeerLog)
    const unresponsivePeers = this.peersWithoutResult(image, cluster)
    const isResponsePending = unresponsivePeers.some(
      (id) => input.nowMs < this.#probeDeadlineMs(id, input),
    )
    // A peer that has shown a better log, and stays silent now, may have acknowledged records.
    const silentLogs = isResponsePending
      ? []
      : unresponsivePeers.flatMap((id) => this.#betterLogs.get(id) ?? [])
    for (const log of silentLogs)
      this.highestKnownLogEnd = Math.max(this.highestKnownLogEnd, log.logEnd)
    const { logEnd, lastEpoch } = bestPeerLog ?? localLog
    const outcome = recoveryTable.peersProbed.decide({
      isResponsePending,
      isLossAccepted: allowsUncleanElection || this.#isForcedElection,
      lacksDurableRecords: logEnd < input.flushedCommittedEndBeforeLoss,
      lacksRecords:
        logEnd < this.highestKnownLogEnd || silentLogs.some((log) => log.lastEpoch > lastEpoch),
      hasSilentPeer: unresponsivePeers.length > 0,
      mayReuseEpoch: input.mayReuseLeaderEpoch && this.leaderEpoch === this.#firstElectedEpoch,
      hasBetterPeer: bestPeerLog !== null,
    })
    switch (outcome) {
      case 'probeAgain':
        return { kind: 'probe' }
      case 'awaitPeers':
        return { kind: 'withdraw', awaitedBrokers: unresponsivePeers }
      // The next election bumps the leader epoch. Clients, consumer groups and the backup can tell
      // new records from lost ones at the same offsets only if the leader epoch differs.
      case 'renewEpoch':
        return { kind: 'withdraw', awaitedBrokers: [] }
      case 'handOver':
        return { kind: 'handOver', to: present(bestPeerLog, 'a handover has a successor') }
      case 'awaitOperator':
      case 'lead':
        return { kind: outcome }
    }
  }

  /**
   * Records that the replica must not be elected until one of the `awaitedBrokers` is active
   * (registered and unfenced) again.
   *
   * @param cluster the current brokers. With null, an awaited broker that is already active ends
   *   the wait too.
   */
  withdraw(awaited: readonly number[], cluster: ClusterImage | null, nowMs: number): void {
    this.#awaitedBrokers = new Map(
      awaited.map((id) => [id, cluster ? activeBrokerEpoch(cluster, id) : -1]),
    )
    this.#electionRetryMs = awaited.length === 0 ? nowMs : nowMs + ELECTION_RETRY_MS
  }

  /**
   * Like {@link withdraw}, until an unclean election, or until another replica restarts: its files
   * may be back then.
   */
  awaitOperator({ replicas }: PartitionImage, cluster: ClusterImage): void {
    const peers = replicas.filter((id) => id !== this.#nodeId && cluster.broker(id) !== undefined)
    this.withdraw(peers, cluster, Infinity)
  }

  /**
   * True if this withdrawn replica should ask to be elected again, because its decision may differ
   * this time: for example, an awaited broker is active again or has been removed.
   */
  shouldRetryElection({ replicas }: PartitionImage, cluster: ClusterImage, nowMs: number): boolean {
    if (this.#awaitedBrokers?.size === 0) return nowMs >= this.#electionRetryMs
    return [...(this.#awaitedBrokers ?? [])].some(([id, epochAtWithdrawal]) => {
      if (!replicas.includes(id) || cluster.broker(id) === undefined) return true
      const epoch = activeBrokerEpoch(cluster, id)
      return epoch >= 0 && (epoch !== epochAtWithdrawal || nowMs >= this.#electionRetryMs)
    })
  }

  endWithdrawal(): void {
    this.#awaitedBrokers = null
  }

  /** The time until which this replica waits for the peer's probe response. */
  #probeDeadlineMs(
    nodeId: number,
    { cluster, firstControllerContactMs, responseTimeoutMs }: VerificationInput,
  ): number {
    if (cluster.isActive(nodeId)) {
      const isPeerRecoveringLog = this.#probeResults.get(nodeId)?.result === 'opening'
      return (
        this.#probingSinceMs + (isPeerRecoveringLog ? LOG_RECOVERY_WAIT_MS_MAX : responseTimeoutMs)
      )
    }
    if (this.#isForcedElection) return -Infinity
    // A fenced broker that registered after this one may still be starting up, and be unfenced
    // soon.
    const hasRegisteredLater =
      (cluster.broker(nodeId)?.epoch ?? -1) > activeBrokerEpoch(cluster, this.#nodeId)
    return (
      (hasRegisteredLater ? this.#probingSinceMs : firstControllerContactMs) + responseTimeoutMs
    )
  }

  #peerLogOf(nodeId: number, cluster: ClusterImage): PeerLog | null {
    const received = this.#probeResults.get(nodeId)
    if (received?.brokerEpoch !== activeBrokerEpoch(cluster, nodeId)) return null
    return typeof received.result === 'string' ? null : { ...received.result, nodeId }
  }
}

/** The epoch of the broker's registration; -1 while it is fenced or shutting down. */
export function activeBrokerEpoch(cluster: ClusterImage, nodeId: number): number {
  return cluster.isActive(nodeId) ? (cluster.broker(nodeId)?.epoch ?? -1) : -1
}
