/**
 * A member of the classic protocol, eager or cooperative (KIP-429). It does not know whether its
 * group is a classic one, or a consumer group that serves it the same requests.
 */
import type { Decoded } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { byTopic, CONSUMER_GROUP, keyOf, ORDERS, REQUEST_MS } from '../scene.ts'
import type { Scene } from '../scene.ts'
import { isWithin } from '../sets.ts'
import { SimulatedMember, TOPIC_LISTS } from './member.ts'
import { LEASE_SHARE } from './owners.ts'

const { errorCodes, ConsumerProtocolAssignment, ConsumerProtocolSubscription } = kafka
type Joined = Decoded<typeof kafka.JoinGroupResponse>

const PROTOCOL = { protocolType: 'consumer', protocolName: 'spread' }
const PROTOCOL_VERSION = 3
const HEARTBEAT_MS = 500

export class ClassicMember extends SimulatedMember {
  readonly isClassic = true
  #mustJoin = true
  /** The partition counts that it knew when it last joined. */
  #joinedWith = ''
  /** Whether its group was a classic one when it last joined. */
  #wasLed: boolean | null = null
  /** The member id under which it last got an assignment. */
  #syncedId = ''

  protected subscribe(): void {
    const { seat, caller } = this
    this.topics = this.instanceId === null ? caller.prng.pick(TOPIC_LISTS) : seat.classicTopics
    this.#mustJoin = true
  }

  protected async step(): Promise<number> {
    // As librdkafka does, it joins again when topics change.
    this.#mustJoin ||= this.#joinedWith !== partitionCounts(this.caller.scene)
    if (this.#mustJoin) await this.#rebalance()
    else await this.#heartbeat()
    return this.#mustJoin ? 10 : HEARTBEAT_MS
  }

  protected async leave(): Promise<void> {
    // Static members of the classic protocol go without a word.
    if (this.instanceId !== null || this.memberId === '') return
    const request = { groupId: CONSUMER_GROUP, members: [{ memberId: this.memberId }] }
    await this.ask([kafka.LeaveGroupRequest, kafka.LeaveGroupResponse], request)
  }

  get #self() {
    return { groupId: CONSUMER_GROUP, memberId: this.memberId, groupInstanceId: this.instanceId }
  }

  async #heartbeat(): Promise<void> {
    const { nowMs: askedMs, scene } = this.caller
    const shard = scene.loadedShardOf(CONSUMER_GROUP)
    const request = { ...this.#self, generationId: this.epoch }
    const answer = await this.ask([kafka.HeartbeatRequest, kafka.HeartbeatResponse], request)
    if (answer === null) return
    if (answer.errorCode !== 0) return this.#failed('Heartbeat', answer.errorCode)
    // As in Apache Kafka, a loading coordinator accepts any heartbeat, even that of a member which
    // was removed before. So that answer extends a lease, but begins none.
    const wasLoaded = shard !== null && shard === scene.loadedShardOf(CONSUMER_GROUP)
    if (!wasLoaded && !this.isSure) return
    this.#renew(askedMs)
    this.seat.owners.confirm(this)
    this.restedMs = askedMs
  }

