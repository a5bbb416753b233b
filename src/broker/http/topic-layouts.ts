/**
 * Describes all topics in one HTTP response. Over Kafka's protocol, a thousand topics cost the
 * console sixty requests.
 */
import { COORDINATOR_TOPICS, defaultMinIsrOfTopic } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { seesTopic } from './access.ts'
import type { HttpCaller } from './access.ts'
import { objectJson } from './reporting.ts'

export interface TopicLayout {
  readonly topic: string
  readonly isInternal: boolean
  /** A topic, perhaps this one, for which DescribeConfigs gives the caller the same answer. */
  readonly settingsOf: string
  readonly partitions: ReadonlyArray<{
    readonly partition: number
    readonly leader: number
    readonly replicas: readonly number[]
    readonly inSync: readonly number[]
  }>
}

/** The text of a {@link TopicLayout} for each topic that the visitor may describe, in no order, in pieces. */
export function* topicLayoutsJson(
  image: MetadataImage,
  visitor: HttpCaller | null,
): Generator<string> {
  // In an image, topics with equal settings mostly share one object.
  const examplesByMinIsr = new Map<number, Map<object | 'hidden', string>>()
  let separator = ''
  yield '['
  for (const { name: topic, partitions } of image.topics) {
    if (!seesTopic(visitor, topic)) continue
    const isHidden =
      visitor?.access?.isAuthorizedUnaudited('DESCRIBE_CONFIGS', 'TOPIC', topic) === false
    const settings = isHidden ? 'hidden' : image.configs.ofTopic(topic)
    const minIsr = defaultMinIsrOfTopic(partitions)
    const examples = examplesByMinIsr.getOrInsertComputed(minIsr, () => new Map())
    const settingsOf = examples.getOrInsert(settings, topic)
    const isInternal = COORDINATOR_TOPICS.includes(topic)
    const rows: TopicLayout['partitions'] = partitions.map(({ index, leader, replicas, isr }) => ({
      partition: index,
      leader,
      replicas,
      inSync: isr,
    }))
    yield separator
    yield* objectJson({ topic, isInternal, settingsOf }, 'partitions', rows)
    separator = ','
  }
  yield ']'
}
