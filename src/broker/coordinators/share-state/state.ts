/**
 * The share coordinator's settings, the state of one `__share_group_state` partition, and the step
 * in which a request is decided.
 */
import { assert } from '#foundation/base'
import { NO_HISTORY } from '#kafka/coordinator-records'
import { readStateRecord, shareKeyOf } from '#kafka/coordinator-records/share-state'
import type { SharePartitionKey, Snapshot, Update } from '#kafka/coordinator-records/share-state'
import type { BrokerSettings } from '#kafka/metadata'
import { Step } from '../runtime/index.ts'
import type {
  Coordinator,
  CoordinatorOptions,
  Histories,
  LoggedRecord,
  TopicsView,
} from '../runtime/index.ts'
import { mergeBatches } from './batches.ts'

export interface ShareStateConfig {
  readonly updatesPerSnapshot: number
  readonly pruneIntervalMs: number
  /** A snapshot of this age is written again if it keeps the log from being pruned. */
  readonly coldSnapshotMs: number
}

export function shareStateConfig(settings: BrokerSettings): ShareStateConfig {
  return {
    updatesPerSnapshot: settings.get('share.coordinator.snapshot.update.records.per.snapshot'),
    pruneIntervalMs: settings.get('share.coordinator.state.topic.prune.interval.ms'),
    coldSnapshotMs: settings.get('share.coordinator.cold.partition.snapshot.interval.ms'),
  }
}

/** The state of one share-partition. */
export interface Stored {
  /** The same object from snapshot to snapshot: metrics attach their measurements to it. */
  readonly key: SharePartitionKey
  /** Its last snapshot with the updates since. */
  value: Snapshot
  /** Where that snapshot is in the log. A replay needs nothing earlier for this share-partition. */
  readonly snapshotOffset: number
  updateCount: number
  /** Not in the log: when a leader last wrote to it under this coordinator; 0 if none has. */
  lastWriteMs: number
}

/** What is assumed of a share-partition without a snapshot. */
export const NO_STATE: Snapshot = {
  snapshotEpoch: -1,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: -1,
  deliveryCompleteCount: -1,
  createTimestamp: 0,
  writeTimestamp: 0,
  stateBatches: [],
  historyEpoch: NO_HISTORY,
}

/** The share-partitions of one `__share_group_state` partition. */
export class ShareStates {
  /** By {@link shareKeyOf}, in the order of their snapshots in the log. */
  readonly stored = new Map<string, Stored>()
  /** The offset of the first record that was applied, or up to which the log was pruned since. */
  logStart = -1
  /** Exclusive end of the applied records. */
  logEnd = -1
  /** Not in the log: what `pruning.ts` is waiting for. */
  pruning: 'nothing' | 'timer' | 'commit' = 'nothing'
  /** Not in the log: the timer of `reminders.ts` runs. */
  isReminding = false

  apply(logged: LoggedRecord): void {
    const { offset } = logged
    if (this.logStart < 0) this.logStart = offset
    this.logEnd = offset + 1
    const record = readStateRecord(logged)
    if (record === null) return
    const name = shareKeyOf(record.key)
    const known = this.stored.get(name)
    const { key } = known ?? record
    if ('update' in record) {
      // Pruning can leave updates without their snapshot. A later snapshot then replaces them.
      const one = known ?? {
        key,
        value: NO_STATE,
        snapshotOffset: offset,
        updateCount: 0,
        lastWriteMs: 0,
      }
      one.value = updated(one.value, record.update)
      one.updateCount += 1
      this.stored.set(name, one)
      return
    }
    this.stored.delete(name)
    if (record.snapshot === null) return
    const { stateBatches, startOffset } = record.snapshot
    const value = { ...record.snapshot, stateBatches: mergeBatches([], stateBatches, startOffset) }
    const lastWriteMs = known?.lastWriteMs ?? 0
    this.stored.set(name, { key, value, snapshotOffset: offset, updateCount: 0, lastWriteMs })
  }

  /** A replay from this offset gives the same state as one of the whole log. */
  get neededFrom(): number {
    return this.stored.values().next().value?.snapshotOffset ?? this.logEnd
  }

  checkInvariants(): void {
    let lastSnapshot = this.logStart - 1
    for (const [name, { value, snapshotOffset }] of this.stored) {
      assert(snapshotOffset > lastSnapshot, `The snapshot of ${name} is pruned or out of order`)
      lastSnapshot = snapshotOffset
      let next = value.startOffset
      for (const { firstOffset, lastOffset } of value.stateBatches) {
        assert(next <= firstOffset && firstOffset <= lastOffset, `The batches of ${name} overlap`)
        next = lastOffset + 1
      }
    }
  }
}

/**
 * Unlike in Apache Kafka, the start offset never moves back: the batches below it are gone, so a
 * write that arrives late would have accepted records delivered again.
 *
 * A leader that reports on records shows that its log has them, so its epoch becomes the history
 * epoch. The update that only stores a new leader's epoch shows nothing.
 */
export function updated(before: Snapshot, update: Update): Snapshot {
  const startOffset = Math.max(before.startOffset, update.startOffset)
  const isLate = update.startOffset >= 0 && update.startOffset < startOffset
  const isReport = startOffset > before.startOffset || update.stateBatches.length > 0
  return {
    ...before,
    historyEpoch: Math.max(before.historyEpoch, isReport ? update.leaderEpoch : NO_HISTORY),
    leaderEpoch: Math.max(before.leaderEpoch, update.leaderEpoch),
    startOffset,
    deliveryCompleteCount: (isLate ? before : update).deliveryCompleteCount,
    stateBatches: mergeBatches(before.stateBatches, update.stateBatches, startOffset),
  }
}

/** The epoch wraps around, as in Apache Kafka: nothing compares it. */
export function nextSnapshot(value: Snapshot, writeTimestamp: number): Snapshot {
  return { ...value, snapshotEpoch: (value.snapshotEpoch + 1) | 0, writeTimestamp }
}

/** The deletion of the records below an offset, or a reminder for a partition's leader. */
type Work = { readonly pruneBefore: number } | { readonly remindOf: SharePartitionKey }

/** What `reminders.ts` needs of the partitions' leaders. */
interface DeadLetterLeaders {
  /** The group's `share.delivery.count.limit`; null if it writes no dead letters. */
  deliveriesMaxOf(groupId: string): number | null
  /** Has the leader load the share-partition. It may fail in silence. */
  remind(key: SharePartitionKey): void
}

export class ShareStateStep extends Step<ShareStates, Work> {
  readonly config: ShareStateConfig
  readonly topics: TopicsView
  readonly deadLetters: Pick<DeadLetterLeaders, 'deliveriesMaxOf'>

  constructor(state: ShareStates, nowMs: number, options: ShareStateOptions) {
    super(state, nowMs)
    this.config = options.config
    this.topics = options.topics()
    this.deadLetters = options.deadLetters
  }
}

export interface ShareStateOptions extends CoordinatorOptions {
  readonly config: ShareStateConfig
  readonly histories: Histories
  readonly deadLetters: DeadLetterLeaders
}

export type ShareCoordinator = Coordinator<ShareStateStep, ShareStateOptions>
