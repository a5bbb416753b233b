import type { TopicLayout } from '#broker/http'
import type { ClusterClient } from '#client'
import { completeTopics, gatherTopics } from '#operations/doctor'
import type { TopicFacts } from '#operations/doctor'

/** Sends a GET to the node that serves this console. */
type AskOwnNode = (path: string) => Promise<unknown>

/** Reads all topics that one user sees, and reads them again only if a topic has changed. */
export class AllTopics {
  readonly #ask: AskOwnNode
  #known: { readonly version: number; readonly topics: readonly TopicFacts[] } | null = null

  constructor(ask: AskOwnNode) {
    this.#ask = ask
  }

  async read(client: ClusterClient): Promise<readonly TopicFacts[]> {
    // The version comes first, so a change during the read is found next time.
    const version = await this.#version()
    if (this.#known?.version === version) return this.#known.topics
    const topics =
      (await this.#readQuickly(client, version).catch(() => null)) ??
      (await gatherTopics(client, null, { skipsDenied: true }))
    this.#known = { version, topics }
    return topics
  }

  /** One topic's settings stand for those of many. So the result is null if anything has changed meanwhile. */
  async #readQuickly(client: ClusterClient, version: number): Promise<TopicFacts[] | null> {
    if (Number.isNaN(version)) return null
    const layouts = (await this.#ask('/console/node/topics')) as TopicLayout[]
    const topics = await completeTopics(client, layouts)
    return (await this.#version()) === version ? topics : null
  }

  /** NaN if the node is not ready. Its Kafka port may still answer then. */
  async #version(): Promise<number> {
    return (await this.#ask('/console/node/topics-version').catch(() => NaN)) as number
  }
}
