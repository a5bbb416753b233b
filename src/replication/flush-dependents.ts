/** Whether a topic flushes may depend on other topics: see `metadata/configs/flush-rules.ts`. */
import { queueOfTopic, topicsOfQueue } from '../base/index.ts'
import {
  COORDINATOR_TOPICS,
  isRestoring,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../metadata/index.ts'
import type { MetadataDelta, MetadataImage, TopicImage } from '../metadata/index.ts'

/** The topics that may begin or stop to flush, although the delta does not name them. */
export function flushDependents(delta: MetadataDelta): TopicImage[] {
  const { topics } = delta.image
  const mayFollow = [TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC].some((it) => topics.byName(it))
  const names = new Set([
    ...topicsOfSameQueues(delta.topics.created, delta.image),
    ...topicsOfSameQueues(delta.topics.removed, delta.before),
    ...((mayFollow && mayChangeAnyFlush(delta)) || beginsOrEndsRestore(delta)
      ? COORDINATOR_TOPICS
      : []),
  ])
  return [...names].flatMap((name) => topics.byName(name) ?? [])
}

function topicsOfSameQueues(changed: readonly TopicImage[], { topics }: MetadataImage): string[] {
  return changed
    .flatMap(({ name }) => queueOfTopic(name, (it) => topics.byName(it) !== undefined) ?? [])
    .flatMap(topicsOfQueue)
}

/** False for the frequent changes: of leaders and in-sync replicas. */
function mayChangeAnyFlush({ configs, topics, cluster, image, before }: MetadataDelta): boolean {
  return (
    configs.length > 0 ||
    topics.removed.length > 0 ||
    topics.partitions.some((it) => it.partition.replicas.join() !== it.before?.replicas.join()) ||
    cluster.brokers.some((id) => image.cluster.broker(id)?.rack !== before.cluster.broker(id)?.rack)
  )
}

function beginsOrEndsRestore({ configs, topics, image, before }: MetadataDelta): boolean {
  return [...configs, ...topics.removed].some(
    ({ name }) =>
      isRestoring(image.configs.ofTopic(name)) !== isRestoring(before.configs.ofTopic(name)),
  )
}
