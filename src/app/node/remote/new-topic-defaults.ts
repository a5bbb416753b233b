/**
 * Delays the creation of topics with the default replication factor while a cluster starts. That
 * default follows the number of registered brokers, and a user's topic keeps the replicas with
 * which it is created. After the delay, the controller refuses the creation as long as there are
 * fewer brokers than voters.
 */
import { LogLimiter, sleep } from '#foundation/io'
import { fewerReplicasWarning, withReplicaDefaults } from '#kafka/metadata'
import type { BrokerSettings, ReplicationKey } from '#kafka/metadata'
import { settingsForNewTopics } from '#broker/controller'
import type { NodeCore } from '../node-core.ts'

/** From this node's first contact with a controller. Clients wait 30 s for an answer by default. */
const WAIT_MS = 10_000
const POLL_MS = 100
const LOG_EVERY_MS = 60_000

type Sources = Pick<NodeCore, 'io' | 'config' | 'quorum' | 'metadata' | 'teardown'>

export class NewTopicDefaults {
  readonly #core: Sources
  readonly #limiter: LogLimiter
  #waitEndMs = Infinity

  constructor(core: Sources) {
    const { clock, telemetry } = core.io
    this.#core = core
    this.#limiter = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
    const endIn = (delayMs: number): void => {
      this.#waitEndMs = Math.min(this.#waitEndMs, clock.monotonicMs() + delayMs)
    }
    // It rejects when the node stops.
    core.quorum.whenCaughtUp().then(
      () => endIn(WAIT_MS),
      () => endIn(0),
    )
    core.teardown.push(() => endIn(0))
  }

  /** Resolves with the settings for a new topic that gets its number of replicas from `key`. */
  async whenSettled(key: ReplicationKey): Promise<BrokerSettings> {
    const { clock } = this.#core.io
    while (clock.monotonicMs() < this.#waitEndMs && this.#mayRise(key)) await sleep(clock, POLL_MS)
    const { quorum } = this.#core
    const settings = this.#settings(quorum.voters.length)
    const warning = key === 'default.replication.factor' ? fewerReplicasWarning(settings) : null
    if (warning !== null) this.#limiter.log('warn', 'topic.fewer_replicas', warning)
    return settings
  }

  #settings(voterCount?: number): BrokerSettings {
    const { image, settings } = this.#core.metadata
    return settingsForNewTopics(image.cluster, settings, voterCount)
  }

  /** No metadata tells a voter's roles, so each one that is no broker yet may become one. */
  #mayRise(key: ReplicationKey): boolean {
    const { config, quorum, metadata } = this.#core
    const { brokers } = metadata.image.cluster
    const expectsBrokers =
      quorum.voters.some(({ id }) => !brokers.has(id)) ||
      brokers.size < config.bootstrapServers.length
    const highest = withReplicaDefaults(metadata.settings, Infinity).get(key)
    return expectsBrokers && this.#settings().get(key) < highest
  }
}
