/** Asks brokers whether a queue has shared state. The queues of a process share these requests. */
import type { Uuid } from '../../base/index.ts'
import { checkError, KafkaError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { within } from '../../io/index.ts'
import { errorCodes, MetadataRequest, MetadataResponse } from '../../protocol/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { Batcher } from './batcher.ts'

/** A broker hides a topic from a user without rights, whether it exists or not. */
export type Finding = { readonly topicId: Uuid } | 'absent' | 'hidden'

/** How long the answer of one broker waits for those of the others. */
const OTHER_ANSWERS_MS = 500

const batchers = new WeakMap<NodeConnection, Batcher<string, Decoded<typeof MetadataResponse>>>()

export class TopicFinder {
  readonly #client: ClusterClient
  readonly #topic: string
  #brokerIds: readonly number[] = []

  constructor(client: ClusterClient, topic: string) {
    this.#client = client
    this.#topic = topic
  }

  /** @param turn picks the broker. Throws the client's errors. */
  async askOne(turn: number): Promise<Finding> {
    const ids = await this.#knownBrokers()
    return this.#ask(ids[turn % ids.length] ?? -1)
  }

  /** One broker may not have heard of a new topic. Throws the client's errors if none answers. */
  async askAll(): Promise<Finding> {
    const asked = (await this.#knownBrokers()).map((id) => this.#ask(id))
    const first = await Promise.any(asked).catch(({ errors }: AggregateError) => {
      this.#brokerIds = []
      throw errors[0] ?? new KafkaError(errorCodes.BROKER_NOT_AVAILABLE, 'find a broker')
    })
    if (first !== 'absent') return first
    const all = await Promise.all(
      asked.map((it) => within(this.#client.io.clock, OTHER_ANSWERS_MS, it)),
    )
    return all.find((it) => it !== null && it !== 'absent') ?? 'absent'
  }

  async #knownBrokers(): Promise<readonly number[]> {
    if (this.#brokerIds.length === 0) this.#noteBrokers(await this.#client.metadata([]))
    return this.#brokerIds
  }

  #noteBrokers({ brokers }: Decoded<typeof MetadataResponse>): void {
    this.#brokerIds = brokers.map(({ nodeId }) => nodeId).sort((one, other) => one - other)
  }

  async #ask(brokerId: number): Promise<Finding> {
    const node = await this.#client.node(brokerId)
    const answer = await this.#batcherOf(node).add(this.#topic).outcome
    this.#noteBrokers(answer)
    const topic = answer.topics.find(({ name }) => name === this.#topic)
    if (topic === undefined || topic.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) {
      return 'absent'
    }
    if (topic.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED) return 'hidden'
    checkError(topic.errorCode, `describe topic '${this.#topic}'`)
    return { topicId: topic.topicId }
  }

  #batcherOf(node: NodeConnection): Batcher<string, Decoded<typeof MetadataResponse>> {
    const batcher =
      batchers.get(node) ??
      new Batcher(this.#client.io.clock, (names: readonly string[]) =>
        node.send(MetadataRequest, MetadataResponse, {
          topics: Array.from(new Set(names), (name) => ({ name })),
          allowAutoTopicCreation: false,
        }),
      )
    batchers.set(node, batcher)
    return batcher
  }
}
