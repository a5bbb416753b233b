/**
 * Finds the topics whose flush behaviour a metadata change may affect indirectly. Whether a topic
 * flushes before it acknowledges can depend on the brokers' racks and on other topics: see
 * `kafka/metadata/configs/flush-rules.ts`.
 */
import { queueOfTopic, topicsOfQueue } from '#foundation/base'
import {
  flushesTransactionsIn,
  hasEnoughRacks,
  isRestoring,
  OFFSETS_TOPIC,
  racksIn,
  SHARE_STATE_TOPIC,
} from '#kafka/metadata'
import type { MetadataDelta, MetadataImage, TopicImage } from '#kafka/metadata'

/** The topics that may begin or stop to flush, although the delta does not name them. */
export function flushDependents(delta: MetadataDelta): TopicImage[] {
  const { topics } = delta.image
  const { created, removed } = delta.topics
  if (changesRacksThatCount(delta)) return [...topics]
  // The frequent changes, of leaders and in-sync replicas, end here.
  if (delta.configs.length + created.length + removed.length === 0) return []
  if (flushesTransactionsIn(delta.image) !== flushesTransactionsIn(delta.before)) return [...topics]
  const names = new Set([
    ...topicsOfSameQueues(created, delta.image),
    ...topicsOfSameQueues(removed, delta.before),
    ...(beginsOrEndsRestore(delta) ? [OFFSETS_TOPIC, SHARE_STATE_TOPIC] : []),
  ])
  return [...names].flatMap((name) => topics.byName(name) ?? [])
}

/** A broker that only restarts, or is fenced, keeps its rack. */
function changesRacksThatCount({ cluster, before, image }: MetadataDelta): boolean {
  return (
    cluster.brokers.some(
      (id) => before.cluster.broker(id)?.rack !== image.cluster.broker(id)?.rack,
    ) && [before, image].some((it) => hasEnoughRacks(racksIn(it)))
  )
}

function topicsOfSameQueues(changed: readonly TopicImage[], { topics }: MetadataImage): string[] {
  return changed
    .flatMap(({ name }) => queueOfTopic(name, (it) => topics.byName(it) !== undefined) ?? [])
    .flatMap(topicsOfQueue)
}

function beginsOrEndsRestore({ configs, topics, image, before }: MetadataDelta): boolean {
  return [...configs, ...topics.removed].some(
    ({ name }) =>
      isRestoring(image.configs.ofTopic(name)) !== isRestoring(before.configs.ofTopic(name)),
  )
}
