/**
 * Sends ISR changes to the controller (AlterPartition; AlterPartitionManager in Apache Kafka). One
 * request is in flight at a time; proposals made meanwhile share the next one.
 */
import { AssertionError, partitionKey, retryDelayMs } from '../../base/index.ts'
import type { Clock, Telemetry, Timer } from '../../io/index.ts'
import { errorCodes, errorName } from '../../protocol/index.ts'
import type { IsrResponse, IsrProposal } from './isr.ts'
import type { Leader } from './leader.ts'
import type { AlteredPartition, AlterPartition } from '../messages.ts'

export interface IsrEnv {
  readonly nodeId: number
  readonly clock: Clock
  readonly telemetry: Telemetry
  brokerEpoch(): number
  alterPartition(request: AlterPartition): Promise<AlteredPartition>
}

interface QueuedProposal {
  readonly leader: Leader
  readonly proposal: IsrProposal
}

/** With ten replicas per partition, this is about the most that a controller accepts at once. */
const PARTITIONS_MAX = 4_000
const BACKOFF_MS_MAX = 500

export class IsrChanges {
  readonly #env: IsrEnv
  /** Unsent proposals, one per partition. A newer leader epoch's proposal replaces an older one. */
  readonly #waiting = new Map<string, QueuedProposal>()
  #retryCount = 0
  /** Accepted and refused changes, for metrics. */
  readonly counts = { expands: 0, shrinks: 0, failed: 0 }
  #isInFlight = false
  #isClosed = false
  #timer: Timer | null = null
  /** End of the backoff after a failed request. */
  #backoffUntilMs = -Infinity

  constructor(env: IsrEnv) {
    this.#env = env
  }

  propose(leader: Leader, proposal: IsrProposal): void {
    this.#waiting.set(keyOf(leader), { leader, proposal })
    if (this.#isInFlight || this.#timer !== null) return
    // The timer collects all proposals of this event loop turn, and waits for the backoff.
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
    const asked = new Map([...this.#waiting].slice(0, PARTITIONS_MAX))
    for (const key of asked.keys()) this.#waiting.delete(key)
    const isAnswered = !this.#isClosed && asked.size > 0 && (await this.#send(asked))
    this.#isInFlight = false
    if (this.#isClosed) return
    const { clock } = this.#env
    if (isAnswered) this.#retryCount = 0
    const backoffMs = isAnswered ? 0 : retryDelayMs(this.#retryCount++, BACKOFF_MS_MAX)
    this.#backoffUntilMs = clock.monotonicMs() + backoffMs
    if (this.#waiting.size > 0) this.#timer = clock.after(backoffMs, () => void this.#sendQueued())
  }

  /** Returns false if the caller should back off: the request or one of its proposals failed. */
  async #send(asked: ReadonlyMap<string, QueuedProposal>): Promise<boolean> {
    let response: AlteredPartition
    try {
      response = await this.#env.alterPartition(this.#request(asked))
    } catch (error) {
      if (error instanceof AssertionError) throw error
      this.#requeueAll(asked, error instanceof Error ? error.message : String(error))
      return false
    }
    if (response.errorCode !== 0) {
      this.#requeueAll(asked, errorName(response.errorCode))
      return false
    }
    const unanswered = new Map(asked)
    let isDone = true
    for (const { topicId, partitions } of response.topics) {
      for (const partition of partitions) {
        const key = partitionKey(topicId, partition.partitionIndex)
        const one = unanswered.get(key)
        if (one === undefined) continue
        unanswered.delete(key)
        const answer: IsrResponse =
          partition.errorCode === 0 ? { ...partition, errorCode: 0 } : partition
        isDone = this.#answered(one, answer) && isDone
      }
    }
    this.#requeueAll(unanswered, 'the answer does not name them')
    return isDone && unanswered.size === 0
  }

  #request(asked: ReadonlyMap<string, QueuedProposal>): AlterPartition {
    type Topic = AlterPartition['topics'][number]
    const topics = new Map<string, Topic>()
    const brokerEpoch = this.#env.brokerEpoch()
    for (const { leader, proposal } of asked.values()) {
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
  #answered({ leader, proposal }: QueuedProposal, answer: IsrResponse): boolean {
    const { name } = leader.replica
    const verdict = leader.answered(proposal, answer)
    const fields = { partition: name, epoch: proposal.leaderEpoch, isr: proposal.isr.join(',') }
    const isHandedOver =
      proposal.kind === 'handover' && answer.errorCode === errorCodes.NEW_LEADER_ELECTED
    if (verdict === 'committed' || isHandedOver) {
      this.counts[proposal.kind === 'expand' ? 'expands' : 'shrinks'] += 1
      const why = isHandedOver ? ': this node cannot write its log, or cannot reach them' : ''
      const message = `In-sync replicas of ${name} are now ${proposal.isr.join(', ')}${why}`
      this.#env.telemetry.log('info', `isr.${proposal.kind}`, message, fields)
      return true
    }
    if (verdict === 'ignored') return true
    this.counts.failed += 1
    const message = `Cannot change the in-sync replicas of ${name} to ${proposal.isr.join(', ')}: ${errorName(answer.errorCode)}`
    this.#env.telemetry.log('debug', 'isr.refused', message, fields)
    if (verdict === 'retry') this.#requeue({ leader, proposal })
    return verdict === 'waits'
  }

  #requeueAll(asked: ReadonlyMap<string, QueuedProposal>, why: string): void {
    if (asked.size === 0) return
    for (const one of asked.values()) this.#requeue(one)
    const message = `Cannot change in-sync replicas of ${asked.size} partitions: ${why}`
    this.#env.telemetry.log('debug', 'isr.failed', message, { partitions: asked.size })
  }

  /** Queues the proposal again, unless the leader has dropped or replaced it. */
  #requeue(one: QueuedProposal): void {
    const { leader, proposal } = one
    const key = keyOf(leader)
    if (leader.state.isr.pending === proposal && !this.#waiting.has(key)) {
      this.#waiting.set(key, one)
    }
  }
}

function keyOf({ replica }: Leader): string {
  return partitionKey(replica.topicId, replica.index)
}
