/**
 * Sends ISR changes to the controller (AlterPartition; AlterPartitionManager in Apache Kafka). One
 * request is in flight at a time; proposals made meanwhile share the next one.
 */
import { AssertionError, partitionKey, retryDelayMs } from '#foundation/base'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { errorCodes, errorName } from '#kafka/protocol'
import type { AlterPartitionResponseData, AlterPartitionRequestData } from '../messages.ts'
import type { IsrResponse, IsrProposal } from './isr.ts'
import type { Leader } from './leader.ts'

export interface AlterPartitionEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  brokerEpoch(): number
  alterPartition(request: AlterPartitionRequestData): Promise<AlterPartitionResponseData>
}

interface QueuedProposal {
  readonly leader: Leader
  readonly proposal: IsrProposal
}

/**
 * With ten replicas per partition, this is about the most partitions that a controller accepts in
 * one AlterPartition request.
 */
const PARTITIONS_PER_REQUEST_MAX = 4_000
const BACKOFF_MS_MAX = 500

export class AlterPartitionManager {
  readonly #env: AlterPartitionEnv
  /** Unsent proposals, one per partition. A newer leader epoch's proposal replaces an older one. */
  readonly #unsent = new Map<string, QueuedProposal>()
  #retryCount = 0
  /** Counts of accepted and rejected ISR changes, for metrics. */
  readonly counts = { expands: 0, shrinks: 0, failed: 0 }
  #isInFlight = false
  #isClosed = false
  #timer: Timer | null = null
  /** End of the backoff after a failed request. */
  #backoffUntilMs = -Infinity

  constructor(env: AlterPartitionEnv) {
    this.#env = env
  }

  propose(leader: Leader, proposal: IsrProposal): void {
    this.#unsent.set(keyOf(leader), { leader, proposal })
    if (this.#isInFlight || this.#timer !== null) return
    // The timer batches all proposals of this event loop iteration, and waits out any backoff.
    const { clock } = this.#env
    this.#timer = clock.after(Math.max(0, this.#backoffUntilMs - clock.monotonicMs()), () => {
      void this.#sendQueued()
    })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #sendQueued(): Promise<void> {
    this.#timer = null
    this.#isInFlight = true
    const proposals = new Map([...this.#unsent].slice(0, PARTITIONS_PER_REQUEST_MAX))
    for (const key of proposals.keys()) this.#unsent.delete(key)
    const isSuccess = !this.#isClosed && proposals.size > 0 && (await this.#send(proposals))
    this.#isInFlight = false
    if (this.#isClosed) return
    const { clock } = this.#env
    if (isSuccess) this.#retryCount = 0
    const backoffMs = isSuccess ? 0 : retryDelayMs(this.#retryCount++, BACKOFF_MS_MAX)
    this.#backoffUntilMs = clock.monotonicMs() + backoffMs
    if (this.#unsent.size > 0) this.#timer = clock.after(backoffMs, () => void this.#sendQueued())
  }

  /** Returns false if the caller should back off: the request or one of its proposals failed. */
  async #send(proposals: ReadonlyMap<string, QueuedProposal>): Promise<boolean> {
    let response: AlterPartitionResponseData
    try {
      response = await this.#env.alterPartition(this.#buildRequest(proposals))
    } catch (error) {
      if (error instanceof AssertionError) throw error
      this.#requeueAll(proposals, error instanceof Error ? error.message : String(error))
      return false
    }
    if (response.errorCode !== 0) {
      this.#requeueAll(proposals, errorName(response.errorCode))
      return false
    }
    const unanswered = new Map(proposals)
    let canSkipBackoff = true
    for (const { topicId, partitions } of response.topics) {
      for (const partition of partitions) {
        const key = partitionKey(topicId, partition.partitionIndex)
        const queued = unanswered.get(key)
        if (queued === undefined) continue
        unanswered.delete(key)
        const result: IsrResponse =
          partition.errorCode === 0 ? { ...partition, errorCode: 0 } : partition
        canSkipBackoff = this.#handlePartitionResponse(queued, result) && canSkipBackoff
      }
    }
    this.#requeueAll(unanswered, 'they are missing from the response')
    return canSkipBackoff && unanswered.size === 0
  }

  #buildRequest(proposals: ReadonlyMap<string, QueuedProposal>): AlterPartitionRequestData {
    type Topic = AlterPartitionRequestData['topics'][number]
    const topics = new Map<string, Topic>()
    const brokerEpoch = this.#env.brokerEpoch()
    for (const { leader, proposal } of proposals.values()) {
      const { topicId, index } = leader.replica
      const topic = topics.get(topicId) ?? { topicId, partitions: [] }
      topics.set(topicId, topic)
      topic.partitions.push({
        partitionIndex: index,
        leaderEpoch: proposal.leaderEpoch,
        newIsr: [...proposal.isr],
        newIsrWithEpochs: proposal.isr.map((brokerId, position) => ({
          brokerId,
          brokerEpoch:
            brokerId === this.#env.nodeId ? brokerEpoch : (proposal.brokerEpochs[position] ?? -1),
        })),
        leaderRecoveryState: 0,
        partitionEpoch: proposal.partitionEpoch,
      })
    }
    return { brokerId: this.#env.nodeId, brokerEpoch, topics: [...topics.values()] }
  }

  /** Returns false if the proposal was reverted or must be sent again. */
  #handlePartitionResponse({ leader, proposal }: QueuedProposal, result: IsrResponse): boolean {
    const { name } = leader.replica
    const outcome = leader.handleIsrResponse(proposal, result)
    const fields = { partition: name, epoch: proposal.leaderEpoch, isr: proposal.isr.join(',') }
    // A handover (leadership transfer) proposes an ISR without the leader. The controller reports
    // its success as NEW_LEADER_ELECTED.
    const isHandedOver =
      proposal.kind === 'handover' && result.errorCode === errorCodes.NEW_LEADER_ELECTED
    if (outcome === 'committed' || isHandedOver) {
      this.counts[proposal.kind === 'expand' ? 'expands' : 'shrinks'] += 1
      const reason = isHandedOver
        ? ': this node cannot write its log, or cannot reach these replicas'
        : ''
      const message = `In-sync replicas of ${name} are now ${proposal.isr.join(', ')}${reason}`
      this.#env.telemetry.log('info', `isr.${proposal.kind}`, message, fields)
      return true
    }
    if (outcome === 'ignored') return true
    this.counts.failed += 1
    const message = `Cannot change the in-sync replicas of ${name} to ${proposal.isr.join(', ')}: ${errorName(result.errorCode)}`
    this.#env.telemetry.log('debug', 'isr.refused', message, fields)
    if (outcome === 'retry') this.#requeue({ leader, proposal })
    return outcome === 'awaitMetadata'
  }

  #requeueAll(proposals: ReadonlyMap<string, QueuedProposal>, reason: string): void {
    if (proposals.size === 0) return
    for (const queued of proposals.values()) this.#requeue(queued)
    const message = `Cannot change in-sync replicas of ${proposals.size} partitions: ${reason}`
    this.#env.telemetry.log('debug', 'isr.failed', message, { partitions: proposals.size })
  }

  /** Queues the proposal again, unless the leader has dropped or replaced it. */
  #requeue(queued: QueuedProposal): void {
    const { leader, proposal } = queued
    const key = keyOf(leader)
    if (leader.state.isr.pending === proposal && !this.#unsent.has(key)) {
      this.#unsent.set(key, queued)
    }
  }
}

function keyOf({ replica }: Leader): string {
  return partitionKey(replica.topicId, replica.index)
}
