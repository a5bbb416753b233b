/** A consumer of the new protocol (KIP-848). It sends all fields when it joins and after any error. */
import type { Decoded } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { Violation } from '../../violation.ts'
import { byTopic, CONSUMER_GROUP, ORDERS, partitionOf } from '../scene.ts'
import { TOPIC_LISTS } from './member.ts'
import { ReconcilingMember } from './reconciling-member.ts'

const API = [kafka.ConsumerGroupHeartbeatRequest, kafka.ConsumerGroupHeartbeatResponse] as const
type Answer = Decoded<typeof kafka.ConsumerGroupHeartbeatResponse>

const [FIRST, SECOND, THIRD] = ORDERS
/** Each with the topics whose whole names it matches. */
const REGEXES = [
  ['orders', [FIRST]],
  ['orders-\\d', [SECOND, THIRD]],
  ['ord.*', [FIRST, SECOND, THIRD]],
] as const

export class HeartbeatMember extends ReconcilingMember<Answer> {
  readonly #assignor = this.caller.prng.pick([null, null, 'uniform', 'range'])
  readonly #everRead = new Set<string>()
  #names: readonly string[] = []
  #regex = ''

  get held(): string[] {
    return this.owned
  }

  protected subscribe(): void {
    const { prng } = this.caller
    const [regex, matched] = prng.chance(this.plan.regexChance) ? prng.pick(REGEXES) : ['', []]
    this.#regex = regex
    this.#names = regex !== '' && prng.chance(0.7) ? [] : prng.pick(TOPIC_LISTS)
    this.topics = [...new Set([...this.#names, ...matched])]
    for (const topic of this.topics) this.#everRead.add(topic)
    this.sends.subscription = true
    if (regex !== '') this.caller.scene.count('regexes')
  }

  protected heartbeat(): Promise<Answer | null> {
    const { all, subscription, owned } = this.sends
    const topicPartitions = byTopic(this.owned).map(({ topic, partitions }) => ({
      topicId: this.caller.scene.idOf(topic),
      partitions,
    }))
    return this.ask(API, {
      groupId: CONSUMER_GROUP,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: this.instanceId,
      rebalanceTimeoutMs: all ? this.plan.rebalanceMs : -1,
      serverAssignor: all ? this.#assignor : null,
      subscribedTopicNames: all || subscription ? [...this.#names] : null,
      subscribedTopicRegex: all || subscription ? this.#regex : null,
      topicPartitions: all || owned ? topicPartitions : null,
    })
  }

  protected bareHeartbeat(memberEpoch: number): Promise<Answer | null> {
    const { memberId, instanceId } = this
    return this.ask(API, { groupId: CONSUMER_GROUP, memberId, instanceId, memberEpoch })
  }

  protected assignmentIn({ assignment }: Answer): Promise<ReadonlySet<string>> | null {
    return assignment === null ? null : this.caller.keysOf(assignment.topicPartitions)
  }

  protected checkAssigned(assigned: ReadonlySet<string>): void {
    const stray = [...assigned].find((key) => !this.#everRead.has(partitionOf(key).topic))
    if (stray !== undefined) {
      throw new Violation('subscription', `${this.name} is assigned ${stray}, which it never read`)
    }
  }

  protected hold(assigned: ReadonlySet<string>, askedMs: number): void {
    this.giveUpAllBut(assigned)
    this.take(assigned, askedMs)
  }
}
