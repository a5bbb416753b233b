/**
 * Reports messages that have waited for a minute, in all outboxes of the store. So somebody hears of an
 * outbox whose handler runs nowhere, as after it was renamed.
 *
 * Clocks may be wrong, so a message has no date. Instead this notes the last sequence of each outbox
 * from time to time: a message with that sequence or a lower one was sent before then.
 */
import { repeat } from '#foundation/io'
import type { Timer } from '#foundation/io'
import { LogError } from '#storage/log'
import type { StoreContext } from '../host.ts'
import { dueMsOf, parseMessageKey, SEQUENCES_TABLE, splitTimer, timersTable } from './format.ts'
import { Messages } from './messages.ts'

const CHECK_MS = 10_000
const CHECKS_A_MINUTE = 6

/** Reports each outbox at most once a minute, until the timer is cancelled. */
export function watchForOverdue(context: StoreContext): Timer {
  /** By outbox: its last sequence at each check of the past minute, the oldest first. */
  const histories = new Map<string, number[]>()
  const firstTimers = new Map<string, string | undefined>()
  const check = (): void => {
    const { tables } = context.machine.state
    for (const [name, last] of tables.get(SEQUENCES_TABLE)?.from('') ?? []) {
      const history = histories.get(name) ?? []
      histories.set(name, history)
      if (history.push(Number(last)) <= CHECKS_A_MINUTE) continue
      const sequenceAMinuteAgo = history.shift() as number
      const rows = new Messages({ tables }, name)
      const [key] = rows.after('').next().value ?? []
      const timers = tables.get(timersTable(name))
      const [timerKey, timer = ''] = timers?.from('').next().value ?? []
      const isLate =
        timerKey !== undefined && dueMsOf(timerKey) < context.io.clock.wallMs() - 60_000
      if (key !== undefined && parseMessageKey(key).sequence <= sequenceAMinuteAgo)
        reportOverdue(context, name, parseMessageKey(key).id, rows.size)
      // An instance with a handler knows the broker's time, and reports by itself if it cannot move them.
      else if (isLate && !isServed(context, name) && firstTimers.get(name) === timerKey)
        reportOverdue(context, name, splitTimer(timer).id, rows.size + (timers?.size ?? 0))
      else {
        firstTimers.set(name, timerKey)
        continue
      }
      history.splice(0, history.length - 1)
    }
  }
  check()
  const timer = repeat(context.io.clock, CHECK_MS, () => {
    try {
      check()
    } catch (error) {
      // A machine that has failed throws at each use of its state, and has reported why.
      if (!(error instanceof LogError)) throw error
      timer.cancel()
    }
  })
  return timer
}

function isServed({ settings }: StoreContext, name: string): boolean {
  return Boolean(settings.outboxes.get(name) ?? settings.outboxTopics.get(name))
}

function reportOverdue(context: StoreContext, name: string, id: string, count: number): void {
  const { settings, report } = context
  const advice = isServed(context, name)
    ? 'Its handler fails or is too slow, or the store cannot write. Look for other events, or raise its concurrency'
    : 'This program has no handler for it. Run one that has, under this name'
  const message = `The message ${id} has waited for more than a minute in the outbox '${name}' of ${settings.label}, which has ${count} in all. ${advice}`
  report({ level: 'warn', event: 'log.outbox.overdue', message })
}
