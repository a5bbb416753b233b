/**
 * Reads coordinator state from a point of the archive, for a topic restore: the groups' committed
 * offsets in that topic, and, for all topics, the committing transactions and the share-group
 * state. It replays the coordinators' logs with the coordinators' own code.
 */
import { present, ZERO_UUID } from '#foundation/base'
import { readKey } from '#kafka/coordinator-records'
import { readTransaction, readTransactionalId } from '#kafka/coordinator-records/transactions'
import type { Transaction } from '#kafka/coordinator-records/transactions'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/metadata'
import { wholeBatches } from '#kafka/records'
import { inStoredOrder } from '#storage/archive'
import type { LogExtent, Point } from '#storage/archive'
import { StoredOffsets } from '#broker/coordinators/groups'
import { applyBatch } from '#broker/coordinators/runtime'
import type { Fold } from '#broker/coordinators/runtime'
import { ShareStates } from '#broker/coordinators/share-state'
import type { StoredShareState } from '#broker/coordinators/share-state'
import type { TopicPlan } from './plan.ts'

/** An archive's reader, or one that reads around damage. */
export interface ExtentReader {
  read(extents: readonly LogExtent[]): AsyncIterable<{ block: LogExtent; bytes: Buffer }>
}

export interface GroupOffset {
  readonly partition: number
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
}

/** The transactions that were decided to commit, but may lack markers. All other open ones abort. */
export async function readCommitting(reader: ExtentReader, point: Point): Promise<Transaction[]> {
  const committing = new Map<string, Transaction>()
  const fold: Fold = {
    apply({ key, value }) {
      const id = readTransactionalId(key)
      if (id === null) return
      const txn = value && readTransaction(value)
      if (txn?.state === 'PrepareCommit') committing.set(id, txn)
      else committing.delete(id)
    },
    applyMarker() {},
  }
  await foldTopic(reader, point, TRANSACTIONS_TOPIC, () => fold)
  return [...committing.values()]
}

/** Each group's offsets in the topic. */
export async function readOffsets(
  reader: ExtentReader,
  { point, mark, topicId, partitions }: TopicPlan,
  committing: readonly Transaction[],
): Promise<Map<string, GroupOffset[]>> {
  const shards: StoredOffsets[] = []
  await foldTopic(reader, point, OFFSETS_TOPIC, () => {
    const shard = new StoredOffsets()
    shards.push(shard)
    return {
      apply(record) {
        const key = readKey(record.key)
        if (key?.kind === 'offset' && key.topic === mark.topic) shard.apply(record)
      },
      applyMarker: (marker) => shard.applyMarker(marker),
    }
  })
  const byGroup = new Map<string, GroupOffset[]>()
  for (const shard of shards) {
    for (const { producerId } of committing) shard.applyMarker({ producerId, isCommit: true })
    for (const [group, topics] of shard.committed) {
      const offsets = [...(topics.get(mark.topic) ?? [])].flatMap(([partition, stored]) => {
        const end = partitions[partition]?.end
        if (end === undefined || ![topicId, ZERO_UUID].includes(stored.topicId)) return []
        // In an inexact point an offset may be ahead of the records.
        const leaderEpoch = stored.offset > end ? -1 : stored.leaderEpoch
        const offset = Math.min(stored.offset, end)
        return offset < 0 ? [] : [{ partition, offset, leaderEpoch, metadata: stored.metadata }]
      })
      if (offsets.length > 0) byGroup.set(group, offsets)
    }
  }
  return byGroup
}

/** The state of each share group in each partition where it has begun. */
export async function readShares(reader: ExtentReader, point: Point): Promise<StoredShareState[]> {
  const states = new ShareStates()
  const fold: Fold = { apply: (record) => states.apply(record), applyMarker() {} }
  await foldTopic(reader, point, SHARE_STATE_TOPIC, () => fold)
  return [...states.stored.values()].filter(({ value }) => value.startOffset >= 0)
}

/** Applies each partition of the topic to a fold of its own. */
async function foldTopic(
  reader: ExtentReader,
  point: Point,
  topic: string,
  newFold: () => Fold,
): Promise<void> {
  const logs = [...point.logs].filter(([log]) => log.startsWith(`${topic}/`))
  const folds = new Map(logs.map(([log, { start }]) => [log, { start, fold: newFold() }]))
  for await (const { block, bytes } of reader.read(inStoredOrder(point, folds.keys()))) {
    const { start, fold } = present(folds.get(block.log), 'Only these logs are read')
    for (const header of wholeBatches(bytes)) applyBatch(fold, bytes, header, start)
  }
}
