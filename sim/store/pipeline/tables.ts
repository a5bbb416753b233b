/** The tables, outboxes and topics of a pipeline. */
import type { Outbox as OutboxOf } from '#libraries/embedded-log'

export const INPUT = 'in'
export const OUTPUT = 'out'
/** The input's records and the outbox's messages say in these headers what they are. */
export const KIND_HEADER = 'kind'
export const NAME_HEADER = 'name'

/** A record of the kind `poison` makes the function throw, and one that is `large` needs much room. */
export type Kind = 'aborted' | 'poison' | 'large'

/** `jobs` has a handler and a concurrency, `alarms` has only `done`, and `events` goes to a topic. */
export type Outbox = 'jobs' | 'alarms' | 'events'
export type Tables = {
  rows: number
  meta: number
  ballast: string
} & Record<Outbox, OutboxOf<string | Buffer | null>>

/** Either of the two fits into the store, and both do not. */
export const SIZE_BYTES_MAX = 400_000
export const BALLAST = '.'.repeat(220_000)
