/**
 * The response of `/health/in-sync`: has this node caught up since it started, so that another node
 * may be stopped? The route needs no login, so its reasons count replicas and name no topic.
 */
import { unsupportedTopicReason } from '#kafka/metadata'
import type { MetadataImage, PartitionImage } from '#kafka/metadata'
import type { ServedNode } from './route.ts'

/** What the rule needs to know of a node that serves. */
export interface Standing {
  readonly nodeId: number
  readonly image: MetadataImage
  /** The node follows a leader of the quorum, or is one, and has all that is committed. */
  readonly isMetadataCurrent: boolean
  /** The epoch with which this process has registered. Null on a node that is only a controller. */
  readonly brokerEpoch: number | null
  readonly failedDirCount: number
  /** Replicas whose log cannot be created or opened. */
  readonly unopenedCount: number
}

/** Remembers the first yes. Otherwise one node's failure could make all the others unready. */
export class InSyncLatch {
  #hasCaughtUp = false

  /** Null if the node serves, and has been found in sync since its start. */
  whyNot(node: ServedNode): string | null {
    const notReady = node.whyNotReady()
    if (notReady !== null || this.#hasCaughtUp) return notReady
    const reason = whyBehind({
      nodeId: node.nodeId,
      image: node.image(),
      isMetadataCurrent: node.isMetadataCurrent(),
      brokerEpoch: node.brokerEpoch(),
      failedDirCount: node.logs.dirs.filter(({ failure }) => failure !== null).length,
      unopenedCount: node.partitions()?.openFailures().length ?? 0,
    })
    this.#hasCaughtUp = reason === null
    return reason
  }
}

/** Null if the node has no lag in the metadata log, and is in every in-sync set that it can join. */
export function whyBehind(standing: Standing): string | null {
  const { nodeId, image, isMetadataCurrent, brokerEpoch } = standing
  if (!isMetadataCurrent) return 'waiting for the metadata log from a leader of the quorum'
  if (brokerEpoch === null) return null
  // Until the registration of this process, the in-sync sets speak of the process before it.
  if (image.cluster.broker(nodeId)?.epoch !== brokerEpoch || !image.cluster.isActive(nodeId)) {
    return 'waiting for the controller to unfence this broker'
  }
  const { counted, behind, refused } = countReplicas(image, nodeId)
  if (behind === 0) return null
  const obstacles = [
    [standing.failedDirCount, 'failed log directories'],
    [standing.unopenedCount, 'logs that cannot be opened'],
    [refused, 'replicas of topics that this version cannot serve'],
  ] as const
  const found = obstacles.flatMap(([count, what]) => (count > 0 ? `${what}: ${count}` : []))
  const lag = `not in the in-sync set of ${behind} of its ${counted} partitions`
  if (found.length === 0) return `catching up: ${lag}`
  return `${lag}, and waiting may not help (${found.join(', ')}). The node's log has the cause`
}

function countReplicas({ topics, configs }: MetadataImage, nodeId: number) {
  const counts = { counted: 0, behind: 0, refused: 0 }
  for (const { name, partitions } of topics) {
    let behind = 0
    for (const partition of partitions) {
      if (!isCounted(partition, nodeId)) continue
      counts.counted += 1
      if (!partition.isr.includes(nodeId)) behind += 1
    }
    counts.behind += behind
    if (behind > 0 && unsupportedTopicReason(configs.ofTopic(name)) !== null)
      counts.refused += behind
  }
  return counts
}

/** Nobody can catch up without a leader, and no write depends yet on a replica that is being added. */
function isCounted({ leader, replicas, addingReplicas }: PartitionImage, nodeId: number): boolean {
  return leader >= 0 && replicas.includes(nodeId) && !addingReplicas.includes(nodeId)
}
