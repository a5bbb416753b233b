/**
 * Finds the records that a restore must leave out of a damaged point, and describes the
 * consequences for the restored cluster.
 */
import { present, someOf } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/metadata'
import { ArchiveError, inStoredOrder, isStandIn, Salvage } from '#storage/archive'
import type { ArchiveReader, Hole, LogExtent, OnProgress, Point } from '#storage/archive'
import { partitionOfLog } from './names.ts'

export interface DamageOptions {
  /**
   * Leaves out the records that are damaged or missing. `true` first reads all to find them. With the
   * `damagedPacks` of an earlier report it looks only at those, and stops at any other damage.
   */
  readonly skipDamaged?: boolean | readonly string[] | undefined
  /** The progress of that search. */
  readonly onSearch?: OnProgress | undefined
}

export interface Damage {
  readonly salvage: Salvage
  /** The packs that hold what is left out. */
  readonly packs: readonly string[]
}

/** Offsets that have no records in the restored partition. */
export interface MissingRange extends TopicPartition, Pick<Hole, 'offset' | 'offsetEnd'> {
  /** Those that were open at `offset`. Known only where the partition has been written. */
  readonly abortedTransactions: Hole['aborted']
}

const CONSEQUENCES = new Map([
  [
    OFFSETS_TOPIC,
    "some groups have older offsets, or none and begin by auto.offset.reset. Check them with 'highwater group describe' before the consumers start",
  ],
  [
    TRANSACTIONS_TOPIC,
    "some transactional ids are forgotten, with what was decided for their open transactions. 'highwater txn hanging' finds any that stay open",
  ],
  [SHARE_STATE_TOPIC, 'some share groups deliver records again, or have lost their place'],
])

/**
 * Reads nothing unless `skipDamaged` asks for it.
 *
 * @param point as `withStandIns` gives it
 */
export async function findDamage(
  reader: ArchiveReader,
  point: Point,
  logs: Iterable<string>,
  { skipDamaged = false, onSearch }: DamageOptions,
): Promise<Damage> {
  const names = [...logs]
  const holed = names.filter((log) => point.logs.get(log)?.extents.some(isStandIn))
  const holes = inStoredOrder(point, holed).filter(isStandIn)
  let extents = inStoredOrder(point, skipDamaged === false ? [] : names)
  if (typeof skipDamaged !== 'boolean') {
    const unknown = skipDamaged.find((pack) => !point.packs.has(pack))
    if (unknown !== undefined) {
      const message = `Cannot skip ${JSON.stringify(unknown)}: the point ${point.id} has no such pack`
      throw new ArchiveError('INVALID', message)
    }
    const named = new Set(skipDamaged)
    extents = extents.filter(({ pack }) => named.has(pack))
  }
  const stored = extents.filter((extent) => !isStandIn(extent))
  const damaged = await reader.findDamaged(stored, onSearch)
  const lost = [...damaged, ...holes]
  return {
    salvage: new Salvage(point, [...lost, ...outdatedBy(lost, point)]),
    packs: [...new Set(damaged.map(({ pack }) => pack))].sort(),
  }
}

/**
 * A hole in `__transaction_state` may have replaced any state before it. A coordinator that found an
 * old decision to commit would send its markers again, and commit whatever that producer has open.
 * So all before the hole goes too. Each later record holds a whole state.
 */
function outdatedBy(damaged: readonly LogExtent[], point: Point): LogExtent[] {
  const ofStates = damaged.filter(({ log }) => log.startsWith(`${TRANSACTIONS_TOPIC}/`))
  const inOrder = ofStates.toSorted((a, b) => a.offset - b.offset)
  const lastOffsets = new Map(inOrder.map(({ log, offset }) => [log, offset]))
  return inStoredOrder(point, lastOffsets.keys()).filter(
    ({ log, offset }) => offset < (lastOffsets.get(log) ?? 0),
  )
}

/** Ask after the logs were read, which adds what the holes did to transactions. */
export function missingRanges({ salvage }: Damage): MissingRange[] {
  return salvage.holes.map(({ log, offset, offsetEnd, aborted }) => {
    const { topic, partition } = present(partitionOfLog(log), 'Only partitions are searched')
    return { topic, partition, offset, offsetEnd, abortedTransactions: [...aborted] }
  })
}

/** What the missing records do beyond being gone. */
export function* damageWarnings(
  damage: Damage,
  isCompacted: (topic: string) => boolean,
): Generator<string> {
  const missing = missingRanges(damage)
  if (missing.length === 0) return
  const topics = [...new Set(missing.map(({ topic }) => topic))]
  yield `The backup is damaged, or the cluster was, so records are left out of ${someOf(topics)}. A transaction that had records or its marker among them is incomplete`
  for (const [topic, consequence] of CONSEQUENCES) {
    if (topics.includes(topic)) yield `Records of ${topic} are left out, so ${consequence}`
  }
  const compacted = topics.filter((topic) => !CONSEQUENCES.has(topic) && isCompacted(topic))
  if (compacted.length === 0) return
  yield `In these compacted topics a key may have an older value or none, and a deleted key may be back: ${someOf(compacted)}`
}
