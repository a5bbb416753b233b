/**
 * A member of the new protocol (KIP-848), after the rules of Java's client: it sends all fields when
 * it joins and after any error, names its partitions when it has reconciled, and otherwise sends
 * bare heartbeats.
 */
import { randomUuid } from '../../../src/base/index.ts'
import * as kafka from '../../../src/protocol/index.ts'
import type { Decoded } from '../../../src/wire/index.ts'
import { Violation } from '../../violation.ts'
import { byTopic, CONSUMER_GROUP, ORDERS, partitionOf } from '../scene.ts'
import { isSame, isWithin } from '../sets.ts'
import { Member, TOPIC_LISTS } from './member.ts'
import { LEASE_SHARE } from './owners.ts'

const { errorCodes } = kafka
const API = [kafka.ConsumerGroupHeartbeatRequest, kafka.ConsumerGroupHeartbeatResponse] as const
type Answer = Decoded<typeof kafka.ConsumerGroupHeartbeatResponse>

const LEAVE = -1
const LEAVE_FOR_A_WHILE = -2
const [FIRST, SECOND, THIRD] = ORDERS
/** Each with the topics whose whole names it matches. */
const REGEXES = [
  ['orders', [FIRST]],
  ['orders-\\d', [SECOND, THIRD]],
  ['ord.*', [FIRST, SECOND, THIRD]],
] as const

export class HeartbeatMember extends Member {
  readonly isClassic = false
  readonly #assignor = this.caller.prng.pick([null, null, 'uniform', 'range'])
  readonly #everRead = new Set<string>()
  /** A predecessor of the new protocol may have the instance id. */
  #mayBeKeptOut = this.seat.mayBeTaken
  #names: readonly string[] = []
  #regex = ''
  /** The coordinator's last word, and when the member asked for it. */
  #assigned: ReadonlySet<string> = new Set()
  #assignedAskedMs = 0
  /** When the member will have adopted `#assigned`. Null: it has. */
  #reconciledMs: number | null = null
  /** The coordinator may be waiting for it to give partitions up. */
  #isRevoking = false
  /** No rebalance timer of the coordinator has started before this time. */
  #unhurriedMs = 0
  #sends = { all: true, subscription: false, owned: false }
  #lastEpoch = 0

