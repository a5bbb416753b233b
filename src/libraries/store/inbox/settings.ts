/** Checks the option `inboxes`. */
import { checkOptions } from '#libraries/state-machine'
import { refuseAsyncLoop } from '../async-loops.ts'
import type { InboxFunction, InboxOptions } from '../contracts.ts'
import { invalid } from '../errors.ts'
import { checkTopicName, timeOf } from '../values.ts'
import type { AnyTables } from '../view.ts'

export interface InboxSettings {
  readonly apply: InboxFunction<AnyTables>
  readonly onFailure: InboxOptions<AnyTables>['onFailure']
  readonly isOrdered: boolean
  readonly from: 'start' | number
}

/** Throws LogError INVALID. */
export function inboxOf(topic: string, unchecked: unknown): InboxSettings {
  const action = `open the inbox '${topic}'`
  checkTopicName(action, topic)
  const options = typeof unchecked === 'function' ? { apply: unchecked } : unchecked
  checkOptions(action, options ?? null, { apply: true, onFailure: true, from: true, ordered: true })
  const { apply, onFailure, from, ordered = true } = options as Readonly<Record<string, unknown>>
  if (typeof ordered !== 'boolean')
    throw invalid(action, `ordered is ${typeof ordered}, need true or false`)
  const checked = (name: string, work: unknown): ((...all: unknown[]) => void) => {
    if (typeof work !== 'function')
      throw invalid(action, `${name} is ${typeof work}, need a function`)
    if (Reflect.get(work, Symbol.toStringTag) !== undefined)
      throw invalid(
        action,
        `${name === 'apply' ? 'its function' : name} runs in a transaction, and must be synchronous. Send what must be awaited to an outbox`,
      )
    refuseAsyncLoop(action, work)
    return (work as (...all: unknown[]) => void).bind(options)
  }
  return {
    apply: checked('apply', apply),
    onFailure: onFailure === undefined ? undefined : checked('onFailure', onFailure),
    isOrdered: ordered,
    from: from === undefined ? 'start' : timeOf(from, action, 'from'),
  }
}
