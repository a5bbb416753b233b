/**
 * Nodes on the simulated world with the topic `jobs` and the share group `workers`, and members
 * that send each request on command. No group coordinator takes part: ShareFetch asks none.
 */
import { present } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import {
  errorName,
  FetchRequest,
  FetchResponse,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
  ProduceRequest,
  ProduceResponse,
  ReadShareGroupStateRequest,
  ReadShareGroupStateResponse,
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
  ShareFetchRequest,
  ShareFetchResponse,
} from '#kafka/protocol'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import type { RecordDraft, RecordView } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { ClusterClient, parseBootstrap } from '#client'
import { alterConfigs, createTopics, updateFeatures } from '#client/admin'
import type { ConfigKind } from '#client/admin'
import type { Settings } from '../harness/broker.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { ManualProducer } from '../harness/transactions.ts'

export const GROUP = 'workers'
export const [GAP, ACCEPT, RELEASE, REJECT, RENEW] = [0, 1, 2, 3, 4]

/** First offset, last offset and types, in partition 0. */
export type Ack = readonly [number, number, ...number[]]
type FetchFields = Partial<Draft<typeof ShareFetchRequest>>

export interface Layout {
  readonly nodeCount?: number
  /** The replicas of each partition of `jobs`. */
  readonly jobs?: number[][]
  readonly settings?: Settings
  /** Node 1 also coordinates all groups and transactions. */
  readonly coordinatesAll?: boolean
}

/** Node 1 is the controller and the share coordinator. */
export class Queue extends SecuredWorld {
  static async play(scene: (queue: Queue) => Promise<void>, layout: Layout = {}): Promise<void> {
    const queue = new Queue()
    await queue.run(async () => {
      await queue.#open(layout)
      await scene(queue)
      queue.shares().checkInvariants()
    }, 3_600_000)
  }

  readonly client = new ClusterClient(
    { ...this.io, fetchJson: () => Promise.reject(new Error('No HTTP here')) },
    parseBootstrap('m1:9092'),
    60_000,
    'test',
  )
  #stateEpoch = 0
  #settings: Settings = {}

  async #open({
    nodeCount = 1,
    jobs = [[1]],
    settings = {},
    coordinatesAll,
  }: Layout): Promise<void> {
    const all = {
      'share.coordinator.state.topic.num.partitions': '1',
      'share.coordinator.state.topic.replication.factor': '1',
      'share.coordinator.state.topic.min.isr': '1',
      'transaction.state.log.num.partitions': '1',
      ...settings,
    }
    this.#settings = all
    await this.start(1, all)
    const coordinatorKeys = [`${GROUP}:AAAAAAAAAAAAAAAAAAAAAQ:0`]
    for (const keyType of coordinatesAll ? [0, 1, 2] : [2]) {
      await this.send(1, (to) =>
        to.send(FindCoordinatorRequest, FindCoordinatorResponse, { keyType, coordinatorKeys }),
      )
    }
    for (let id = 2; id <= nodeCount; id++) await this.start(id, all)
    await updateFeatures(this.client, [{ name: 'share.version', level: 2 }], 'upgrade', false)
    await this.create('jobs', jobs)
    await this.resetTo(0)
  }

  restart(id: number): Promise<void> {
    return this.start(id, this.#settings)
  }

  shares(id = 1) {
    return present(this.node(id).running.parts.membership.shares, 'It is a broker')
  }

  /** Of the first share-partition that the node has loaded. */
  census(id = 1) {
    return [...this.shares(id).partitionStats()][0]
  }

  topic(name = 'jobs') {
    return present(this.node(1).running.metadata.image.topics.byName(name), `${name} exists`)
  }

  async send<T>(id: number, ask: (to: NodeConnection) => Promise<T>): Promise<T> {
    const connection = await this.admin(id)
    return ask(connection).finally(() => connection.close())
  }

  async create(name: string, assignments: number[][], configs: Settings = {}): Promise<void> {
    await this.send(1, (to) => createTopics(to, [{ name, assignments }]))
    await this.set(configs, 'topic', name)
  }

  /** Null deletes a setting. */
  async set(
    values: Readonly<Record<string, string | null>>,
    kind: ConfigKind = 'group',
    name = GROUP,
  ): Promise<void> {
    const changes = Object.entries(values).map(([key, value]) => ({ name: key, value }))
    if (changes.length > 0) await alterConfigs(this.client, { kind, name }, changes, false)
    await this.sleep(200)
  }

  /** What the group coordinator does for a reset of the offsets. -1 leaves the start to the leader. */
  async resetTo(startOffset: number): Promise<void> {
    const { id: topicId, partitions } = this.topic()
    const stateEpoch = ++this.#stateEpoch
    const all = partitions.map(({ index }) => ({ partition: index, stateEpoch, startOffset }))
    const request = { groupId: GROUP, topics: [{ topicId, partitions: all }] }
    await this.send(1, (to) =>
      to.send(InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, request),
    )
  }

  /** The stored start of partition 0, then its batches as `first-last state/count`. */
  async stored(): Promise<Array<number | string>> {
    const topics = [{ topicId: this.topic().id, partitions: [{ partition: 0, leaderEpoch: -1 }] }]
    const { results } = await this.send(1, (to) =>
      to.send(ReadShareGroupStateRequest, ReadShareGroupStateResponse, { groupId: GROUP, topics }),
    )
    const { startOffset, stateBatches } = present(results[0]?.partitions[0], 'It answers')
    const batches = stateBatches.map(
      (one) => `${one.firstOffset}-${one.lastOffset} ${one.deliveryState}/${one.deliveryCount}`,
    )
    return [startOffset, ...batches]
  }

  /** Appends one batch. */
  async produce(
    count: number,
    index = 0,
    value = 'job',
    headers: RecordDraft['headers'] = [],
  ): Promise<void> {
    const drafts = Array.from({ length: count }, (_, i) => ({
      key: Buffer.from(`k${i}`),
      value: Buffer.from(value),
      headers,
    }))
    const records = buildBatch(drafts, { timestampMs: this.io.clock.wallMs() })
    const { id: topicId, partitions } = this.topic()
    const topicData = [{ name: 'jobs', topicId, partitionData: [{ index, records }] }]
    await this.send(present(partitions[index], 'It exists').leader, (to) =>
      to.send(ProduceRequest, ProduceResponse, { acks: -1, timeoutMs: 10_000, topicData }),
    )
  }

  /** Writes transactions of so many records to partition 0. */
  async transact(...transactions: Array<[number, 'commit' | 'abort' | 'open']>): Promise<void> {
    const producer = await ManualProducer.start(this.client, 'txn', 'jobs')
    for (const [count, outcome] of transactions) {
      await producer.send(...Array.from({ length: count }, () => 'k:job'))
      if (outcome !== 'open') await producer.end(outcome)
    }
  }

  /** The records of partition 0 of a topic. */
  async read(name: string, fetchOffset = 0): Promise<RecordView[]> {
    const { id: topicId, partitions } = this.topic(name)
    const asked = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 22 }]
    const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topicId, partitions: asked }] }
    const { responses } = await this.send(present(partitions[0], 'It exists').leader, (to) =>
      to.send(FetchRequest, FetchResponse, request),
    )
    return recordsOf(responses[0]?.partitions[0]?.records ?? Buffer.alloc(0))
  }

  async member(memberId: string, nodeId = 1, user?: string): Promise<Member> {
    const connection = await (user === undefined ? this.admin(nodeId) : this.user(user, nodeId))
    const { id, partitions } = this.topic()
    return new Member(connection, memberId, id, partitions.length)
  }
}

