import type { Telemetry } from '#foundation/io'
import { configResourceTypes, emptyImage, isOnlyStamped, MetadataLoader } from '#kafka/metadata'
import type {
  BrokerSettings,
  CommittedBatch,
  MetadataDelta,
  MetadataImage,
  MetadataRecord,
  Provenance,
} from '#kafka/metadata'
import type { AnyCoordinator } from '#broker/coordinators/runtime'
import type { MetadataListener } from '#broker/quorum'
import type { Partitions } from '#broker/replication'
import { reportChange } from '../reports/cluster-events.ts'
import { reportIneffectiveSettings } from '../reports/ineffective-settings.ts'

/** The modules that act on changed metadata. */
export interface Subscribers {
  readonly partitions: Partitions
  readonly coordinators: readonly AnyCoordinator[]
}

/**
 * Applies the committed metadata log and notifies partitions and coordinators of changes
 * (BrokerMetadataPublisher in Apache Kafka). Before {@link follow} it only updates the image, so
 * that a starting broker does not act on old states.
 */
export class MetadataFollower implements MetadataListener {
  readonly #loader = new MetadataLoader()
  readonly #nodeId: number
  readonly #telemetry: Telemetry
  #fixed: BrokerSettings
  #settings: BrokerSettings
  #subscribers: Subscribers | null = null
  readonly #following = Promise.withResolvers<void>()
  readonly #waiting = new Set<(delta: MetadataDelta) => void>()

  /** @param settings the static configuration; dynamic values override it */
  constructor(nodeId: number, settings: BrokerSettings, telemetry: Telemetry) {
    this.#telemetry = telemetry
    this.#nodeId = nodeId
    this.#fixed = settings.withNodeId(nodeId)
    this.#settings = this.#fixed
  }

  get image(): MetadataImage {
    return this.#loader.image
  }

  get offsetLast(): number {
    return this.#loader.offsetLast
  }

  /** The node's configuration, including dynamic values. */
  get settings(): BrokerSettings {
    return this.#settings
  }

  /** Replaces a port 0 by the bound one, because commands find these listeners by DescribeConfigs. */
  showBoundPort(key: 'http.listener' | 'schema.registry.listener', port: number): void {
    const given = this.#fixed.get(key)?.trim() ?? ''
    if (!given.endsWith(':0')) return
    const bound = `${given.slice(0, -1)}${port}`
    this.#fixed = this.#fixed.withStatic(key, bound)
    this.#settings = this.#settings.withStatic(key, bound)
  }

  /** Resolves at {@link follow}, when the node has caught up with the cluster. */
  get following(): Promise<void> {
    return this.#following.promise
  }

  /** Resolves when the image satisfies the predicate. */
  when(isAsWanted: (image: MetadataImage) => boolean): Promise<void> {
    if (isAsWanted(this.image)) return Promise.resolve()
    return new Promise((resolve) => {
      const listener = (): void => {
        if (!isAsWanted(this.image)) return
        this.#waiting.delete(listener)
        resolve()
      }
      this.#waiting.add(listener)
    })
  }

  /** Calls `listener` after every change of the image, for as long as the node runs. */
  onChange(listener: (delta: MetadataDelta) => void): void {
    this.#waiting.add(listener)
  }

  load(batches: readonly CommittedBatch[]): void {
    const delta = this.#loader.load(batches)
    if (delta !== null) this.#apply(delta)
  }

  loadSnapshot(records: Iterable<MetadataRecord>, provenance: Provenance): void {
    this.#apply(this.#loader.loadSnapshot(records, provenance))
  }

  /** Gives the subscribers the current state, and from then on every change. */
  follow(subscribers: Subscribers): void {
    this.#subscribers = subscribers
    const configs = Array.from(this.image.configs.resources(), ({ resource }) => resource)
    this.#reportSettings({ before: emptyImage, image: this.image, configs })
    subscribers.partitions.start(this.image)
    for (const coordinator of subscribers.coordinators) {
      const partitions = this.image.topics.byName(coordinator.topic.name)?.partitions ?? []
      for (const { index, leader, leaderEpoch } of partitions) {
        if (leader === this.#nodeId) coordinator.onElected(index, leaderEpoch)
      }
    }
    this.#following.resolve()
  }

  #reportSettings(change: Pick<MetadataDelta, 'before' | 'image' | 'configs'>): void {
    const node = { id: this.#nodeId, settings: this.#settings, telemetry: this.#telemetry }
    reportIneffectiveSettings(change, node)
  }

  #apply(delta: MetadataDelta): void {
    const { before, image } = delta
    const configs = delta.configs.filter((it) => !isOnlyStamped(before.configs, image.configs, it))
    this.#publish(configs.length < delta.configs.length ? { ...delta, configs } : delta)
    for (const listener of this.#waiting) listener(delta)
  }

  #publish(delta: MetadataDelta): void {
    const touchesBrokers = delta.configs.some(({ type }) => type === configResourceTypes.BROKER)
    if (touchesBrokers || delta.before.provenance.offsetLast < 0) {
      const { configs } = delta.image
      this.#settings = this.#fixed.withDynamic(
        configs.ofBroker(this.#nodeId),
        configs.ofDefaultBroker(),
      )
    }
    if (this.#subscribers === null) return
    reportChange(delta, this.#telemetry)
    this.#reportSettings(delta)
    const { partitions, coordinators } = this.#subscribers
    partitions.applyDelta(delta)
    const coordinatorOf = (name: string) => coordinators.find(({ topic }) => topic.name === name)
    // Resign first: if the same delta recreates the topic, its leader epochs restart at 0.
    for (const topic of delta.topics.removed) {
      const coordinator = coordinatorOf(topic.name)
      if (coordinator === undefined) continue
      for (const { index } of topic.partitions) coordinator.onResigned(index)
    }
    for (const { topic, partition } of delta.topics.partitions) {
      const { index, leader, leaderEpoch } = partition
      if (leader === this.#nodeId) coordinatorOf(topic.name)?.onElected(index, leaderEpoch)
      else coordinatorOf(topic.name)?.onResigned(index)
    }
    for (const coordinator of coordinators) coordinator.onTopicsDeleted(delta.topics.removed)
  }
}
