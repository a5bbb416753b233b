/** Fills an empty node with topics, groups of all kinds, transactional ids, ACLs and users. */
import { present } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Io } from '#foundation/io'
import { errorName } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { NodeConnection } from '#kafka/rpc'
import { singleNodeSettings } from '../broker.ts'
import type { Settings } from '../broker.ts'
import type { Topic } from '../client.ts'
import { apiNamed, errorsIn, grant, valuesIn } from '../permissions/requests.ts'
import { streamsJoin } from '../streams.ts'
import { draftOf, topologyOf, WIDE_GROUP, WIDE_SHARE_GROUP } from './requests.ts'
import type { Population, Question } from './requests.ts'

const HOUR_MS = 3_600_000
/** It only ends what hangs. */
export const TIMEOUT_MS = 600_000
const SETUP_CONNECTIONS = 20
/** Every Fetch gets one record of this size, which is enough to need a lease. */
const RECORD_BYTES = 100_000

/** The node checks permissions, and its members stay without heartbeats. */
export const crowdSettings: Settings = {
  ...singleNodeSettings,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'log.flush.before.ack': 'false',
  'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER),
  'offsets.topic.num.partitions': '5',
  'transaction.state.log.num.partitions': '5',
  'share.coordinator.state.topic.num.partitions': '5',
  'group.consumer.session.timeout.ms': String(HOUR_MS),
  'group.consumer.max.session.timeout.ms': String(HOUR_MS),
  'connections.max.idle.ms': String(HOUR_MS),
  'group.share.session.timeout.ms': String(HOUR_MS),
  'group.share.max.session.timeout.ms': String(HOUR_MS),
  'group.streams.session.timeout.ms': String(HOUR_MS),
  'group.streams.max.session.timeout.ms': String(HOUR_MS),
}

export interface Sizes {
  readonly topics: number
  readonly partitionsPerTopic: number
  /** How many topics one client writes to, or changes. */
  readonly ownTopics: number
  /** How many topics one consumer reads. */
  readonly fetchedTopics: number
  /** Of groups, and also of transactional ids and ACLs. A tenth as many users have a password and a quota. */
  readonly groups: number
}

export interface Target {
  readonly io: Io
  readonly host: string
  readonly port: number
  readonly logDir: string
}

export function connect({ io, host, port }: Target): Promise<NodeConnection> {
  return NodeConnection.connect({ ...io, host, port, clientId: 'setup', timeoutMs: TIMEOUT_MS })
}

export function namesOf(prefix: string, count: number): string[] {
  return Array.from({ length: Math.ceil(count) }, (_, index) => `${prefix}-${index}`)
}

export class Setup {
  readonly #target: Target
  readonly #sizes: Sizes
  readonly #connections: readonly NodeConnection[]
  #node: Population

