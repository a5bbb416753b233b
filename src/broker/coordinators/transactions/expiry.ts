/** Aborts transactions that have timed out, and deletes transactional ids that nobody uses. */
import { present } from '#foundation/base'
import { transactionTombstone } from '#kafka/coordinator-records/transactions'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { awaitDecisions } from './completion.ts'
import { abortAndFence } from './end.ts'
import type { TransactionStep } from './state.ts'
import { isPrepared } from './transaction.ts'

/** For the hangs that `broker/server/connections/hung-producers.ts` does not notice. */
const HANG_ADVICE =
  '. If it hangs in send_offsets_to_transaction of librdkafka, set connections.max.idle.ms=3000 and metadata.recovery.strategy=none in the producer'

/** The check runs only while there are Ongoing transactions. */
export function scheduleTimeoutCheck(step: TransactionStep): void {
  if (step.state.isTimeoutCheckScheduled) return
  step.state.isTimeoutCheckScheduled = true
  step.schedule('timeouts', step.config.timeoutCheckIntervalMs, onCheckTimeouts)
}

function onCheckTimeouts(step: TransactionStep): void {
  const { state, config, nowMs } = step
  const aborted: string[] = []
  for (const [id, checks] of state.ongoing) {
    const txn = present(state.metadataById.get(id), 'an ongoing transaction is stored')
    state.ongoing.set(id, checks + 1)
    // The number of checks gives a minimum age even if the wall clock has stepped back.
    const ageMs = Math.max(nowMs - txn.startMs, checks * config.timeoutCheckIntervalMs)
    if (ageMs <= txn.timeoutMs) continue
    abortAndFence(step, id, txn)
    aborted.push(id)
    const advice = txn.partitions.some(({ topic }) => topic === OFFSETS_TOPIC) ? HANG_ADVICE : ''
    const message = `Aborting the transaction of '${id}': it has exceeded its timeout of ${txn.timeoutMs} ms${advice}`
    step.note('info', 'transaction.timed.out', message, { transactionalId: id })
  }
  step.isDivisible = true
  awaitDecisions(step, aborted)
  state.isTimeoutCheckScheduled = false
  if (state.ongoing.size > 0) scheduleTimeoutCheck(step)
}

export function scheduleExpiry(step: TransactionStep): void {
  step.schedule('expiry', step.config.expiryCheckIntervalMs, onExpireIds)
}

function onExpireIds(step: TransactionStep): void {
  const { idExpirationMs } = step.config
  const nowMs = step.nowMs - step.config.recentJumpMs(idExpirationMs)
  for (const [id, txn] of step.state.metadataById) {
    if (txn.state === 'Ongoing' || isPrepared(txn)) continue
    if (nowMs - txn.updateMs >= idExpirationMs) step.append(transactionTombstone(id))
  }
  step.isDivisible = true
  const count = step.records.length
  if (count > 0) {
    step.note('info', 'transaction.ids.expired', `Deleting ${count} expired transactional ids`, {
      count,
    })
  }
  scheduleExpiry(step)
}