export class Member {
  readonly connection: NodeConnection
  epoch = 0
  /** Of its fetches. */
  version = 2
  /** The answer to the last fetch. */
  last: Decoded<typeof ShareFetchResponse> | undefined
  readonly #ids: { groupId: string; memberId: string }
  readonly #topicId: Uuid
  readonly #partitionCount: number

  constructor(connection: NodeConnection, memberId: string, topicId: Uuid, partitionCount: number) {
    this.connection = connection
    this.#ids = { groupId: GROUP, memberId }
    this.#topicId = topicId
    this.#partitionCount = partitionCount
  }

  /** The offsets of all records that the last fetch has brought, acquired or not. */
  get offsetsSent(): number[] {
    const partitions = this.last?.responses[0]?.partitions ?? []
    return partitions.flatMap(({ records }) => recordsOf(records).map(({ offset }) => offset))
  }

  /** The errors, and the ranges as `first-last#count`. Partitions above 0 are named, as `p1`. */
  async fetch(fields: FetchFields = {}, ...acks: Ack[]): Promise<string> {
    const partitions = Array.from({ length: this.#partitionCount }, (_, partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: partitionIndex === 0 ? acks.map(batchOf) : [],
    }))
    const request = {
      ...this.#ids,
      shareSessionEpoch: this.epoch,
      maxWaitMs: 0,
      minBytes: 1,
      maxRecords: 500,
      batchSize: 500,
      topics: [{ topicId: this.#topicId, partitions }],
      forgottenTopicsData: [],
      ...fields,
    }
    const { connection, version } = this
    const answer = await connection.send(ShareFetchRequest, ShareFetchResponse, request, {
      version,
    })
    this.last = answer
    if (answer.errorCode !== 0) return errorName(answer.errorCode)
    this.epoch += 1
    const words = (answer.responses[0]?.partitions ?? []).flatMap((one) => [
      one.acquiredRecords.length > 0 && one.partitionIndex > 0 && `p${one.partitionIndex}`,
      one.acknowledgeErrorCode !== 0 && `ack:${errorName(one.acknowledgeErrorCode)}`,
      one.errorCode !== 0 && errorName(one.errorCode),
      ...one.acquiredRecords.map((it) => `${it.firstOffset}-${it.lastOffset}#${it.deliveryCount}`),
    ])
    return words.filter(Boolean).join(' ')
  }

  /** The name of the error, which is NONE for a success. */
  async acknowledge(...acks: Ack[]): Promise<string> {
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: acks.map(batchOf) }]
    const answer = await this.connection.send(ShareAcknowledgeRequest, ShareAcknowledgeResponse, {
      ...this.#ids,
      shareSessionEpoch: this.epoch,
      isRenewAck: acks.some((ack) => ack.includes(RENEW, 2)),
      topics: [{ topicId: this.#topicId, partitions }],
    })
    if (answer.errorCode === 0) this.epoch += 1
    return errorName(answer.errorCode || (answer.responses[0]?.partitions[0]?.errorCode ?? -1))
  }
}

function batchOf([firstOffset, lastOffset, ...acknowledgeTypes]: Ack) {
  return { firstOffset, lastOffset, acknowledgeTypes }
}

function recordsOf(bytes: Buffer): RecordView[] {
  return [...wholeBatches(bytes)].flatMap((header) => readRecords(bytes, header))
}
