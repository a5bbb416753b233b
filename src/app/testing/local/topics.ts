/** Creates and places the topics of a local cluster. */
import { OFFSETS_TOPIC } from '#kafka/metadata'
import type { TopicOptions } from '../api/cluster.ts'
import { createTopic } from '../observe/admin.ts'
import type { Administered } from './nodes.ts'

export class LocalTopics {
  readonly #cluster: Administered
  readonly #hasRacks: boolean
  /** The options with which the test has created the present topics. */
  readonly #given = new Map<string, TopicOptions>()
  /** The topics that the last reset made only because consumers read them. */
  #kept = new Set<string>()

  constructor(cluster: Administered, hasRacks: boolean) {
    this.#cluster = cluster
    this.#hasRacks = hasRacks
  }

  async create(topics: ReadonlyMap<string, TopicOptions>): Promise<void> {
    await this.#cluster.administer(async (client) => {
      for (const [name, options] of topics) {
        // A test that creates its topic after each reset need not know who still reads it.
        const isSame = textOf(options) === textOf(this.#given.get(name))
        if (isSame && this.#kept.delete(name)) continue
        await createTopic(client, name, options, this.#placement())
        this.#given.set(name, options)
      }
    })
    await this.#cluster.nodes.waitForMetadata((image) =>
      [...topics.keys()].every((name) => image.topics.byName(name)),
    )
  }

  /**
   * For a reset, when all topics are deleted.
   *
   * @param read the number of partitions of each topic that connected consumers read
   */
  async createAgain(
    initial: ReadonlyMap<string, TopicOptions>,
    read: ReadonlyMap<string, number>,
  ): Promise<void> {
    const kept = [...read]
      .filter(([name]) => !initial.has(name))
      .map(([name, partitions]) => [name, this.#given.get(name) ?? { partitions }] as const)
    this.#given.clear()
    this.#kept.clear()
    await this.create(new Map([...initial, ...kept]))
    this.#kept = new Set(kept.map(([name]) => name))
  }

  /**
   * The brokers for new replicas, with the group coordinator last. With random placement, a test
   * that kills a leader would also kill the coordinator in some of its runs.
   */
  #placement(): number[] | null {
    const { image, brokers } = this.#cluster.nodes
    const ids = brokers.map(({ id }) => id)
    if (this.#hasRacks || !ids.every((id) => image?.cluster.isAlive(id))) return null
    const coordinator = image?.topics.byName(OFFSETS_TOPIC)?.partitions[0]?.leader
    return ids.sort((a, b) => Number(a === coordinator) - Number(b === coordinator))
  }
}

/** A topic that a client has made is kept with its number of partitions, by default 1. */
function textOf({ partitions = 1, replicationFactor, config = {} }: TopicOptions = {}): string {
  return JSON.stringify([partitions, replicationFactor, config])
}
