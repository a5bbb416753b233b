/** A replica that may have lost records, and what it has learnt since its election. No I/O. */
import type { ClusterImage, PartitionImage } from '../../metadata/index.ts'
import type { ProbeResult } from './questions.ts'
import { betterPeerLog } from './rules.ts'
import type { PeerLog, LogSummary } from './rules.ts'

/** The longest wait for a replica that says that it is recovering its log. */
const OPENING_MS_MAX = 60_000
/** A withdrawn replica retries after this long, if a broker that did not answer is unfenced. */
const RETRY_MS = 30_000

export type Verdict =
  | { readonly kind: 'lead' }
  | { readonly kind: 'ask' }
  | { readonly kind: 'handOver'; readonly to: PeerLog }
  /**
   * Records are missing, and the `awaited` replicas may have them. If the list is empty, the
   * replica withdraws only to be elected again in a new leader epoch.
   */
  | { readonly kind: 'withdraw'; readonly awaited: readonly number[] }

export interface VettingInput {
  readonly image: PartitionImage
  readonly cluster: ClusterImage
  readonly own: LogSummary
  readonly minInsyncReplicas: number
  /** `unclean.leader.election.enable`: the topic accepts a loss of records to get a leader. */
  readonly allowsUncleanElection: boolean
  /** The replica may lead in the epoch in which it wrote what it has lost. */
  readonly mayHaveOldEpoch: boolean
  readonly nowMs: number
  /** When this node found a controller. The other brokers have been able to register since then. */
  readonly sinceMs: number
  /** How long a replica that has no evidence of a loss waits for another one. */
  readonly responseTimeoutMs: number
}

interface ReceivedResult {
  readonly answer: ProbeResult
  /** A broker that has restarted since may have another log. */
  readonly brokerEpoch: number
}

export class Suspect {
  readonly #nodeId: number
  /**
   * An offset that the partition is known to have reached. Infinity if it is only known to have had
   * more records than this log has.
   */
  knownEnd = 0
  /** Records may be missing although no checkpoint shows it, as after a power cut. */
  mayHaveSilentLoss = false
  /** The leader epoch of the running election; -1 before the first. */
  leaderEpoch = -1
  #firstEpoch = -1
  #electedMs = 0
  /** An operator or the topic's configuration has forced an unclean election, accepting a loss. */
  #isForced = false
  readonly #results = new Map<number, ReceivedResult>()
  /** While it is withdrawn: the replicas that it waits for, with their {@link activeEpoch} then. */
  #awaited: ReadonlyMap<number, number> | null = null
  #retryMs = 0

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /** True while the replica has told the controller not to elect it. */
  get isWithdrawn(): boolean {
    return this.#awaited !== null
  }

  /** The controller has elected this replica. Answers from earlier epochs are void. */
  elected({ leaderEpoch, leaderRecovering }: PartitionImage, nowMs: number): void {
    // After a crash of all eligible replicas, the election of the last leader is unclean too.
    this.#isForced = leaderRecovering && (!this.mayHaveSilentLoss || this.isWithdrawn)
    if (this.#firstEpoch < 0) this.#firstEpoch = leaderEpoch
    this.leaderEpoch = leaderEpoch
    this.#electedMs = nowMs
    this.#results.clear()
    this.#awaited = null
  }

  recordResult(nodeId: number, brokerEpoch: number, answer: ProbeResult): void {
    this.#results.set(nodeId, { answer, brokerEpoch })
    if (typeof answer !== 'string') this.knownEnd = Math.max(this.knownEnd, answer.highWatermark)
  }

  /** The other replicas that have not said what they hold. An unregistered broker never will. */
  unanswered({ replicas }: PartitionImage, cluster: ClusterImage): number[] {
    const others = replicas.filter((id) => id !== this.#nodeId && cluster.broker(id) !== undefined)
    return others.filter((id) => this.#peerLogOf(id, cluster) === null)
  }

  judge(input: VettingInput): Verdict {
    const { image, cluster, own, minInsyncReplicas, allowsUncleanElection } = input
    const better = betterPeerLog({
      own,
      peerLogs: image.replicas.flatMap((id) => this.#peerLogOf(id, cluster) ?? []),
      knownEnd: this.knownEnd,
      electedEpoch: this.#firstEpoch,
      replicaCount: image.replicas.length,
      minIsr: Math.min(minInsyncReplicas, image.replicas.length),
    })
    const unanswered = this.unanswered(image, cluster)
    if (unanswered.some((id) => input.nowMs < this.#deadlineMs(id, input))) {
      return { kind: 'ask' }
    }
    const isShort = (better ?? own).logEnd < this.knownEnd
    if (isShort && unanswered.length > 0 && !allowsUncleanElection && !this.#isForced) {
      return { kind: 'withdraw', awaited: unanswered }
    }
    // Clients, groups and the backup can tell new records from lost ones at the same offsets only
    // if the leader epoch differs.
    if (isShort && input.mayHaveOldEpoch && this.leaderEpoch === this.#firstEpoch) {
      return { kind: 'withdraw', awaited: [] }
    }
    return better === null ? { kind: 'lead' } : { kind: 'handOver', to: better }
  }

  /**
   * Records that the replica must not be elected until one of the `awaited` brokers is back.
   *
   * @param cluster null if an awaited broker that is already active counts as being back
   */
  withdraw(awaited: readonly number[], cluster: ClusterImage | null, nowMs: number): void {
    this.#awaited = new Map(awaited.map((id) => [id, cluster ? activeEpoch(cluster, id) : -1]))
    this.#retryMs = nowMs + RETRY_MS
  }

  /** True if another election may have a different result than the one from which it withdrew. */
  shouldRetryElection({ replicas }: PartitionImage, cluster: ClusterImage, nowMs: number): boolean {
    if (this.#awaited?.size === 0) return true
    return [...(this.#awaited ?? [])].some(([id, epochThen]) => {
      if (!replicas.includes(id) || cluster.broker(id) === undefined) return true
      const epoch = activeEpoch(cluster, id)
      return epoch >= 0 && (epoch !== epochThen || nowMs >= this.#retryMs)
    })
  }

  endWithdrawal(): void {
    this.#awaited = null
  }

  /** Until when this replica waits for the answer of another. */
  #deadlineMs(nodeId: number, { cluster, sinceMs, responseTimeoutMs }: VettingInput): number {
    if (cluster.isActive(nodeId)) {
      const isOpening = this.#results.get(nodeId)?.answer === 'opening'
      return this.#electedMs + (isOpening ? OPENING_MS_MAX : responseTimeoutMs)
    }
    if (this.#isForced) return -Infinity
    // A fenced broker that has registered after this one may be about to serve.
    const isNewer = (cluster.broker(nodeId)?.epoch ?? -1) > activeEpoch(cluster, this.#nodeId)
    return (isNewer ? this.#electedMs : sinceMs) + responseTimeoutMs
  }

  #peerLogOf(nodeId: number, cluster: ClusterImage): PeerLog | null {
    const heard = this.#results.get(nodeId)
    if (heard?.brokerEpoch !== activeEpoch(cluster, nodeId)) return null
    return typeof heard.answer === 'string' ? null : { ...heard.answer, nodeId }
  }
}

/** The epoch of the broker's registration; -1 while it is fenced or shutting down. */
export function activeEpoch(cluster: ClusterImage, nodeId: number): number {
  return cluster.isActive(nodeId) ? (cluster.broker(nodeId)?.epoch ?? -1) : -1
}
