/**
 * The backend that runs tests against an existing Kafka cluster. It changes only the topics and
 * groups that provably belong to the test.
 */
import type { Uuid } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { DeleteTopicsRequest, MetadataRequest, MetadataResponse } from '#kafka/protocol'
import { formatAddress, KafkaError, parseBootstrap } from '#client'
import type { Address, ClusterClient } from '#client'
import { findGroup, groupOffsets, listGroups } from '#client/admin'
import type { ClusterOptions, OpenConnection, TopicOptions } from './api/cluster.ts'
import { invalid } from './arguments.ts'
import type { Backend } from './backend.ts'
import { closedError, TestClusterError } from './errors.ts'
import { Lifetime } from './lifetime.ts'
import { createTopic, deleteGroup, deleteTopics } from './observe/admin.ts'
import { readableRanges } from './observe/reading.ts'
import { SingleUseClient } from './observe/single-use-client.ts'
import { NotYet, waitFor } from './observe/wait.ts'
import { realClock } from './real-time.ts'

const TIMEOUT_MS = 30_000
const POLL_TIMEOUT_MS = 10_000
/** The version of DeleteTopics that takes topic ids (KIP-516). */
const DELETE_BY_ID_SINCE = 6

export function needsOwnCluster(what: string): TestClusterError {
  const message = `Cannot use ${what} on an existing Kafka. Declare the test with needsFaults(test) to skip it there, or pass { existing: false } to startCluster`
  return new TestClusterError('NEEDS_OWN_CLUSTER', message)
}

export class ExistingKafka implements Backend {
  readonly addresses: readonly string[]
  readonly dir = null
  readonly lifetime = new Lifetime()
  readonly timeoutMs: number
  readonly waitClock = realClock
  readonly #io = { ...nodeIo(), clock: realClock }
  readonly #bootstrap: readonly Address[]
  /** The topics that this object created. */
  readonly #topics = new Map<string, Uuid>()
  readonly #namedGroups = new Set<string>()
  readonly #olderGroups = new Set<string>()

  constructor(bootstrap: string, options: ClusterOptions) {
    const { config, dir, http, port, sasl, tls, acls, schemaRegistry } = options
    const transport = options.transport === 'memory'
    const asked = { config, dir, http, port, sasl, tls, acls, schemaRegistry, transport }
    for (const [name, value] of Object.entries(asked)) {
      if (value) throw needsOwnCluster(`the option '${name}'`)
    }
    try {
      this.#bootstrap = parseBootstrap(bootstrap)
    } catch {
      throw invalid('the address of the existing Kafka', bootstrap, 'host:port,host:port')
    }
    this.addresses = this.#bootstrap.map(formatAddress)
    this.timeoutMs = options.timeoutMs ?? TIMEOUT_MS
  }

  async start(topics: ReadonlyMap<string, TopicOptions>): Promise<void> {
    await this.#administer(`a Kafka at ${this.addresses.join(',')}`, async (client) => {
      if (((await client.any()).versionOf(DeleteTopicsRequest) ?? 0) < DELETE_BY_ID_SINCE) {
        throw new Error('It cannot delete topics by id, which needs Kafka 2.8 or later')
      }
      for (const { group } of await listGroups(client)) this.#olderGroups.add(group)
    })
    await this.createTopics(topics)
  }

  client(timeoutMs = POLL_TIMEOUT_MS): ClusterClient {
    return new SingleUseClient(this.#io, this.#bootstrap, timeoutMs)
  }

  story(): string[] {
    return [`This test runs on the existing Kafka at ${this.addresses.join(',')}.`]
  }

  /** The test has named this group. */
  noteGroup(id: string): void {
    this.#namedGroups.add(id)
  }

  async checkWritable(topic: string, client: ClusterClient): Promise<void> {
    if (await this.#owns(client, [topic])) return
    const message = `Cannot write to topic '${topic}' on an existing Kafka: this run did not create it. Name it in the option 'topics' or in createTopics`
    throw new TestClusterError('NOT_OWNED', message)
  }

  async createTopics(topics: ReadonlyMap<string, TopicOptions>): Promise<void> {
    for (const [name, options] of topics) {
      await this.#administer(`a new topic '${name}'`, async (client) => {
        try {
          this.#topics.set(name, await createTopic(client, name, options))
        } catch (error) {
          const exists = error instanceof KafkaError && error.code === 'TOPIC_ALREADY_EXISTS'
          if (!exists || this.#topics.has(name)) throw error
          const message = `Cannot create topic '${name}': the existing Kafka has it already, and it is left as it is. Choose another name, or run test files that share it one after the other`
          throw new TestClusterError('NOT_OWNED', message)
        }
      })
    }
    await this.#untilBrokersAgree([...topics.keys()], true)
  }

  configureGroup(): Promise<void> {
    return Promise.reject(needsOwnCluster('configure()'))
  }

  /** Deletes the topics and groups that belong to the test. */
  async clear(): Promise<void> {
    if (this.#topics.size === 0) return
    await this.#administer("the test's topics and groups to be deleted", async (client) => {
      try {
        for (const id of this.#namedGroups) await this.#deleteGroupIfOwned(client, id)
      } finally {
        await deleteTopics(client, [...this.#topics.values()])
      }
    })
    await this.#untilBrokersAgree([...this.#topics.keys()], false)
    this.#topics.clear()
  }

  async close(): Promise<OpenConnection[]> {
    try {
      await this.clear()
      return []
    } finally {
      this.lifetime.end(closedError())
    }
  }

  /** A named group is the test's if it is newer than the test and reads only the test's topics. */
  async #deleteGroupIfOwned(client: ClusterClient, id: string): Promise<void> {
    const group = this.#olderGroups.has(id) ? null : await findGroup(client, id)
    // During a rebalance the members' topics are not known.
    if (group === null || !['Stable', 'Empty'].includes(group.state)) return
    const assigned = group.members.flatMap(({ partitions }) => partitions)
    const read = [...assigned, ...(await groupOffsets(client, group))]
    const topics = [...new Set(read.map(({ topic }) => topic))]
    if (await this.#owns(client, topics)) await deleteGroup(client, group)
  }

  /** Compares ids, because somebody may have replaced a topic with another of the same name. */
  async #owns(client: ClusterClient, names: readonly string[]): Promise<boolean> {
    const { topics } = await client.metadata(names)
    return topics.length > 0 && topics.every((topic) => this.#isOwn(topic))
  }

  #isOwn({ name, topicId }: { name: string | null; topicId: Uuid }): boolean {
    return this.#topics.get(name ?? '') === topicId
  }

  #untilBrokersAgree(names: readonly string[], exist: boolean): Promise<void> {
    const wanted = `all brokers to ${exist ? 'serve' : 'forget'} ${names.join(', ')}`
    const request = { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false }
    return waitFor(this, { subject: null, wanted, timeoutMs: TIMEOUT_MS }, async (client) => {
      for (const { nodeId } of (await client.metadata([])).brokers) {
        const node = await client.node(nodeId)
        const { topics } = await node.send(MetadataRequest, MetadataResponse, request)
        if (topics.some((topic) => this.#isOwn(topic) !== exist))
          return new NotYet(`old metadata on broker ${nodeId}`)
      }
      // A leader answers only when it has opened the new log.
      if (exist) for (const name of names) await readableRanges(client, name, 'read_uncommitted')
      return undefined
    })
  }

  #administer(wanted: string, work: (client: ClusterClient) => Promise<void>): Promise<void> {
    return waitFor(this, { subject: null, wanted, timeoutMs: TIMEOUT_MS, isWrite: true }, work)
  }
}
