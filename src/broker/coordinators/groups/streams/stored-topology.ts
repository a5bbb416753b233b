/**
 * A streams group's stored topology, with a cache of the tasks and internal topics that result from
 * it and from the cluster's current topics.
 */
import { someOf } from '#foundation/base'
import { valueOf } from '#kafka/coordinator-records'
import { TopologyValue } from '#kafka/coordinator-records/streams-groups'
import { isRestoring } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { SubscribedTopics } from '../epochs/target.ts'
import { configureTopology, MISSING_INTERNAL_TOPICS, topicsOfTopology } from './topology.ts'
import type { ConfiguredTopology, Topology } from './topology.ts'

export interface Configured extends ConfiguredTopology {
  /** Over the source, repartition and changelog topics. */
  readonly hash: bigint
}

export class StoredTopology {
  readonly value: Topology
  /** For each source topic and repartition topic: the subtopology that reads it. */
  readonly readers = new Map<string, string>()
  readonly #topics = new SubscribedTopics()
  #configured: Configured | null = null
  #restoring: { readonly configs: MetadataImage['configs']; readonly names: string[] } | null = null

  constructor(value: Topology) {
    this.value = value
    this.#topics.count(topicsOfTopology(value), 1)
    for (const { subtopologyId, sourceTopics, repartitionSourceTopics } of value.subtopologies) {
      for (const name of sourceTopics) this.readers.set(name, subtopologyId)
      for (const { name } of repartitionSourceTopics) this.readers.set(name, subtopologyId)
    }
  }

  /** Cheap enough for each heartbeat: it is computed only when one of the topics has changed. */
  configured(image: MetadataImage): Configured {
    const hash = this.#topics.hash(image)
    if (this.#configured?.hash !== hash) {
      const partitionCountOf = (name: string) => image.topics.byName(name)?.partitions.length
      this.#configured = { ...configureTopology(this.value, partitionCountOf), hash }
    }
    const restoring = this.#restoringTopics(image)
    if (restoring.length === 0 || this.#configured.subtopologies === null) return this.#configured
    // A task would begin before its offsets are back, and process the records again. Kafka Streams
    // waits at this status. Nothing is created meanwhile: the restore may bring that topic next.
    const statusDetail = `Topics are being restored from a backup: ${someOf(restoring)}`
    const status = { statusCode: MISSING_INTERNAL_TOPICS, statusDetail }
    return { ...this.#configured, status, missingTopics: [] }
  }

  #restoringTopics({ configs }: MetadataImage): readonly string[] {
    if (this.#restoring?.configs !== configs) {
      const names = [...this.#topics.names()].filter((name) => isRestoring(configs.ofTopic(name)))
      this.#restoring = { configs, names }
    }
    return this.#restoring.names
  }

  /** Only the order of the subtopologies does not count. */
  equals(other: Topology): boolean {
    return bytesOf(this.value).equals(bytesOf(other))
  }
}

function bytesOf({ epoch, subtopologies }: Topology): Buffer {
  return valueOf(TopologyValue, { epoch, subtopologies: sortedBy(subtopologies, 'subtopologyId') })
}

/** In the order of Java's strings. */
export function sortedBy<Key extends string, Item extends Readonly<Record<Key, string>>>(
  items: readonly Item[],
  key: Key,
): Item[] {
  return items.toSorted((a, b) => (a[key] < b[key] ? -1 : Number(a[key] > b[key])))
}
