/**
 * Determines whether a partition must flush before it acknowledges. It gathers the topic's
 * settings, purpose and restore state and the brokers' racks from the metadata image, and lets
 * `kafka/metadata/configs/flush-rules.ts` decide.
 */
import {
  configResourceTypes,
  emptyImage,
  flushOf,
  flushPurposeOf,
  isRestoring,
  OFFSETS_TOPIC,
  racksIn,
  SHARE_STATE_TOPIC,
  topicSettings,
} from '#kafka/metadata'
import type { BrokerSettings, Flush, FlushPartition, MetadataImage, Racks } from '#kafka/metadata'

export class PartitionFlushes {
  readonly #restoring = new TopicSearch()
  readonly #racks = new WeakMap<MetadataImage['cluster'], Racks>()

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
    })
    const { flushBeforeAck, flushMessages, minInsyncReplicas } = topicSettings(
      image.configs.ofTopic(topic),
      broker,
    )
    const racks = this.#racks.get(image.cluster) ?? racksIn(image)
    this.#racks.set(image.cluster, racks)
    const isInRestore = this.#isInRestore(image, topic)
    return flushOf(
      { name: topic, flushBeforeAck, flushMessages, minInsyncReplicas, purpose, isInRestore },
      partition,
      racks,
    )
  }

  #isInRestore(image: MetadataImage, topic: string): boolean {
    const isMarked = (name: string) => isRestoring(image.configs.ofTopic(name))
    if (topic !== OFFSETS_TOPIC && topic !== SHARE_STATE_TOPIC) return isMarked(topic)
    return this.#restoring.find(image, isMarked) !== undefined
  }
}

/** Looks only at the settings that have changed since the last search, unless its find no longer holds. */
class TopicSearch {
  #searched = emptyImage
  #found: string | undefined

  find(image: MetadataImage, matches: (topic: string) => boolean): string | undefined {
    if (this.#found !== undefined && matches(this.#found)) return this.#found
    const older = this.#searched
    if (older === image) return undefined
    this.#found = [...reconfiguredTopics(image, older)].find(matches)
    this.#searched = this.#found === undefined ? image : emptyImage
    return this.#found
  }
}

function* reconfiguredTopics({ configs }: MetadataImage, older: MetadataImage): Generator<string> {
  for (const { resource } of configs.byKey.changedSince(older.configs.byKey))
    if (resource.type === configResourceTypes.TOPIC) yield resource.name
}
