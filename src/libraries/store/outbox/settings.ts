/** Checks the option `outboxes`. */
import { isRootPrototype } from '#foundation/base'
import { checkOptions } from '#libraries/state-machine'
import type { OptionNames } from '#libraries/state-machine'
import { refuseAsyncLoop } from '../async-loops.ts'
import type { OutboxMessage, OutboxOptions, Transaction } from '../contracts.ts'
import { invalid } from '../errors.ts'
import { checkTopicName } from '../values.ts'
import type { AnyTables } from '../view.ts'

const OUTBOX_OPTIONS: OptionNames<OutboxOptions<AnyTables, unknown>> = {
  topic: true,
  handle: true,
  done: true,
  concurrency: true,
  timeoutMs: true,
}
const CONCURRENCY_MAX = 10_000
const TIMEOUT_MS = { byDefault: 30_000, max: 86_400_000 }

export type Message = OutboxMessage<unknown>
type Done = (tx: Transaction<AnyTables>, result: unknown, message: Message) => unknown

/** The options of an outbox whose messages this instance handles. */
export interface Handler {
  readonly handle: (message: Message) => unknown
  readonly done: Done | undefined
  /** The program has given no `handle`. */
  readonly hasOnlyDone: boolean
  readonly concurrency: number
  readonly timeoutMs: number
}

/** Null for an outbox to which this instance only sends, and a string for its topic. Throws LogError INVALID. */
export function receiverOf(name: string, unchecked: unknown): Handler | string | null {
  const action = `open the outbox '${name}'`
  checkOptions(action, unchecked ?? null, OUTBOX_OPTIONS)
  const options = unchecked as Readonly<Record<string, unknown>>
  const { topic, done } = options
  // An instance of a class that misspells `handle` has no own keys either.
  const prototype = Reflect.getPrototypeOf(options)
  const isPlain = prototype === null || isRootPrototype(prototype)
  if (isPlain && Object.keys(options).length === 0) return null
  if ('topic' in options) {
    checkTopicName(action, topic)
    const other = Object.keys(OUTBOX_OPTIONS).find(
      (it) => it !== 'topic' && options[it] !== undefined,
    )
    if (other === undefined) return topic as string
    throw invalid(action, `an outbox to a topic has no ${other}. Send to a second outbox for that`)
  }
  const isTimer = isPlain && !('handle' in options) && done !== undefined
  const handle = isTimer ? () => {} : options['handle']
  if (typeof handle !== 'function')
    throw invalid(action, `handle is ${typeof handle}, need a function. Pass {} to only send`)
  // Its call would return before any of its code has run, and the message would be deleted.
  if (String(Reflect.get(handle, Symbol.toStringTag)).endsWith('GeneratorFunction'))
    throw invalid(action, 'handle is a generator, need a plain or an async function')
  if (done !== undefined && typeof done !== 'function')
    throw invalid(action, `done is ${typeof done}, need a function`)
  if (done !== undefined && Reflect.get(done, Symbol.toStringTag) !== undefined)
    throw invalid(action, 'done runs in a transaction, and must be synchronous. Await in handle')
  if (done !== undefined) refuseAsyncLoop(`${action} with this done`, done)
  const wholeNumber = (key: string, byDefault: number, max: number): number => {
    const value = options[key] ?? byDefault
    if (typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= max)
      return value
    const found = typeof value === 'number' ? value : typeof value
    throw invalid(action, `${key} is ${found}, need a whole number from 1 to ${max}`)
  }
  return {
    handle: (handle as Handler['handle']).bind(options),
    done: (done as Done | undefined)?.bind(options),
    hasOnlyDone: isTimer,
    concurrency: wholeNumber('concurrency', 1, CONCURRENCY_MAX),
    timeoutMs: wholeNumber('timeoutMs', TIMEOUT_MS.byDefault, TIMEOUT_MS.max),
  }
}
