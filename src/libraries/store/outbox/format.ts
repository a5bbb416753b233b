/**
 * Table names, row keys and message ids of outboxes and timers. Outboxes are stored as ordinary
 * rows, so that snapshots and backups need not know them. Their tables have a ':' in the name,
 * which an application's table cannot have. See docs/internals/store-format.md.
 */
import { sha256 } from '../format.ts'

/** Maps the name of each outbox that has ever had a message to its last sequence. */
export const SEQUENCES_TABLE = 'highwater:outboxes'
/** Has a row for each outbox that an instance with a `done` has opened. Its messages all need one. */
export const DONE_TABLE = 'highwater:done'
/** Has the last batch of each outbox to a topic: its mark, and the key of its last message. */
export const BATCHES_TABLE = 'highwater:batches'
/** A record in a topic has its message's id under this name. */
export const ID_HEADER = 'hw.id'
export const LACKS_DONE =
  'this outbox needs a done, and this program has none. Run a program with that done, or pass done() {} to do without'
export const MESSAGE_ID = /^[0-9a-f]{32}$/
export const MESSAGE_KEY = /^\d{16}[-_][0-9a-f]{32}$/

const TABLE_PREFIX = 'outbox:'
const SEQUENCE_DIGITS = 16
/** However wrong a clock is, it leaves half of the safe integers for later messages. */
const CLOCK_SEQUENCE_MAX = 2 ** 52

/** In two halves, because small integers become text several times faster. */
function digitsOf(value: number): string {
  const low = value % 1e8
  return String((value - low) / 1e8).padStart(8, '0') + String(low).padStart(8, '0')
}

/** The table with the waiting messages of an outbox that are only a JSON value. */
export function outboxTable(outbox: string): string {
  return TABLE_PREFIX + outbox
}

/** The table with its other messages, each in an envelope. */
export function envelopeTable(outbox: string): string {
  return `envelopes:${outbox}`
}

export function messageTables(outbox: string): string[] {
  return [outboxTable(outbox), envelopeTable(outbox)]
}

/** The table with its timed messages, the earliest first. */
export function timersTable(outbox: string): string {
  return `timers:${outbox}`
}

/** Maps the id of each timed message to its keys in {@link timersTable}, with spaces between them. */
export function timerIdsTable(outbox: string): string {
  return `timer-ids:${outbox}`
}

/** @param isOrdered the timer takes its place among the records of the inboxes: see `inbox/merge.ts` */
export function timerKey(dueMs: number, sequence: number, isOrdered: boolean): string {
  return `${digitsOf(dueMs)}${isOrdered ? '_' : '-'}${digitsOf(sequence)}`
}

export function isOrderedTimer(key: string): boolean {
  return key[SEQUENCE_DIGITS] === '_'
}

export function dueMsOf(key: string): number {
  return Number(key.slice(0, SEQUENCE_DIGITS))
}

/** An envelope with the id as its first field. */
export function timerText(id: string, envelope: string): string {
  return `{"id":"${id}",${envelope.slice(1)}`
}

export function splitTimer(text: string): { id: string; envelope: string } {
  const end = text.indexOf('",')
  return { id: text.slice('{"id":"'.length, end), envelope: `{${text.slice(end + 2)}` }
}

/** Whether each row of the table is a message that waits, for its handler or for its time. */
export function isMessageTable(table: string): boolean {
  return /^(outbox|envelopes|timers):/.test(table)
}

/** False for the tables in which the store keeps outboxes and inboxes. */
export function isProgramTable(table: string): boolean {
  return !table.includes(':')
}

/**
 * The keys of an outbox sort in the order in which its messages were sent.
 *
 * @param hasDone the sender has a `done` for this outbox, or knows that the outbox needs one
 */
export function messageKey(sequence: number, id: string, hasDone: boolean): string {
  return `${digitsOf(sequence)}${hasDone ? '_' : '-'}${id}`
}

/** Whether an instance without a `done` must leave the message alone, whatever {@link DONE_TABLE} says. */
export function needsDone(key: string): boolean {
  return key[SEQUENCE_DIGITS] === '_'
}

export function parseMessageKey(key: string): { id: string; sequence: number } {
  return { id: key.slice(SEQUENCE_DIGITS + 1), sequence: Number(key.slice(0, SEQUENCE_DIGITS)) }
}

/**
 * A counter alone would go back with a restore, and a receiver that compares sequences would then drop
 * new messages as old ones. So a sequence is also at least the time in microseconds.
 */
export function nextSequence(last: number, wallMs: number): number {
  return Math.max(last + 1, Math.min(Math.floor(wallMs) * 1000, CLOCK_SEQUENCE_MAX))
}

/**
 * An id that is the same each time its transaction runs, also after a restore. The value is left out: it
 * may contain the time or a new order number, and the receiver would then act twice for one request.
 *
 * @param origin the hash of the transaction's request, the id of the message whose `done` it runs, or the
 *   place of the record that it applies
 * @param part as the program has named it, or else how many unnamed messages came before in this outbox
 */
export function derivedId(
  storeId: string,
  origin: string,
  outbox: string,
  part: string | number,
): string {
  return sha256(`${storeId},${origin},${outbox},${JSON.stringify(part)}`, 'hex').slice(0, 32)
}