  async #rebalance(): Promise<void> {
    const { caller, plan } = this
    if (!plan.isCooperative) await this.#revokeAllBut(new Set())
    const askedMs = caller.nowMs
    // The join may forget these, but the leader holds them back until the member has joined without them.
    const claimed = this.owned
    const joined = await this.#join()
    if (joined === null) return
    const syncedMs = caller.nowMs
    const assigned = await this.#sync(joined)
    if (assigned === null) return
    this.#syncedId = this.memberId
    this.note(`in generation ${this.epoch} is assigned [${[...assigned].join(' ')}]`)
    // A leader that was not asked to assign cannot know whether the topics have changed.
    this.#mustJoin = joined.skipAssignment || !isWithin(claimed, assigned)
    await this.#revokeAllBut(assigned)
    this.#renew(askedMs)
    this.take(assigned, syncedMs)
  }

  async #join(): Promise<Joined | null> {
    const { caller, plan } = this
    this.#joinedWith = partitionCounts(caller.scene)
    const metadata = kafka.writeConsumerProtocol(ConsumerProtocolSubscription, PROTOCOL_VERSION, {
      topics: [...this.topics],
      userData: Buffer.from(this.#joinedWith),
      ownedPartitions: byTopic(this.owned),
      generationId: this.epoch || -1,
    })
    const request = {
      ...this.#self,
      sessionTimeoutMs: plan.sessionMs,
      rebalanceTimeoutMs: plan.rebalanceMs,
      protocolType: PROTOCOL.protocolType,
      protocols: [{ name: PROTOCOL.protocolName, metadata }],
    }
    const api = [kafka.JoinGroupRequest, kafka.JoinGroupResponse] as const
    const answer = await this.ask(api, request, plan.rebalanceMs + REQUEST_MS)
    if (answer === null) return null
    if (answer.errorCode === errorCodes.MEMBER_ID_REQUIRED) this.memberId = answer.memberId
    else if (answer.errorCode !== 0) this.#failed('JoinGroup', answer.errorCode)
    if (answer.errorCode !== 0) return null
    if (answer.generationId < this.epoch) this.seat.owners.forget(this)
    this.memberId = answer.memberId
    this.epoch = answer.generationId
    this.seat.mayBeTaken = false
    // In a consumer group nobody leads.
    const isLed = answer.leader !== ''
    if (this.#wasLed === !isLed) caller.scene.count(isLed ? 'downgrades' : 'upgrades')
    this.#wasLed = isLed
    this.note(`joins generation ${this.epoch} of a ${isLed ? 'classic' : 'consumer'} group`)
    return answer
  }

  async #sync({ leader, members, skipAssignment }: Joined): Promise<Set<string> | null> {
    const assigns = leader === this.memberId && !skipAssignment
    const assignments = assigns ? spread(this.caller.scene, members) : []
    const request = { ...this.#self, ...PROTOCOL, generationId: this.epoch, assignments }
    const api = [kafka.SyncGroupRequest, kafka.SyncGroupResponse] as const
    const answer = await this.ask(api, request, this.plan.rebalanceMs + REQUEST_MS)
    if (answer === null) return null
    if (answer.errorCode === 0) {
      const read = kafka.readConsumerProtocol(ConsumerProtocolAssignment, answer.assignment)
      return new Set(keysOf(read?.assignedPartitions ?? []))
    }
    this.#failed('SyncGroup', answer.errorCode)
    return null
  }

  async #revokeAllBut(kept: ReadonlySet<string>): Promise<void> {
    if (isWithin(this.owned, kept)) return
    await this.caller.client.sleep(this.revocationMs() / 2)
    this.giveUpAllBut(kept)
  }

  #renew(askedMs: number): void {
    const startMs = this.caller.scene.sessionStartMs(CONSUMER_GROUP, askedMs)
    this.leaseEndMs = startMs + Math.min(this.plan.sessionMs, this.plan.rebalanceMs) * LEASE_SHARE
  }

  #failed(request: string, errorCode: number): void {
    this.#mustJoin = true
    if (errorCode === errorCodes.REBALANCE_IN_PROGRESS) return
    // A change of protocol may give the member another generation without telling it.
    if (errorCode === errorCodes.ILLEGAL_GENERATION) return this.fenced(errorCode, true)
    // A rebalancing classic group stores a static member's new id only with the assignment, as in
    // Apache Kafka. The next coordinator may know just the old one, and the application starts again.
    const mayBeUnstored =
      this.instanceId !== null && this.#wasLed === true && this.#syncedId !== this.memberId
    const isForgotten = errorCode === errorCodes.FENCED_INSTANCE_ID && mayBeUnstored
    if (errorCode !== errorCodes.UNKNOWN_MEMBER_ID && !isForgotten) this.refused(request, errorCode)
    this.fenced(errorCode)
    this.memberId = ''
  }
}

function partitionCounts(scene: Scene): string {
  return ORDERS.map((topic) => scene.partitionsOf(topic).length).join()
}

function keysOf(topics: readonly { topic: string; partitions: readonly number[] }[]): string[] {
  return topics.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => keyOf({ topic, partition })),
  )
}

/** The leader's assignor: round robin. Nobody gets a partition while another member still has it. */
function spread(scene: Scene, joined: Joined['members']) {
  const members = joined
    .toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))
    .map(({ memberId, metadata }) => {
      const read = kafka.readConsumerProtocol(ConsumerProtocolSubscription, metadata)
      const owned = keysOf(read?.ownedPartitions ?? [])
      return { memberId, topics: read?.topics ?? [], owned, assigned: new Array<string>() }
    })
  for (const partition of ORDERS.flatMap((topic) => scene.partitionsOf(topic))) {
    const key = keyOf(partition)
    const readers = members.filter(({ topics }) => topics.includes(partition.topic))
    const next = readers[partition.partition % readers.length]
    if (members.every((one) => one === next || !one.owned.includes(key))) next?.assigned.push(key)
  }
  return members.map(({ memberId, assigned }) => ({
    memberId,
    assignment: kafka.writeConsumerProtocol(ConsumerProtocolAssignment, PROTOCOL_VERSION, {
      assignedPartitions: byTopic(assigned),
    }),
  }))
}
