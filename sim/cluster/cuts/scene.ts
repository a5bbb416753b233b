/** What all parts of a run with aimed power cuts share, and what they see inside the nodes. */
import type { TopicPartition } from '../../../src/base/index.ts'
import type { MetadataImage, PartitionImage } from '../../../src/metadata/index.ts'
import type { ClusterProfile } from '../profile.ts'
import { ClusterScene } from '../scene.ts'
import { Router } from '../transactions/router.ts'
import { clientOf } from '../workload.ts'

export const GROUP = 'billing'
const REQUEST_MS = 4_000

export class Scene extends ClusterScene<ClusterProfile> {
  readonly nodeIds = this.profile.nodes.map(({ id }) => id)
  /** From a power cut to the end of its checks. Nobody writes then. */
  isCut = false
  readonly #machine = this.world.machine('operators')

  router(name: string): Router {
    return new Router(clientOf(this.#machine.process(name), REQUEST_MS), this.nodeIds)
  }

  /** The metadata of the running nodes, the newest first. */
  get views() {
    const views = this.cluster.nodes.flatMap(({ running }) => running?.metadata ?? [])
    return views.sort((a, b) => b.offsetLast - a.offsetLast)
  }

  stateOf({ topic, partition }: TopicPartition): PartitionImage | undefined {
    return this.views[0]?.image.topics.byName(topic)?.partitions[partition]
  }

  logEndOf(of: TopicPartition): number {
    return this.#logOn(this.stateOf(of)?.leader ?? -1, of)?.logEnd ?? Infinity
  }

  /** Below this offset, each replica that runs or is in sync has flushed its log. */
  durableEndOf(of: TopicPartition): number {
    const { replicas = [], isr = [] } = this.stateOf(of) ?? {}
    const holders = replicas.filter((id) => isr.includes(id) || this.cluster.node(id)?.isAlive)
    const ends = holders.map((id) => this.#logOn(id, of)?.durableEnd ?? 0)
    return ends.length === 0 ? 0 : Math.min(...ends)
  }

  /** The manual says that the partition flushes before it acknowledges, by the metadata of every node. */
  promisesFlush(of: TopicPartition): boolean {
    return this.views.every(({ image }) => promisesFlush(image, of))
  }

  #logOn(nodeId: number, { topic, partition }: TopicPartition) {
    const stored = this.cluster.node(nodeId)?.running?.parts.logs.get(topic, partition)
    const isCurrent = stored?.topicId === this.views[0]?.image.topics.byName(topic)?.id
    return isCurrent && stored?.openedLog?.isUsable === true ? stored.openedLog : null
  }
}

/** The table of docs/concepts/durability.md. It shares no code with the nodes' rule. */
function promisesFlush(image: MetadataImage, { topic, partition }: TopicPartition): boolean {
  const own = image.configs.ofTopic(topic)
  if (own.get('flush.before.ack') === 'true' || own.get('flush.messages') === '1') return true
  const state = image.topics.byName(topic)?.partitions[partition]
  if (state === undefined) return false
  return [state.addingReplicas, state.removingReplicas].some((others) => {
    const replicas = state.replicas.filter((id) => !others.includes(id))
    return new Set(replicas.map((id) => image.cluster.broker(id)?.rack)).size === 1
  })
}
