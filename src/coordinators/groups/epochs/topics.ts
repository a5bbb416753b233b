import type { MetadataImage } from '../../../metadata/index.ts'
import { groupHash } from '../assignment/hash.ts'

type Metadata = Pick<MetadataImage, 'topics' | 'cluster'>

/** The names of the topics that any member of a group subscribes to. */
export class SubscribedTopics {
  readonly #counts = new Map<string, number>()
  #hashed: (Metadata & { readonly hash: bigint }) | null = null

  /** Adds a subscription, or takes one away. */
  count(names: Iterable<string>, by: 1 | -1): void {
    const { size } = this.#counts
    for (const name of names) count(this.#counts, name, by)
    if (this.#counts.size !== size) this.#hashed = null
  }

  has(name: string): boolean {
    return this.#counts.has(name)
  }

  names(): Iterable<string> {
    return this.#counts.keys()
  }

  get size(): number {
    return this.#counts.size
  }

  /** Cheap enough for each heartbeat: it is computed only when names or metadata have changed. */
  hash({ topics, cluster }: Metadata): bigint {
    if (this.#counts.size === 0) return 0n
    if (this.#hashed?.topics !== topics || this.#hashed.cluster !== cluster) {
      this.#hashed = { topics, cluster, hash: groupHash(this.names(), { topics, cluster }) }
    }
    return this.#hashed.hash
  }
}

/** Changes a count. One that reaches zero leaves the map. */
export function count<Key>(counts: Map<Key, number>, key: Key, by: 1 | -1): void {
  const sum = (counts.get(key) ?? 0) + by
  if (sum === 0) counts.delete(key)
  else counts.set(key, sum)
}
