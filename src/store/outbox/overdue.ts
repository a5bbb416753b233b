/**
 * Reports messages that have waited for a minute, in all outboxes of the store. So somebody hears of an
 * outbox whose handler runs nowhere, as after it was renamed.
 *
 * Clocks may be wrong, so a message has no date. Instead this notes the last sequence of each outbox
 * from time to time: a message with that sequence or a lower one was sent before then.
 */
import { repeat } from '../../io/index.ts'
import type { Timer } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import type { StoreContext } from '../host.ts'
import { outboxTable, parseMessageKey, SEQUENCES_TABLE } from './format.ts'

const CHECK_MS = 10_000
const CHECKS_A_MINUTE = 6

/** Reports each outbox at most once a minute, until the timer is cancelled. */
export function watchForOverdue(context: StoreContext): Timer {
  /** By outbox: its last sequence at each check of the past minute, the oldest first. */
  const histories = new Map<string, number[]>()
  const check = (): void => {
    const { tables } = context.machine.state
    for (const [name, last] of tables.get(SEQUENCES_TABLE)?.from('') ?? []) {
      const history = histories.get(name) ?? []
      histories.set(name, history)
      if (history.push(Number(last)) <= CHECKS_A_MINUTE) continue
      const sequenceAMinuteAgo = history.shift() as number
      const rows = tables.get(outboxTable(name))
      const [key] = rows?.from('').next().value ?? []
      if (key === undefined || parseMessageKey(key).sequence > sequenceAMinuteAgo) continue
      reportOverdue(context, name, parseMessageKey(key).id, rows?.size ?? 0)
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

function reportOverdue(
  { settings, report }: StoreContext,
  name: string,
  id: string,
  count: number,
): void {
  const advice = settings.outboxes.get(name)
    ? 'Its handler fails or is too slow, or the store cannot write. Look for other events, or raise its concurrency'
    : 'This program has no handler for it. Run one that has, under this name'
  const message = `The message ${id} has waited for more than a minute in the outbox '${name}' of ${settings.label}, which has ${count} in all. ${advice}`
  report({ level: 'warn', event: 'log.outbox.overdue', message })
}
