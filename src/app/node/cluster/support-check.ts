/**
 * Stops a node if its cluster uses a feature level or a setting that the node does not know
 * (`kafka/metadata/features.ts`).
 *
 * Only the current metadata is checked, not earlier states in the log. So lowering the feature
 * level lets the node start again.
 */
import type { Io } from '#foundation/io'
import {
  applyRecords,
  emptyImage,
  KRAFT_VERSION,
  supportedFeatures,
  unknownTopicSetting,
} from '#kafka/metadata'
import type { FeaturesImage, MetadataImage } from '#kafka/metadata'
import { readBootstrapRecords } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'

export class SupportCheck {
  readonly #io: Io
  readonly #config: NodeConfig
  readonly #nodeId: number
  /** What has passed last. Null until the first check. */
  #passed: { readonly features: FeaturesImage; readonly kraftVersion: number } | null = null

  constructor(io: Io, config: NodeConfig, nodeId: number) {
    this.#io = io
    this.#config = config
    this.#nodeId = nodeId
  }

  /** Why the node must not run with this metadata, and the way out. Null if it may. */
  refusalOf(image: MetadataImage, kraftVersion: number): string | null {
    const { features } = image
    const before = this.#passed
    if (features === before?.features && kraftVersion === before.kraftVersion) return null
    const refusal =
      unknownLevels([...this.#levelsOf(image), [KRAFT_VERSION, kraftVersion]]) ??
      // A running broker gives up only that topic: see `broker/replication/partitions.ts`.
      (before === null ? this.#unknownSetting(image) : null)
    if (refusal !== null) return refusal
    this.#passed = { features, kraftVersion }
    return null
  }

  /** In a new cluster, these are the levels that this node would write as its first leader. */
  #levelsOf({ features }: MetadataImage): FeaturesImage['levels'] {
    if (features.levels.size > 0 || !this.#config.isController) return features.levels
    const records = readBootstrapRecords(this.#io.disk, this.#config.metadataLogDir)
    return applyRecords(emptyImage, records).features.levels
  }

  #unknownSetting({ topics, configs }: MetadataImage): string | null {
    for (const { name, partitions } of topics) {
      const unknown = unknownTopicSetting(configs.ofTopic(name))
      if (unknown !== null && partitions.some(({ replicas }) => replicas.includes(this.#nodeId))) {
        return `Cannot start with a replica of the topic ${name}: ${unknown}`
      }
    }
    return null
  }
}

function unknownLevels(levels: ReadonlyArray<readonly [string, number]>): string | null {
  const unknown = levels.flatMap(([name, level]) => {
    const known = supportedFeatures.get(name)
    if (known !== undefined && level >= known.min && level <= known.max) return []
    return `${name}=${level} (known: ${known ? `${known.min} to ${known.max}` : 'no such feature'})`
  })
  if (unknown.length === 0) return null
  return (
    `Cannot run in a cluster with ${unknown.join(', ')}: this version of Highwater does not know what that means for records and access. ` +
    'Use a version that does, or set a known level with the software that wrote this one'
  )
}