  private constructor(target: Target, sizes: Sizes, connections: readonly NodeConnection[]) {
    this.#target = target
    this.#sizes = sizes
    this.#connections = connections
    const third = sizes.groups / 3
    const groups = {
      classic: namesOf('classic', third),
      consumer: namesOf('consumer', third),
      share: namesOf('share', third),
      streams: namesOf('streams', third / 10),
    }
    this.#node = {
      topics: [],
      ownTopics: [],
      fetchedTopics: [],
      partitionsPerTopic: sizes.partitionsPerTopic,
      groups,
      groupIds: Object.values(groups).flat(),
      transactionalIds: namesOf('txn', sizes.groups),
      producer: { producerId: -1, producerEpoch: -1 },
      logDir: target.logDir,
    }
  }

  static async open(target: Target, sizes: Sizes): Promise<Setup> {
    const connecting = Array.from({ length: SETUP_CONNECTIONS }, () => connect(target))
    return new Setup(target, sizes, await Promise.all(connecting))
  }

  async run(): Promise<Population> {
    await this.#createTopics()
    await this.#createGroups()
    const [first, ...others] = this.#node.transactionalIds
    const init = (transactionalId: unknown): Question => ({ fields: { transactionalId } })
    const { producerId, producerEpoch } = (await this.#send(
      'InitProducerId',
      init(first),
    )) as Population['producer']
    await this.#sendEach('InitProducerId', others, init)
    await this.#createUsers()
    // The connections stay open until the node ends, or the share groups would lose their members.
    return { ...this.#node, producer: { producerId, producerEpoch } }
  }

  async #createTopics(): Promise<void> {
    const topics: Topic[] = []
    for (const name of [...namesOf('topic', this.#sizes.topics), 'small']) {
      const numPartitions = name === 'small' ? 1 : this.#sizes.partitionsPerTopic
      const wanted = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }
      const fields = { topics: [wanted], validateOnly: false }
      const [topicId] = valuesIn(await this.#send('CreateTopics', { fields }), /^topicId$/)
      if (name !== 'small') topics.push({ name, topicId: String(topicId) })
    }
    this.#node = {
      ...this.#node,
      topics,
      ownTopics: topics.slice(0, this.#sizes.ownTopics),
      fetchedTopics: topics.slice(0, this.#sizes.fetchedTopics),
    }
    // This opens every log.
    await this.#send('ListOffsets', { names: 'topics' })
    const records = buildBatch([{ key: null, value: Buffer.alloc(RECORD_BYTES) }])
    const topicData = [{ ...topics[0], partitionData: [{ index: 0, records }] }]
    await this.#send('Produce', { fields: { transactionalId: null, topicData } })
    for (const keyType of [0, 1]) {
      await this.#send('FindCoordinator', { fields: { keyType, coordinatorKeys: ['any'] } })
    }
  }

  async #createGroups(): Promise<void> {
    const { groups, ownTopics } = this.#node
    const commit = { generationIdOrMemberEpoch: -1, committedOffset: 1 }
    const join = { memberId: 'member', memberEpoch: 0, subscribedTopicNames: ['small'] }
    for (const { name, topicId } of this.#node.topics) {
      const node = { ...this.#node, ownTopics: [{ name, topicId }] }
      await this.#send('OffsetCommit', { fields: { ...commit, groupId: WIDE_GROUP } }, 0, node)
    }
    const first = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }]
    const topics = [{ ...ownTopics[0], partitions: first }]
    await this.#sendEach('OffsetCommit', groups.classic, (groupId) => ({
      fields: { ...commit, groupId, topics },
    }))
    await this.#sendEach('ConsumerGroupHeartbeat', groups.consumer, (groupId) => ({
      fields: { ...join, groupId, rebalanceTimeoutMs: HOUR_MS, topicPartitions: [] },
    }))
    await this.#send('AlterShareGroupOffsets', { fields: { groupId: WIDE_SHARE_GROUP } })
    await this.#sendEach('ShareGroupHeartbeat', groups.share, (groupId) => ({
      fields: { ...join, groupId },
    }))
    await this.#sendEach('StreamsGroupHeartbeat', groups.streams, (groupId) => ({
      fields: streamsJoin(groupId, 'member', topologyOf(this.#node)),
    }))
  }

  async #createUsers(): Promise<void> {
    const { groups } = this.#sizes
    const creations = namesOf('user', groups).map((user) =>
      grant(user, 'READ GROUP', { resourceName: user }),
    )
    await this.#send('CreateAcls', { fields: { creations } })
    const secret = { mechanism: 1, iterations: 4096, salt: Buffer.alloc(16) }
    const saltedPassword = Buffer.alloc(32)
    const upsertions = namesOf('user', groups / 10).map((name) => ({
      name,
      ...secret,
      saltedPassword,
    }))
    await this.#send('AlterUserScramCredentials', { fields: { upsertions, deletions: [] } })
  }

  async #sendEach(api: string, names: readonly string[], of: (name: string) => Question) {
    const open = names.values()
    const work = async (_: unknown, connection: number): Promise<void> => {
      for (const name of open) await this.#send(api, of(name), connection)
    }
    await Promise.all(this.#connections.map(work))
  }

  /** Tries again after an error, since a coordinator may still be loading. */
  async #send(name: string, question: Question, connection = 0, node = this.#node) {
    const api = apiNamed(name)
    const to = present(this.#connections[connection], 'The connection is open')
    for (let attempt = 1; ; attempt++) {
      const response = await to.send(api.request, api.response, draftOf(api, node, question))
      const [errorCode] = errorsIn(response)
      if (errorCode === undefined) return response
      if (attempt === 100) throw new Error(`${name} was refused with ${errorName(errorCode)}`)
      await sleep(this.#target.io.clock, 200)
    }
  }
}
