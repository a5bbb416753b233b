/**
 * Replaces the records of a follower's compacted log with the leader's records, in one atomic step.
 * Unlike emptying the log first, that never leaves the leader with the only copy of old records.
 */
import { expectedErrorMessage } from '../repair/repair-driver.ts'
import type { RepairEnv } from '../repair/repair-driver.ts'
import { fetchCommitted } from '../repair/sources.ts'
import type { Recopy } from './follower.ts'

/** Resolves with false after a failure or an abort. The log then has its old records. */
export async function recopyFromLeader(env: RepairEnv, recopy: Recopy): Promise<boolean> {
  const { replica, leaderId, retryCount, signal } = recopy
  const problem = await attempt(env, recopy).then(() => null, expectedErrorMessage)
  if (problem === null || signal.aborted) return problem === null
  const message = `Cannot replicate ${replica.name} until it is copied again from broker ${leaderId}, because it may lack tombstones: ${problem}`
  const fields = { partition: replica.name, leader: leaderId }
  // The first attempt often meets the cleaner, or a leader that has just been elected.
  if (retryCount > 0) env.telemetry.log('warn', 'replica.fetch.error', message, fields)
  return false
}

async function attempt(env: RepairEnv, { replica, leaderId, signal }: Recopy): Promise<void> {
  const { log, topicId, index: partition } = replica
  const timeoutMs = env.settings().get('replica.socket.timeout.ms')
  const connection = await env.connectTo(leaderId)
  const close = (): void => connection.close()
  if (signal.aborted) close()
  signal.addEventListener('abort', close)
  try {
    await log.recopy((offset, maxBytes) =>
      fetchCommitted(connection, { topicId, partition, offset, maxBytes }, timeoutMs).catch(
        (error: unknown) => ({ problem: expectedErrorMessage(error) }),
      ),
    )
  } finally {
    signal.removeEventListener('abort', close)
    close()
  }
}
