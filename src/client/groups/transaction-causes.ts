/**
 * Diagnoses the two ways in which an open transaction blocks a group: uncommitted records, and
 * pending offsets. Pure.
 */
import { formatAgo, partitionName, someOf } from '#foundation/base'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import type { Holder } from '../transactions/holders.ts'
import { commandLine } from './commands.ts'
import { figure, namesOf } from './finding.ts'
import type { Case, Finding } from './finding.ts'
import { isHeld } from './observe.ts'
import type { Backlog } from './observe.ts'
import { conditions, lastedMs } from './watch.ts'

const TRANSACTIONS_MAX = 3

/** One finding for each transaction before which the group stands, the longest wait first. */
export function openTransactions(given: Case): Finding[] {
  const { watch, patienceMs } = given
  const { backlogs, holders } = watch.last
  const waitOf = (it: Backlog): number => lastedMs(watch, conditions.held(it)) ?? 0
  const holderOf = (it: Backlog): Holder | undefined =>
    holders.find((h) => partitionName(h) === partitionName(it) && h.startOffset === it.stableEnd)
  const held = backlogs.filter(isHeld).sort((a, b) => waitOf(b) - waitOf(a))
  const byProducer = [...Map.groupBy(held, (it) => holderOf(it)?.producerId).values()]
  return byProducer.slice(0, TRANSACTIONS_MAX).flatMap(([first, ...others]) => {
    if (first === undefined) return []
    const { topic, partition, stableEnd: offset } = first
    const holder = holderOf(first)
    const where = `${partitionName(first)} at offset ${figure(offset)}`
    const also = others.length === 0 ? '' : `, and in ${namesOf(others)}`
    return {
      cause: 'open-transaction',
      reason: `${nameOf(holder)} holds read_committed consumers in ${where}${also}`,
      isSettled: waitOf(first) >= patienceMs || isOld(holder, given),
      place: { topic, partition, offset },
      ...remedyOf(holder, given),
    }
  })
}

export function pendingOffsets(given: Case): Finding[] {
  const { watch, patienceMs } = given
  const pending = watch.last.backlogs.filter(({ isPending }) => isPending)
  if (pending.length === 0) return []
  const lasting = pending.filter(
    (it) => (lastedMs(watch, conditions.pending(it)) ?? 0) >= patienceMs,
  )
  // Many groups share a partition of the offsets topic, and nothing tells whose offsets are in it.
  const candidates = watch.last.holders.filter(({ topic }) => topic === OFFSETS_TOPIC)
  const holder = candidates.length === 1 ? candidates[0] : undefined
  const remedy =
    candidates.length > 1
      ? {
          advice: `It is that of one of these: ${someOf(candidates.map(ownerOf))}.`,
          commands: [commandLine('txn list', null, ['--state', 'Ongoing', ...given.connection])],
        }
      : remedyOf(holder, given)
  const where = namesOf(lasting.length > 0 ? lasting : pending)
  return [
    {
      cause: 'pending-offsets',
      reason: `its offsets in ${where} are pending in ${nameOf(holder)}`,
      isSettled: lasting.length > 0 || isOld(holder, given),
      ...remedy,
      advice: `A consumer that starts there waits until the transaction ends. ${remedy.advice}`,
    },
  ]
}

/** True if the coordinator has told what otherwise only a longer look can. */
function isOld(holder: Holder | undefined, { watch, patienceMs }: Case): boolean {
  const { wallMs } = watch.last
  return holder?.isHanging === true || wallMs - (holder?.sinceMs ?? wallMs) >= patienceMs
}

function nameOf(holder: Holder | undefined): string {
  if (holder === undefined) return 'an open transaction'
  return `${holder.isHanging ? 'a hanging' : 'an open'} transaction of ${ownerOf(holder)}`
}

function ownerOf({ transactionalId, producerId }: Holder): string {
  const producer = `producer ${producerId}`
  return transactionalId === null ? producer : `'${transactionalId}' (${producer})`
}

function remedyOf(
  transaction: Holder | undefined,
  { connection }: Case,
): Pick<Finding, 'advice' | 'commands' | 'transaction'> {
  if (transaction === undefined) {
    return {
      advice:
        'Whose it is could not be found out. That needs the permission to read the topic that it writes to, and to describe its transactional id.',
    }
  }
  const { topic, partition, startOffset, transactionalId, timeoutMs, isHanging } = transaction
  if (isHanging) {
    const start = [`--topic=${topic}`, '--partition', partition, '--start-offset', startOffset]
    return {
      transaction,
      advice: 'No coordinator will end it. Abort it.',
      commands: [commandLine('txn abort', null, [...start, ...connection])],
    }
  }
  if (transactionalId === null) {
    return {
      transaction,
      advice:
        'No coordinator names its transactional id to you. Somebody who may describe all ids can tell whose it is, or whether it hangs.',
    }
  }
  const limit = timeoutMs === null ? '' : ` It times out ${formatAgo(timeoutMs)} after it began.`
  return {
    transaction,
    advice: `Let its producer end it.${limit} If the producer is gone, abort it: what it wrote in the transaction is lost.`,
    commands: [commandLine('txn abort', transactionalId, connection)],
  }
}
