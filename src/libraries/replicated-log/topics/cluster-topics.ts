/**
 * Lets a store's inboxes read and its outboxes write the cluster's topics, through standard Kafka
 * APIs. Implements `Topics`, which `libraries/store/topics.ts` documents.
 */
import { partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { Codec } from '#kafka/records'
import { askLeaders, checkError, KafkaError } from '#client'
import type { ClusterClient, TopicMetadata } from '#client'
import { listOwners, ownerText, visibleTopics } from '#client/admin'
import { sendFetch } from '#client/consumer'
import type { FetchedPartition } from '#client/consumer'
import { END, offsetsOnNode, START } from '#client/offsets'
import { TransactionalProducer } from '#client/transactional'
import type { Fetched, TopicPosition, TopicLayout, Topics, Wanted } from '#libraries/store'
import { fetchedIn } from './chunk.ts'

/** How soon a writer notices new partitions. */
const METADATA_AGE_MS = 5000

export class ClusterTopics implements Topics {
  readonly #client: ClusterClient
  readonly #store: string
  readonly #codec: Codec
  /** The ids of the topics that are known to belong to no log. */
  readonly #targetIds = new Set<string>()

  constructor(client: ClusterClient, store: string, codec: Codec = 'uncompressed') {
    this.#client = client
    this.#store = store
    this.#codec = codec
  }

  async describe(topic: string): Promise<TopicLayout> {
    const { topicId, partitions } = await this.#metadataOf(topic)
    const sorted = partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
    return { id: topicId, partitions: sorted }
  }

  async offsets(topic: string, partitions: readonly number[], at: 'start' | 'end' | number) {
    const all = partitions.map((partition) => ({ topic, partition }))
    const client = this.#client
    const list = async (timestampMs: number): Promise<Map<number, TopicPosition>> => {
      const answers = await askLeaders(client, all, (node, items) =>
        offsetsOnNode(client, node, items, timestampMs, 'read_committed'),
      )
      for (const it of answers) checkError(it.errorCode, `find the offsets of ${partitionName(it)}`)
      return new Map(
        answers.map(({ partition, offset, leaderEpoch }) => [
          partition,
          { offset, epoch: at === 'start' ? -1 : leaderEpoch },
        ]),
      )
    }
    // The end comes first, so that a record which arrives between the two is not passed over.
    const bounds = await list(at === 'start' ? START : END)
    const found = typeof at === 'number' ? await list(at) : bounds
    return partitions.map((it) => {
      const place = found.get(it)
      return place !== undefined && place.offset >= 0 ? place : (bounds.get(it) as TopicPosition)
    })
  }

  async fetch(
    leaderId: number,
    wanted: readonly Wanted[],
    { connection, waitMs }: Parameters<Topics['fetch']>[2],
  ) {
    const client = this.#client
    const positions = wanted.map(
      ({ topic, layout, partition, from: { offset, epoch }, bytesMax }) => ({
        topic,
        topicId: layout.id,
        partition,
        position: offset,
        lastFetchedEpoch: epoch,
        currentLeaderEpoch: layout.partitions[partition]?.leaderEpoch ?? -1,
        bytesMax,
      }),
    )
    const action = `fetch from '${[...new Set(wanted.map((it) => it.topic))].join("' and '")}'`
    if (leaderId < 0) throw new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, action)
    const node = await client.node(leaderId, `${this.#store}:${connection}`)
    const { errorCode, partitions } = await sendFetch(node, positions, {
      waitMs,
      timeoutMs: waitMs + client.timeoutMs,
      isolation: 'read_committed',
    })
    checkError(errorCode, action)
    // An answer has either the name or the id of each topic.
    const byTopic = new Map<string, FetchedPartition[]>()
    for (const it of partitions) {
      const key = it.topic || it.topicId
      const ofTopic = byTopic.get(key) ?? []
      byTopic.set(key, ofTopic)
      ofTopic[it.partitionIndex] = it
    }
    const answers: Array<Fetched | undefined> = []
    for (const { topic, layout, partition, from } of wanted) {
      const found = (byTopic.get(layout.id) ?? byTopic.get(topic))?.[partition]
      try {
        if (found?.errorCode === errorCodes.OFFSET_OUT_OF_RANGE)
          answers.push(await this.#rangeOf(topic, partition))
        else answers.push(found && fetchedIn(Object.assign(found, { topic }), from))
      } catch (error) {
        answers.push({ kind: 'failed', error })
      }
    }
    return answers
  }

  async openWriter(outbox: string, name: string) {
    const client = this.#client
    let topic = await this.#targetOf(name)
    let describedMs = client.nowMs()
    const producer = await TransactionalProducer.open(client, `${this.#store}:outbox:${outbox}`)
    // An offset is deleted with its topic, and needs READ on it. So the mark is not on the target.
    const place = { topic: this.#store, partition: 0 }
    const writer: Awaited<ReturnType<Topics['openWriter']>> = {
      mark: await producer.readMetadata(place),
      publish: async (records, metadata, mayCommit) => {
        if (client.nowMs() > describedMs + METADATA_AGE_MS) {
          topic = await this.#targetOf(name)
          describedMs = client.nowMs()
        }
        const target = { topic, codec: this.#codec }
        await producer.transact(target, records, { ...place, metadata }, mayCommit)
      },
    }
    return writer
  }

  async readClock(): Promise<number> {
    return (await TransactionalProducer.open(this.#client, `${this.#store}:clock`)).readClock()
  }

  /** A foreign record would stop a log for good. Of a queue's topics, only that of its jobs takes any. */
  async #targetOf(name: string): Promise<TopicMetadata> {
    const topic = await this.#metadataOf(name)
    if (this.#targetIds.has(topic.topicId)) return topic
    // To ask for names that the user may not describe would put denials into the audit log.
    const [stem = name] = name.split('.')
    const related = (await visibleTopics(this.#client)).filter((it) => it.startsWith(stem))
    for (const owner of await listOwners(this.#client, related)) {
      const isOfJobs = owner.kind === 'queue' && owner.name === name
      if (isOfJobs || !owner.topics.some((it) => it.topic === name)) continue
      throw new Error(
        `That topic belongs to the ${ownerText(owner)}, which these records would damage. Give the outbox another topic`,
      )
    }
    this.#targetIds.add(topic.topicId)
    return topic
  }

  async #metadataOf(name: string): Promise<TopicMetadata> {
    const [topic] = (await this.#client.metadata([name])).topics
    checkError(topic?.errorCode ?? -1, `use topic '${name}'`)
    return topic as TopicMetadata
  }

  async #rangeOf(topic: string, partition: number): Promise<Fetched> {
    const [start] = await this.offsets(topic, [partition], 'start')
    const [end] = await this.offsets(topic, [partition], 'end')
    return { kind: 'outOfRange', start: start?.offset ?? 0, end: end?.offset ?? 0 }
  }
}
