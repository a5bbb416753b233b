/** Checks the option `inboxes`. */
import { checkOptions } from '../../machine/index.ts'
import { refuseAsyncLoop } from '../async-loops.ts'
import type { InboxFunction } from '../contracts.ts'
import { invalid } from '../errors.ts'
import { checkTopicName, timeOf } from '../values.ts'
import type { AnyTables } from '../view.ts'

export interface InboxSettings {
  readonly apply: InboxFunction<AnyTables>
  readonly from: 'start' | number
}

/** Throws LogError INVALID. */
export function inboxOf(topic: string, unchecked: unknown): InboxSettings {
  const action = `open the inbox '${topic}'`
  checkTopicName(action, topic)
  const options = typeof unchecked === 'function' ? { apply: unchecked } : unchecked
  checkOptions(action, options ?? null, { apply: true, from: true })
  const { apply, from } = options as Readonly<Record<string, unknown>>
  if (typeof apply !== 'function')
    throw invalid(action, `apply is ${typeof apply}, need a function`)
  if (Reflect.get(apply, Symbol.toStringTag) !== undefined)
    throw invalid(
      action,
      'its function runs in a transaction, and must be synchronous. Send what must be awaited to an outbox',
    )
  refuseAsyncLoop(action, apply)
  return {
    apply: (apply as InboxSettings['apply']).bind(options),
    from: from === undefined ? 'start' : timeOf(from, action, 'from'),
  }
}
