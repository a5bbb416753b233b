/** What a queue does while its shared state is at version 1, which has no rows. */
import { QueueError } from '../errors.ts'
import { UNCOUNTED } from '../state/emptying.ts'
import type { QueueFormat } from '../state/format.ts'

export const OLD_FORMAT: QueueFormat = {
  setupOptions: { keepsOldFormat: true },
  needsUpkeep: false,
  needsEnrolment: ({ asksForAll }) => asksForAll,
  givesRowTo: () => false,
  // The commands that would record it do not exist, and would stop the state machine.
  tracks: () => false,
  mayLackRow: () => true,

  checkHasRows(action, { name }) {
    const message = `Cannot ${action}: the queue has the format of Highwater 0.3. When all its programs are newer, call upgrade() or run 'highwater queue upgrade ${name}'`
    throw new QueueError('UNSUITABLE', message)
  },

  /** Nobody records a move, so only the time tells in which topic a job is. */
  countDiscards({ discards }, nowMs) {
    let [waiting, delayed, untilMs] = [0, 0, Infinity]
    for (const { status, dueMs } of discards.values()) {
      if (status !== 'waiting' || dueMs === UNCOUNTED) continue
      if (dueMs <= nowMs) waiting += 1
      else [delayed, untilMs] = [delayed + 1, Math.min(untilMs, dueMs)]
    }
    return { waiting, delayed, untilMs: untilMs < Infinity ? untilMs : null }
  },

  subtractDiscards({ waiting, delayed }, discards) {
    // While no worker runs, due jobs remain in the topic of delayed jobs.
    const overdueCount = Math.max(0, discards.waiting - (waiting ?? Infinity))
    return {
      waiting: waiting === null ? null : waiting - discards.waiting + overdueCount,
      delayed: delayed === null ? null : Math.max(0, delayed - discards.delayed - overdueCount),
    }
  },
}
