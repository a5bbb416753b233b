import type { Telemetry } from '#foundation/io'
import { unsupportedTopicReason } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'

interface UnsupportedTopicsEnv {
  readonly telemetry: Telemetry
  image(): MetadataImage
}

/**
 * Identifies the topics whose configuration this broker does not support, such as topics with
 * tiered storage. The broker refuses to open their replicas.
 */
export class UnsupportedTopics {
  readonly #env: UnsupportedTopicsEnv
  /**
   * The topic configurations that were logged as unsupported, by object identity. A configuration
   * change creates a new object, so the error is then logged again.
   */
  readonly #loggedConfigs = new WeakSet<object>()

  constructor(env: UnsupportedTopicsEnv) {
    this.#env = env
  }

  /** Returns why the topic is unsupported and what the operator can do; null if it is supported. */
  unsupportedReason(topic: string): string | null {
    const reason = unsupportedTopicReason(this.#env.image().configs.ofTopic(topic))
    return reason && `Cannot lead or follow the topic ${topic}: ${reason}`
  }

  has(topic: string): boolean {
    return this.unsupportedReason(topic) !== null
  }

  /** Logs the reason once for all partitions of the topic. */
  logUnsupportedOnce(topic: string): void {
    const topicConfigs = this.#env.image().configs.ofTopic(topic)
    const reason = this.unsupportedReason(topic)
    if (reason === null || this.#loggedConfigs.has(topicConfigs)) return
    this.#loggedConfigs.add(topicConfigs)
    this.#env.telemetry.log('error', 'replica.refused', reason, { topic })
  }
}
