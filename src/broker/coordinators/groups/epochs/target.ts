/**
 * Tracks the epochs of a group whose coordinator assigns the partitions (KIP-848), decides when a
 * new target assignment is due, and writes it. The target assignment says which partitions each
 * member will own once it has reconciled.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`maybeUpdateTargetAssignment`),
 * KIP-1263.
 */
import { assert } from '#foundation/base'
import {
  keyOf,
  readValue,
  TargetEpochValue,
  TargetValue,
  valueOf,
} from '#kafka/coordinator-records'
import type { MetadataImage } from '#kafka/metadata'
import { assignmentOf, isSame, topicsOf } from '../assignment/assignment.ts'
import type { Assignment, Subscriber } from '../assignment/assignment.ts'
import { groupHash } from '../assignment/hash.ts'
import type { GroupStep } from '../kind.ts'

export interface Epochs {
  /** Counts the reasons to assign anew. */
  groupEpoch: number
  /** Of the subscribed topics, when the group epoch was written. */
  hash: bigint
  /** The group epoch for which the target was computed. */
  assignmentEpoch: number
  /** Wall-clock time of that; 0 if unknown. */
  assignedAtMs: number
}

/** A group begins at 1, so its first member gets epoch 2. */
export function newEpochs(): Epochs {
  return { groupEpoch: 1, hash: 0n, assignmentEpoch: 1, assignedAtMs: 0 }
}

export function applyTargetEpoch(epochs: Epochs, value: Buffer | null): void {
  const stored = value === null ? null : readValue(TargetEpochValue, value)
  epochs.assignmentEpoch = stored?.assignmentEpoch ?? 1
  epochs.assignedAtMs = stored?.assignmentTimestamp ?? 0
}

export function readTarget(value: Buffer): Assignment {
  return assignmentOf(readValue(TargetValue, value).topicPartitions)
}

/**
 * How long until the next target may be computed; null if the target is up to date.
 *
 * @param intervalMs the least time between two targets
 */
export function targetDueInMs(epochs: Epochs, intervalMs: number, nowMs: number): number | null {
  if (epochs.assignmentEpoch >= epochs.groupEpoch) return null
  const ageMs = nowMs - epochs.assignedAtMs
  // The clock was set back, or that of the previous coordinator is ahead.
  return ageMs < 0 ? 0 : Math.max(0, intervalMs - ageMs)
}

/**
 * Appends the targets that have changed, and then their epoch. If only a part reaches the log, the
 * target is still due, and is computed again.
 *
 * @param types the kind's record types
 * @param targets one for each of `members`
 */
export function appendTarget(
  step: GroupStep,
  types: { readonly target: number; readonly targetEpoch: number },
  groupId: string,
  groupEpoch: number,
  members: readonly Pick<Subscriber, 'memberId' | 'target'>[],
  targets: readonly Assignment[],
): void {
  assert(members.length === targets.length, `Each member of '${groupId}' gets one target`)
  members.forEach(({ memberId, target: before }, index) => {
    const target = targets[index] as Assignment
    if (isSame(target, before)) return
    const value = valueOf(TargetValue, { topicPartitions: topicsOf(target) })
    step.append({ key: keyOf(types.target, groupId, memberId), value })
  })
  const epoch = { assignmentEpoch: groupEpoch, assignmentTimestamp: step.nowMs }
  step.append({ key: keyOf(types.targetEpoch, groupId), value: valueOf(TargetEpochValue, epoch) })
  step.isDivisible = true
}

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
