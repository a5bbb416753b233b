/** Records when each node had which metadata image, and judges responses by these images. */
import type { World } from '#foundation/simulated'
import type { MetadataImage } from '#kafka/metadata'
import type { Cluster } from '../cluster/cluster.ts'
import { Violation } from '../violation.ts'
import { allows } from './model.ts'
import type { Action } from './model.ts'

export class Witness {
  /** Values of records that a node has refused to write. */
  readonly refusedWrites = new Set<string>()
  readonly #histories = new Map<number, { fromMs: number; image: MetadataImage }[]>()
  readonly #allowsWithoutAcl: boolean

  constructor(world: World, cluster: Cluster, allowsWithoutAcl: boolean) {
    this.#allowsWithoutAcl = allowsWithoutAcl
    for (const node of cluster.nodes) {
      this.#histories.set(node.id, [])
      node.onServing = ({ metadata }) => {
        const note = (): void =>
          void this.#histories.get(node.id)?.push({ fromMs: world.nowMs, image: metadata.image })
        note()
        metadata.onChange(note)
      }
    }
  }

  /** The topic's leader as this node knows it, or else the node itself. */
  leaderOf(topic: string, nodeId: number): number {
    const leader =
      this.#histories.get(nodeId)?.at(-1)?.image.topics.byName(topic)?.partitions[0]?.leader ?? -1
    return leader < 0 ? nodeId : leader
  }

  /** One of the nodes must have had an image that justifies the result, at some time since `sinceMs`. */
  judge(action: Action, isServed: boolean, nodeIds: readonly number[], sinceMs: number): void {
    const images = nodeIds.flatMap((id) => this.#imagesOf(id, sinceMs))
    const lists = images.map(({ acls }) => [...acls.byId.values()])
    if (lists.some((rules) => allows(rules, action, this.#allowsWithoutAcl) === isServed)) return
    const what = `${isServed ? 'served' : 'refused'} ${JSON.stringify(action)}`
    throw new Violation(
      'authorization',
      `node ${nodeIds.join(' or ')} ${what} against the ACLs at metadata offset ${images.at(-1)?.provenance.offsetLast}`,
    )
  }

  judgeScramLogin(user: string, nodeId: number, sinceMs: number): void {
    const credentials = this.#imagesOf(nodeId, sinceMs).flatMap(({ scram }) => [...scram])
    if (credentials.some(({ name }) => name === user)) return
    throw new Violation('login', `node ${nodeId} let in ${user}, whose credential was deleted`)
  }

  #imagesOf(nodeId: number, sinceMs: number): MetadataImage[] {
    const history = this.#histories.get(nodeId) ?? []
    const first = history.findLastIndex(({ fromMs }) => fromMs < sinceMs)
    return history.slice(Math.max(first, 0)).map(({ image }) => image)
  }
}
