/** Gives a store the topics of its cluster, through Kafka's own APIs. `store/topics.ts` documents it. */
import { partitionName } from '../../base/index.ts'
import { listOwners, ownerText, visibleTopics } from '../../client/admin/index.ts'
import { batchesOf, isUnreadable, sendFetch } from '../../client/consumer/index.ts'
import type { FetchedPartition } from '../../client/consumer/index.ts'
import { askLeaders, checkError, KafkaError } from '../../client/index.ts'
import type { ClusterClient, TopicMetadata } from '../../client/index.ts'
import { END, offsetsOnNode, START } from '../../client/offsets/index.ts'
import { TransactionalProducer } from '../../client/transactional/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { Codec } from '../../records/index.ts'
import type { Fetched, FetchedRecord, Place, TopicLayout, Topics } from '../../store/index.ts'

const WAIT_MS = 500
/** What one fetch asks for in all, and at least for each partition. */
const FETCH_BYTES = { all: 256 * 1024, partitionMin: 16 * 1024 }
/** Compressed batches can grow a thousandfold. The rest of such an answer is fetched again. */
const DECODED_BYTES_MAX = 8 * 1024 * 1024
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
    const list = async (timestampMs: number): Promise<Map<number, Place>> => {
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
      return place !== undefined && place.offset >= 0 ? place : (bounds.get(it) as Place)
    })
  }

  async fetch(
    topic: string,
    layout: TopicLayout,
    leaderId: number,
    from: ReadonlyMap<number, Place>,
  ) {
    const client = this.#client
    const positions = Array.from(from, ([partition, { offset, epoch }]) => ({
      topic,
      topicId: layout.id,
      partition,
      position: offset,
      lastFetchedEpoch: epoch,
      currentLeaderEpoch: layout.partitions[partition]?.leaderEpoch ?? -1,
    }))
    const action = `fetch from '${topic}'`
    if (leaderId < 0) throw new KafkaError(errorCodes.LEADER_NOT_AVAILABLE, action)
    const node = await client.node(leaderId, `${this.#store}:inbox:${topic}`)
    const { errorCode, partitions } = await sendFetch(node, positions, {
      waitMs: WAIT_MS,
      timeoutMs: WAIT_MS + client.timeoutMs,
      isolation: 'read_committed',
      partitionBytesMax: Math.max(
        FETCH_BYTES.partitionMin,
        Math.floor(FETCH_BYTES.all / from.size),
      ),
    })
    checkError(errorCode, action)
    const answers = new Map<number, Fetched>()
    for (const it of partitions) {
      const place = from.get(it.partitionIndex)
      if (place === undefined) continue
      const answer = await this.#read({ ...it, topic }, place).catch((error: unknown): Fetched => ({
        kind: 'failed',
        error,
      }))
      answers.set(it.partitionIndex, answer)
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

  async #read(fetched: FetchedPartition, from: Place): Promise<Fetched> {
    const { topic, partitionIndex, errorCode, divergingEpoch } = fetched
    if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE) {
      const [start] = await this.offsets(topic, [partitionIndex], 'start')
      const [end] = await this.offsets(topic, [partitionIndex], 'end')
      return { kind: 'outOfRange', start: start?.offset ?? 0, end: end?.offset ?? 0 }
    }
    checkError(errorCode, `fetch offset ${from.offset} of ${partitionName(topic, partitionIndex)}`)
    const { epoch, endOffset } = divergingEpoch
    if (endOffset >= 0) return { kind: 'diverged', next: { offset: endOffset, epoch } }
    return decode(fetched, from)
  }
}

/** The batches before a damaged one come first. The next fetch throws. */
function decode(fetched: FetchedPartition, from: Place): Fetched {
  const records: FetchedRecord[] = []
  let next = from
  let sizeBytes = 0
  try {
    for (const batch of batchesOf(fetched, from.offset, -1)) {
      const epoch = batch.source.leaderEpoch
      for (const { offset, timestampMs, key, value, headers } of batch.records) {
        records.push({ offset, epoch, timestampMs, key, value, headers })
        sizeBytes += 64 + (key?.length ?? 0) + (value?.length ?? 0)
      }
      if (batch.offsetEnd > next.offset) next = { offset: batch.offsetEnd, epoch }
      if (sizeBytes > DECODED_BYTES_MAX) break
    }
  } catch (error) {
    if (next === from || !isUnreadable(error)) throw error
  }
  return { kind: 'records', records, next }
}
