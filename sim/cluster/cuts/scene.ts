/** What all parts of a run with aimed power cuts share, and what they see inside the nodes. */
import type { TopicPartition } from '#foundation/base'
import type { PartitionImage } from '#kafka/metadata'
import type { ClusterProfile } from '../profile.ts'
import { promisesFlush } from '../racks.ts'
import { ClusterScene } from '../scene.ts'
import { Router } from '../transactions/router.ts'
import { clientOf } from '../workload.ts'

export const GROUP = 'billing'
const REQUEST_MS = 4_000

export class Scene extends ClusterScene<ClusterProfile> {
  readonly nodeIds = this.profile.nodes.map(({ id }) => id)
  /** From a power cut to the end of its checks. Nobody writes then. */
  isCut = false
  readonly #minIsr = this.profile.nodes[0]?.properties.get('min.insync.replicas')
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
    return this.views.every(({ image }) => promisesFlush(image, of, this.#minIsr))
  }

  /** A replica that flushes although the manual says that it does not, or the other way round. */
  findWrongFlush(of: TopicPartition): number | undefined {
    const isPromised = this.promisesFlush(of)
    return this.stateOf(of)?.replicas.find(
      (id) => this.#logOn(id, of)?.config.flushBeforeAck === !isPromised,
    )
  }

  #logOn(nodeId: number, { topic, partition }: TopicPartition) {
    const stored = this.cluster.node(nodeId)?.running?.parts.logs.get(topic, partition)
    const isCurrent = stored?.topicId === this.views[0]?.image.topics.byName(topic)?.id
    return isCurrent && stored?.openedLog?.isUsable === true ? stored.openedLog : null
  }
}
