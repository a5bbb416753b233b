import type { Uuid } from '#foundation/base'
import type { CommittedOffset } from './group-shadow.ts'
import type { PartitionShadow } from './partition-shadow.ts'

/** A topic between its creation and its deletion. */
export interface Incarnation {
  readonly name: string
  readonly id: Uuid
  readonly partitions: readonly PartitionShadow[]
  /** A client has sent DeleteTopics for it. */
  mayBeGone: boolean
  isGone: boolean
  readonly configs: Map<string, string>
  /** False if several CreateTopics were sent, and it is unknown which one took effect. */
  readonly hasSureConfigs: boolean
  /** By group and partition. */
  readonly committed: ReadonlyMap<string, readonly CommittedOffset[]>
}

/** The partition that an operation acts on. */
export interface Target {
  readonly topic: Incarnation
  readonly partition: PartitionShadow
  readonly index: number
}
