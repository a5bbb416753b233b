/**
 * Truncates or empties a follower's log, and logs the truncation. Committed records that the leader
 * lacks are first copied to a stray directory.
 */
import type { Telemetry } from '#foundation/io'
import { copyToQuarantineDir, LogError } from '#storage/log'
import type { LocalReplica } from '../local-replica.ts'

/** The follower role in which a truncation runs. */
export interface FollowerRole {
  readonly replica: LocalReplica
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly telemetry: Telemetry
}

/** Logs `message` when `truncate` has succeeded. */
export function truncateAndReport(
  { replica, leaderId, leaderEpoch, telemetry }: FollowerRole,
  message: string,
  offset: number,
  truncate: () => Promise<void>,
): Promise<void> {
  const { logStart, logEnd, sizeBytes } = replica.log
  const { highWatermark } = replica
  return truncate().then(() => {
    replica.resetHighWatermark()
    // A new replica only moves its empty log to the leader's start.
    const hasCut = logStart < logEnd || replica.log.logEnd < logEnd
    const level = hasCut && offset < highWatermark ? 'warn' : 'info'
    telemetry.log(level, 'log.truncated', message, {
      partition: replica.name,
      leader: leaderId,
      epoch: leaderEpoch,
      offset,
      records: hasCut ? logEnd - offset : 0,
      bytes: hasCut ? sizeBytes - replica.log.sizeBytes : 0,
      highWatermark,
    })
  })
}

/** Removes the records from `offset` on, which the leader lacks. Keeps a copy of committed ones. */
export function truncateToLeader(role: FollowerRole, offset: number): Promise<void> {
  const { replica } = role
  const { logStart, highWatermark } = replica.log
  if (Math.max(offset, logStart) >= highWatermark) return truncateOrReset(replica, offset)
  return quarantine(role, offset).then(() => truncateOrReset(replica, offset))
}

/**
 * Truncates the log to `offset`, or empties it. After an unclean election, the follower may have
 * to truncate committed records. If compaction has removed the older values of their keys, the
 * follower would be left with no value for those keys. In that case it empties its log, and
 * fetches all records from the new leader.
 */
export function truncateOrReset(replica: LocalReplica, offset: number): Promise<void> {
  const { log, highWatermarkAtLastCompactedFetch } = replica
  const compactedEnd = Math.max(
    log.compactionUpperBound,
    Math.min(highWatermarkAtLastCompactedFetch, log.highWatermark),
  )
  if (offset >= compactedEnd) return log.truncateTo(offset)
  return log.truncateFully(Math.min(offset, log.logStart)).then(() => {
    replica.highWatermarkAtLastCompactedFetch = 0
  })
}

/**
 * Copies the records from `offset` on to a separate `…-stray` directory, from which an operator
 * can recover them, before they are truncated. They were committed but the leader lacks them, so
 * this may be their last copy.
 */
async function quarantine(role: FollowerRole, offset: number): Promise<void> {
  const { log, name, highWatermark } = role.replica
  const copyResult = await copyToQuarantineDir(log, offset).then(
    (path) => `They were copied to ${path}`,
    (error: unknown) => {
      if (!(error instanceof LogError) || !log.isUsable) throw error
      return `They cannot be copied: ${error.message}`
    },
  )
  const message = `${name} must truncate its records from offset ${offset} on, although they were committed up to ${highWatermark}: its leader, broker ${role.leaderId}, does not have them. ${copyResult}`
  role.telemetry.log('error', 'log.lost', message, { partition: name })
}
