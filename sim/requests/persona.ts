/** Who a client claims to be, and what it has learnt from its answers. */
import type { Prng, Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { ODD_NAMES, OUTGROWING } from './extremes.ts'
import { SHARE_GROUP, TOPICS } from './scene.ts'

/** The APIs that each kind of client calls in turn, by which it gets into the states that matter. */
const ROUTINES = {
  classic: 'JoinGroup JoinGroup SyncGroup Heartbeat OffsetCommit Produce Fetch',
  consumer: 'ConsumerGroupHeartbeat ConsumerGroupHeartbeat OffsetCommit OffsetFetch',
  share: 'ShareGroupHeartbeat Produce ShareFetch ShareAcknowledge ShareFetch ShareFetch',
  streams: 'StreamsGroupHeartbeat StreamsGroupHeartbeat OffsetCommit StreamsGroupDescribe',
  transactional: 'InitProducerId AddPartitionsToTxn Produce AddOffsetsToTxn TxnOffsetCommit EndTxn',
  admin: 'CreateTopics IncrementalAlterConfigs IncrementalAlterConfigs AlterClientQuotas Produce',
}
type Role = keyof typeof ROUTINES

/** The chance that one of a persona's names is odd. It keeps that name, so the nodes store it. */
const ODD_CHANCE = 0.1

const LOST_MEMBERSHIP: ReadonlySet<number | undefined> = new Set([
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.FENCED_MEMBER_EPOCH,
])

/** The fields of all responses that a persona learns from. */
export interface Answer {
  readonly errorCode?: number
  readonly memberId?: string | null
  readonly generationId?: number
  readonly memberEpoch?: number
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly sessionId?: number
  readonly assignment?: { readonly topicPartitions?: Owned } | null
  readonly activeTasks?: readonly unknown[] | null
  readonly responses?: ReadonlyArray<{
    readonly partitionResponses?: ReadonlyArray<{ errorCode: number; baseOffset: number }>
    readonly partitions?: ReadonlyArray<{ readonly acquiredRecords?: readonly Acquired[] }>
  }>
}

type Owned = ReadonlyArray<{ readonly topicId: Uuid; readonly partitions: readonly number[] }>

interface Acquired {
  readonly firstOffset: number
  readonly lastOffset: number
}

export class Persona {
  readonly role: Role
  readonly clientId: string
  readonly groupId: string
  readonly instanceId: string | null
  readonly transactionalId: string
  readonly protocolType: string
  readonly protocolName: string
  readonly rackId: string
  readonly topic: string
  readonly partition: number
  /** In the protocols where the member chooses its id. */
  readonly ownId: string
  /** The id that a classic group has given it. */
  givenId = ''
  /** Its generation, or its member epoch. */
  epoch = 0
  owned: Owned = []
  tasks: readonly unknown[] = []
  producerId = -1
  producerEpoch = -1
  sequence = 0
  /** Of the last record that it has written. */
  offset = 0
  fetchSession = { id: 0, epoch: 0 }
  shareSessionEpoch = 0
  acquired: readonly Acquired[] = []
  #stepCount = 0

  constructor(prng: Prng) {
    const named = (usual: string): string =>
      prng.chance(ODD_CHANCE) ? prng.pick(ODD_NAMES) : usual
    this.role = prng.pick(Object.keys(ROUTINES) as Role[])
    this.clientId = prng.chance(0.05) ? OUTGROWING : named('fuzzer')
    // Classic members and those of KIP-848 meet in the same groups. Stream threads also have their own.
    const groupCount = this.role === 'streams' ? 60 : 20
    this.groupId = named(this.role === 'share' ? SHARE_GROUP : `group-${prng.int(1, groupCount)}`)
    this.instanceId = prng.chance(0.3) ? named(`instance-${prng.int(1, 2)}`) : null
    this.transactionalId = named(`transactor-${prng.int(1, 5)}`)
    this.protocolType = named('consumer')
    this.protocolName = named('range')
    this.rackId = named('rack1')
    this.topic = prng.pick(TOPICS)
    this.partition = prng.int(0, 1)
    this.ownId = named(`member-${prng.int(1, 1_000)}`)
  }

  get memberId(): string {
    return this.role === 'classic' ? this.givenId : this.ownId
  }

  /** The name of the API that its routine calls next. */
  nextApi(): string {
    const names = ROUTINES[this.role].split(' ')
    return names[this.#stepCount++ % names.length] ?? ''
  }

  /** Returns how far the answer shows it to have come, for the report. */
  learn(api: string, answer: Answer): string | null {
    const { errorCode, memberId, producerId = -1, producerEpoch = -1, sessionId = 0 } = answer
    const isOk = errorCode === 0
    if (api === 'JoinGroup' && memberId) this.givenId = memberId
    if (isOk) this.epoch = Math.max(0, answer.generationId ?? answer.memberEpoch ?? this.epoch)
    if (LOST_MEMBERSHIP.has(errorCode)) [this.givenId, this.epoch] = ['', 0]
    this.owned = answer.assignment?.topicPartitions ?? this.owned
    this.tasks = answer.activeTasks ?? this.tasks
    if (isOk && producerId >= 0) Object.assign(this, { producerId, producerEpoch, sequence: 0 })
    const [first] = answer.responses ?? []
    switch (api) {
      case 'Produce': {
        const [result] = first?.partitionResponses ?? []
        if (result?.errorCode !== 0) return null
        this.offset = result.baseOffset
        this.sequence += 1
        return 'appends'
      }
      case 'Fetch':
        this.fetchSession = { id: sessionId, epoch: sessionId && this.fetchSession.epoch + 1 }
        return null
      case 'ShareFetch':
      case 'ShareAcknowledge':
        this.shareSessionEpoch = isOk ? this.shareSessionEpoch + 1 : 0
        this.acquired = first?.partitions?.[0]?.acquiredRecords ?? []
        return this.acquired.length > 0 ? 'share deliveries' : null
      case 'SyncGroup':
        return isOk ? 'classic assignments' : null
      case 'ConsumerGroupHeartbeat':
        return answer.assignment?.topicPartitions?.length ? 'consumer assignments' : null
      case 'StreamsGroupHeartbeat':
        return answer.activeTasks?.length ? 'streams assignments' : null
      case 'EndTxn':
        return isOk ? 'ended transactions' : null
      default:
        return null
    }
  }
}
