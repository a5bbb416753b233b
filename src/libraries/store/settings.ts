/** Validates the options that the embedded and the replicated store share, and the subscribers. */
import { READER_NAME } from '#libraries/state-machine'
import type { OptionNames } from '#libraries/state-machine'
import type { StoreSettings, Subscriber } from './contracts.ts'
import { invalid } from './errors.ts'
import { inboxOf } from './inbox/settings.ts'
import type { InboxSettings } from './inbox/settings.ts'
import { receiverOf } from './outbox/settings.ts'
import type { Handler } from './outbox/settings.ts'
import type { AnyTables } from './view.ts'

const DAY_MS = 86_400_000
const MIB = 1024 * 1024
/** Also for outboxes. No such name needs an escape in JSON, so records are encoded without any. */
const TABLE_NAME = /^[\w.-]{1,200}$/

export const STORE_OPTIONS: OptionNames<StoreSettings<AnyTables>> = {
  tables: true,
  outboxes: true,
  subscribers: true,
  onOvertaken: true,
  create: true,
  keepIdsMs: true,
  sizeBytesMax: true,
  snapshotBytes: true,
}

export interface Settings {
  /** The store's path, or on a cluster its name in quotes. */
  readonly name: string
  /** Such as "the store ./wallet". */
  readonly label: string
  readonly tables: ReadonlySet<string>
  /** Null for an outbox that this program declares without a handler. */
  readonly outboxes: ReadonlyMap<string, Handler | null>
  /** The topics of those that it publishes. */
  readonly outboxTopics: ReadonlyMap<string, string>
  /** By topic. */
  readonly inboxes: ReadonlyMap<string, InboxSettings>
  readonly subscribers: ReadonlyMap<string, Subscriber<AnyTables>>
  readonly onOvertaken: StoreSettings<AnyTables>['onOvertaken']
  readonly isReadOnly: boolean
  readonly mayCreate: boolean
  readonly keepIdsMs: number
  readonly sizeBytesMax: number
  readonly snapshotBytes: number
}

/** Throws LogError INVALID. */
export function settingsOf(name: string, unchecked: object | undefined): Settings {
  const options: Readonly<Record<string, unknown>> = { ...unchecked }
  const { tables, outboxes = {}, inboxes = {}, subscribers = {}, create = true } = options
  const label = `the store ${name}`
  const refuse = (problem: string): Error => invalid(`open ${label}`, problem)
  if (
    !Array.isArray(tables) ||
    !tables.every((it) => typeof it === 'string' && TABLE_NAME.test(it))
  )
    throw refuse(
      `tables needs an array of names, each of 1 to 200 letters, digits, '.', '_' and '-'`,
    )
  if (typeof create !== 'boolean') throw refuse(`create is ${typeof create}, need true or false`)
  if (typeof subscribers !== 'object' || subscribers === null || Symbol.iterator in subscribers)
    throw refuse('subscribers needs an object with a function for each name')
  const handlers = new Map(Object.entries(subscribers) as [string, Subscriber<AnyTables>][])
  for (const [key, handler] of handlers) checkSubscriber(key, handler)
  const { onOvertaken } = options
  if (onOvertaken !== undefined && typeof onOvertaken !== 'function')
    throw refuse(`onOvertaken is ${typeof onOvertaken}, need a function`)
  const numberOf = (key: string, byDefault: number, min: number, max: number): number => {
    const value = options[key] ?? byDefault
    if (typeof value === 'number' && value >= min && value <= max) return Math.ceil(value)
    const found = typeof value === 'number' ? value : typeof value
    throw refuse(`${key} is ${found}, need a number from ${min} to ${max}`)
  }
  const isReadOnly = options['readOnly'] === true
  if (!isMapOfNames(outboxes))
    throw refuse('outboxes needs an object with the options of each outbox, such as { mails: {} }')
  const outboxHandlers = new Map<string, Handler | null>()
  const outboxTopics = new Map<string, string>()
  for (const [key, value] of Object.entries(outboxes)) {
    if (!TABLE_NAME.test(key))
      throw refuse(`the name of an outbox needs 1 to 200 letters, digits, '.', '_' and '-'`)
    if (tables.includes(key)) throw refuse(`'${key}' is in outboxes. Leave it out of tables`)
    const handler = receiverOf(key, value)
    if (handler !== null && isReadOnly)
      throw refuse(`with readOnly it cannot delete what '${key}' has handled. Pass {} to list it`)
    outboxHandlers.set(key, typeof handler === 'string' ? null : handler)
    if (typeof handler === 'string') outboxTopics.set(key, handler)
  }
  if (!isMapOfNames(inboxes)) throw refuse('inboxes needs an object with a function for each topic')
  const readers = new Map(Object.entries(inboxes).map(([key, value]) => [key, inboxOf(key, value)]))
  if (readers.size > 0 && isReadOnly) throw refuse('with readOnly it cannot apply an inbox')
  return {
    name,
    label,
    tables: new Set(tables as string[]),
    outboxes: outboxHandlers,
    outboxTopics,
    inboxes: readers,
    subscribers: handlers,
    onOvertaken: onOvertaken as Settings['onOvertaken'],
    isReadOnly,
    mayCreate: create && !isReadOnly,
    keepIdsMs: numberOf('keepIdsMs', DAY_MS, 1000, 366 * DAY_MS),
    sizeBytesMax: numberOf('sizeBytesMax', 256 * MIB, 1, 1024 * MIB),
    snapshotBytes: numberOf('snapshotBytes', 4 * MIB, 1, Infinity),
  }
}

function isMapOfNames(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false
  return !(Symbol.iterator in value || value instanceof Promise)
}

/** Throws LogError INVALID. */
export function checkSubscriber(name: unknown, handler: unknown): void {
  const action = `start the subscriber '${String(name)}'`
  if (typeof handler !== 'function')
    throw invalid(action, `it is ${typeof handler}, need a function`)
  if (typeof name === 'string' && READER_NAME.test(name)) return
  throw invalid(
    action,
    `its name needs 1 to 200 letters, digits, '.', '_' and '-', and must not begin with 'highwater.'`,
  )
}