  protected subscribe(): void {
    const { prng } = this.caller
    const [regex, matched] = prng.chance(this.plan.regexChance) ? prng.pick(REGEXES) : ['', []]
    this.#regex = regex
    this.#names = regex !== '' && prng.chance(0.7) ? [] : prng.pick(TOPIC_LISTS)
    this.topics = [...new Set([...this.#names, ...matched])]
    for (const topic of this.topics) this.#everRead.add(topic)
    this.#sends.subscription = true
    if (regex !== '') this.caller.scene.count('regexes')
  }

  protected async step(): Promise<number> {
    const { caller } = this
    this.memberId ||= randomUuid((size) => caller.prng.bytes(size))
    this.seat.mayBeTaken = true
    this.#reconcile()
    const askedMs = caller.nowMs
    const { all: followsError } = this.#sends
    const request = this.#request()
    const answer = await this.ask(API, request)
    this.#sends = { all: answer?.errorCode !== 0, subscription: false, owned: false }
    if (answer === null) return 0
    if (answer.errorCode !== 0) return this.#failed(answer.errorCode, followsError)
    await this.#accept(answer, askedMs, request.topicPartitions !== null)
    const untilReconciledMs = (this.#reconciledMs ?? Infinity) - caller.nowMs
    return Math.max(0, Math.min(answer.heartbeatIntervalMs, untilReconciledMs))
  }

  protected async leave(): Promise<void> {
    const { caller, instanceId, memberId, epoch } = this
    const memberEpoch = instanceId !== null && caller.prng.chance(0.8) ? LEAVE_FOR_A_WHILE : LEAVE
    const self = { groupId: CONSUMER_GROUP, memberId, instanceId }
    const answer = await this.ask(API, { ...self, memberEpoch })
    if (answer?.errorCode !== 0 || epoch === 0) return
    this.seat.mayBeTaken = false
    caller.scene.count('leaves')
    if (memberEpoch !== LEAVE) return
    // Clients have sent a heartbeat that was already on its way. It must not bring the member back.
    const late = await this.ask(API, { ...self, memberEpoch: epoch })
    if (late?.errorCode !== 0) return
    throw new Violation('left for good', `${this.name} has left, and its late heartbeat is taken`)
  }

  #request() {
    const { all, subscription, owned } = this.#sends
    const topicPartitions = byTopic(this.owned).map(({ topic, partitions }) => ({
      topicId: this.caller.scene.idOf(topic),
      partitions,
    }))
    return {
      groupId: CONSUMER_GROUP,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: this.instanceId,
      rebalanceTimeoutMs: all ? this.plan.rebalanceMs : -1,
      serverAssignor: all ? this.#assignor : null,
      subscribedTopicNames: all || subscription ? [...this.#names] : null,
      subscribedTopicRegex: all || subscription ? this.#regex : null,
      topicPartitions: all || owned ? topicPartitions : null,
    }
  }

  async #accept(answer: Answer, askedMs: number, hasNamedOwned: boolean): Promise<void> {
    const { caller, plan } = this
    const isJoin = this.epoch === 0
    if (isJoin && answer.memberEpoch <= this.#lastEpoch) this.seat.owners.forget(this)
    if (!isJoin && answer.memberEpoch < this.epoch) {
      throw new Violation('epochs', `${this.name} goes from ${this.epoch} to ${answer.memberEpoch}`)
    }
    if (!isJoin && answer.memberEpoch > this.epoch) caller.scene.count('new epochs')
    this.epoch = this.#lastEpoch = answer.memberEpoch
    this.#mayBeKeptOut = false
    const before = this.#assigned
    if (answer.assignment !== null) {
      this.#adopt(await caller.keysOf(answer.assignment.topicPartitions), askedMs)
    }
    if (hasNamedOwned) this.#isRevoking = !isWithin(this.owned, this.#assigned)
    else this.#isRevoking ||= !isWithin(before, this.#assigned)
    if (!this.#isRevoking) this.#unhurriedMs = askedMs
    this.leaseEndMs = Math.min(
      askedMs + plan.sessionMs * LEASE_SHARE,
      this.#unhurriedMs + plan.rebalanceMs * LEASE_SHARE,
    )
    this.seat.owners.confirm(this)
    if (this.#reconciledMs === null) this.restedMs = askedMs
  }

  #adopt(assigned: ReadonlySet<string>, askedMs: number): void {
    this.note(`at epoch ${this.epoch} is assigned [${[...assigned].join(' ')}]`)
    const stray = [...assigned].find((key) => !this.#everRead.has(partitionOf(key).topic))
    if (stray !== undefined) {
      throw new Violation('subscription', `${this.name} is assigned ${stray}, which it never read`)
    }
    const isNews = !isSame(assigned, this.#assigned)
    this.#assigned = assigned
    this.#assignedAskedMs = askedMs
    if (!isNews) return
    const mustRevoke = !isWithin(this.owned, assigned)
    if (mustRevoke) this.caller.scene.count('revocations')
    this.#reconciledMs ??= this.caller.nowMs + (mustRevoke ? this.revocationMs() : 0)
  }

  #reconcile(): void {
    // Half a millisecond, because timers round.
    if (this.#reconciledMs === null || this.#reconciledMs > this.caller.nowMs + 0.5) return
    this.#reconciledMs = null
    this.#sends.owned = true
    this.giveUpAllBut(this.#assigned)
    this.note(`owns [${[...this.#assigned].join(' ')}]`)
    this.take(this.#assigned, this.#assignedAskedMs)
  }

  /** Returns the time until the next heartbeat. */
  #failed(errorCode: number, followsError: boolean): number {
    if (this.epoch === 0) {
      // Java's client gives up here, and its application starts it again.
      if (errorCode === errorCodes.UNRELEASED_INSTANCE_ID && this.#mayBeKeptOut) return 500
      this.refused('The first heartbeat', errorCode)
    }
    switch (errorCode) {
      case errorCodes.FENCED_MEMBER_EPOCH:
        // With answers lost, the member may be more than one epoch behind.
        this.fenced(errorCode, followsError || !this.isSure)
        break
      case errorCodes.UNKNOWN_MEMBER_ID:
      case errorCodes.GROUP_ID_NOT_FOUND:
        this.fenced(errorCode)
        // franz-go takes a new id, and Java's client keeps its own.
        if (this.caller.prng.chance(0.5)) this.memberId = ''
        break
      default:
        this.refused('A heartbeat', errorCode)
    }
    this.#assigned = new Set()
    this.#reconciledMs = null
    return 0
  }
}
