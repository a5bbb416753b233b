/**
 * Checks whether the topic that stores a queue's shared state (machine.ts) exists. All queues of a
 * process share the Metadata requests.
 */
import type { Uuid } from '#foundation/base'
import { within } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError, lookUpTopic } from '#client'
import type { ClusterClient } from '#client'

/**
 * With `unauthorized`, the topic may or may not exist: a broker returns TOPIC_AUTHORIZATION_FAILED
 * in both cases.
 */
export type TopicPresence = { readonly topicId: Uuid } | 'absent' | 'unauthorized'

/** How long to wait for the other brokers after the first has reported the topic as absent. */
const OTHER_RESPONSES_MS = 500

export class TopicExistenceChecker {
  readonly #client: ClusterClient
  readonly #topic: string
  #brokerIds: readonly number[] = []

  constructor(client: ClusterClient, topic: string) {
    this.#client = client
    this.#topic = topic
  }

  /** Queries one broker, chosen round-robin by `round`. Throws the client's errors. */
  async queryOneBroker(round: number): Promise<TopicPresence> {
    const ids = await this.#getBrokerIds()
    return this.#queryBroker(ids[round % ids.length] ?? -1)
  }

  /**
   * Queries all brokers, because one may have stale metadata. Throws the client's errors if none
   * responds.
   */
  async queryAllBrokers(): Promise<TopicPresence> {
    const queries = (await this.#getBrokerIds()).map((id) => this.#queryBroker(id))
    const first = await Promise.any(queries).catch(({ errors }: AggregateError) => {
      this.#brokerIds = []
      throw errors[0] ?? new KafkaError(errorCodes.BROKER_NOT_AVAILABLE, 'find a broker')
    })
    if (first !== 'absent') return first
    const results = await Promise.all(
      queries.map((it) => within(this.#client.io.clock, OTHER_RESPONSES_MS, it)),
    )
    return results.find((it) => it !== null && it !== 'absent') ?? 'absent'
  }

  async #getBrokerIds(): Promise<readonly number[]> {
    if (this.#brokerIds.length === 0) this.#updateBrokerIds(await this.#client.metadata([]))
    return this.#brokerIds
  }

  #updateBrokerIds({ brokers }: { brokers: ReadonlyArray<{ nodeId: number }> }): void {
    this.#brokerIds = brokers.map(({ nodeId }) => nodeId).sort((one, other) => one - other)
  }

  async #queryBroker(brokerId: number): Promise<TopicPresence> {
    const node = await this.#client.node(brokerId)
    const response = await lookUpTopic(this.#client.io.clock, node, this.#topic)
    this.#updateBrokerIds(response)
    const { topic } = response
    if (topic === undefined || topic.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) {
      return 'absent'
    }
    if (topic.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED) return 'unauthorized'
    checkError(topic.errorCode, `describe topic '${this.#topic}'`)
    return { topicId: topic.topicId }
  }
}
