/** Applies the rules of `metadata/configs/flush-rules.ts` to a broker's metadata. */
import {
  configResourceTypes,
  COORDINATOR_TOPICS,
  emptyImage,
  flushesForGood,
  flushOf,
  flushPurposeOf,
  isRestoring,
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  topicSettings,
} from '../../metadata/index.ts'
import type { BrokerSettings, Flush, FlushPartition, MetadataImage } from '../../metadata/index.ts'

export class PartitionFlushes {
  readonly #asking = new TopicSearch()
  readonly #restoring = new TopicSearch()
  #flushing = new TopicSearch()
  /** What all topics inherited when {@link #flushing} last searched. */
  #inherited = ''

  of(
    image: MetadataImage,
    broker: BrokerSettings,
    topic: string,
    partition: FlushPartition,
  ): Flush {
    const ownSettingOf = (name: string, key = 'flush.before.ack') =>
      image.configs.ofTopic(name).get(key)?.trim().toLowerCase()
    const purpose = flushPurposeOf(topic, {
      exists: (name) => image.topics.byName(name) !== undefined,
      ownSettingOf,
      takesDeadLetters: (name) =>
        ownSettingOf(name, 'errors.deadletterqueue.group.enable') === 'true',
      findAskingTopic: () => this.#asking.find(image, (name) => ownSettingOf(name) === 'true'),
      findFlushingTopic: () => this.#findFlushingTopic(image, broker),
    })
    const { flushBeforeAck, flushMessages } = topicSettings(image.configs.ofTopic(topic), broker)
    const rackOf = (id: number) => image.cluster.broker(id)?.rack ?? null
    const isInRestore = this.#isInRestore(image, topic)
    return flushOf({ flushBeforeAck, flushMessages, purpose, isInRestore }, partition, rackOf)
  }

  #isInRestore(image: MetadataImage, topic: string): boolean {
    const isMarked = (name: string) => isRestoring(image.configs.ofTopic(name))
    if (topic !== OFFSETS_TOPIC && topic !== SHARE_STATE_TOPIC) return isMarked(topic)
    return this.#restoring.find(image, isMarked) !== undefined
  }

  #findFlushingTopic(image: MetadataImage, broker: BrokerSettings): string | undefined {
    const { flushBeforeAck, flushMessages } = topicSettings(new Map(), broker)
    const racks = Array.from(image.cluster.brokers.values(), ({ id, rack }) => [id, rack])
    const inherited = JSON.stringify([flushBeforeAck, flushMessages, racks])
    if (inherited !== this.#inherited) this.#flushing = new TopicSearch()
    this.#inherited = inherited
    return this.#flushing.find(image, (name) => {
      if (COORDINATOR_TOPICS.includes(name)) return false
      const partitions = image.topics.byName(name)?.partitions ?? []
      return partitions.some((it) => flushesForGood(this.of(image, broker, name, it)))
    })
  }
}

/** Looks only at the topics that have changed since the last search, unless its find no longer holds. */
class TopicSearch {
  #searched = emptyImage
  #found: string | undefined

  find(image: MetadataImage, matches: (topic: string) => boolean): string | undefined {
    if (this.#found !== undefined && matches(this.#found)) return this.#found
    const older = this.#searched
    if (older === image) return undefined
    this.#found = [...changedTopics(image, older)].find(matches)
    this.#searched = this.#found === undefined ? image : emptyImage
    return this.#found
  }
}

function* changedTopics(
  { configs, topics }: MetadataImage,
  older: MetadataImage,
): Generator<string> {
  for (const { resource } of configs.byKey.changedSince(older.configs.byKey))
    if (resource.type === configResourceTypes.TOPIC) yield resource.name
  // A topic that has lost its last setting is only in the older configurations.
  for (const { resource } of older.configs.byKey.addedSince(configs.byKey))
    if (resource.type === configResourceTypes.TOPIC) yield resource.name
  for (const { name } of topics.maps.byName.changedSince(older.topics.maps.byName)) yield name
}
