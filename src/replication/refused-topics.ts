import type { Telemetry } from '../io/index.ts'
import { topicRefusal } from '../metadata/index.ts'
import type { MetadataImage } from '../metadata/index.ts'

interface RefusedTopicsEnv {
  readonly telemetry: Telemetry
  image(): MetadataImage
}

/** The topics whose replicas this broker must not open, such as tiered ones. */
export class RefusedTopics {
  readonly #env: RefusedTopicsEnv
  /** The settings whose refusal has been logged. A change of them makes a new object. */
  readonly #loggedConfigs = new WeakSet<object>()

  constructor(env: RefusedTopicsEnv) {
    this.#env = env
  }

  /** Why the topic is refused, and what the operator can do. Null if it is not. */
  refusalReason(topic: string): string | null {
    const refusal = topicRefusal(this.#env.image().configs.ofTopic(topic))
    return refusal && `Cannot lead or follow the topic ${topic}: ${refusal}`
  }

  has(topic: string): boolean {
    return this.refusalReason(topic) !== null
  }

  /** Logs the reason once for all partitions of the topic. */
  logRefusalOnce(topic: string): void {
    const topicConfigs = this.#env.image().configs.ofTopic(topic)
    const reason = this.refusalReason(topic)
    if (reason === null || this.#loggedConfigs.has(topicConfigs)) return
    this.#loggedConfigs.add(topicConfigs)
    this.#env.telemetry.log('error', 'replica.refused', reason, { topic })
  }
}
