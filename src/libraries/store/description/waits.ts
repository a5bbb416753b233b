/**
 * Counts and describes the backlog of a store's outboxes, timers and inboxes, with their errors.
 * The command line, the console and the metrics all use this count.
 */
import { counted, isoTime } from '#foundation/base'
import { ERRORS_TABLE } from '../format.ts'
import type { StoredError } from '../format.ts'
import { parsePosition } from '../inbox/format.ts'
import { dueMsOf, isMessageTable, parseMessageKey, SEQUENCES_TABLE } from '../outbox/format.ts'

export interface Wait {
  readonly kind: 'outbox' | 'timers' | 'inbox'
  /** Of the outbox, or of the inbox's topic. */
  readonly name: string
  /** With those that are being handled. Of an inbox it counts offsets, and is null unless the topic was asked. */
  readonly count: number | null
  /**
   * When the oldest message was sent, the first timer is due, or the oldest unread record was made. Null
   * if nothing waits, or if that is unknown.
   */
  readonly sinceMs: number | null
  /** The last one, without its stack, until its cause has gone. It may quote the program's data. */
  readonly error: StoredError | null
  /** Only in an inbox whose partitions fail, by partition. `error` is the inbox's oldest error. */
  readonly partitionErrors?: readonly PartitionError[]
  /** Only in an inbox: what it reads next. */
  readonly positions?: ReadonlyArray<{ partition: number; offset: number; topicId: string }>
}

export interface PartitionError extends Pick<StoredError, 'message' | 'sinceMs'> {
  readonly partition: number
  /** Of the record that cannot be applied. Null for any other error. */
  readonly offset: number | null
  /** The topic shows that only a seek helps: unread records were deleted, or the topic was created again. */
  readonly obstacle?: 'deleted' | 'recreated'
}

export interface StoreBacklog {
  /** Of a large store, that before its last write. Null if that record is gone. */
  readonly sizeBytes: number | null
  /** That of the instance which wrote last. Null if unknown. */
  readonly sizeBytesMax: number | null
  readonly waits: readonly Wait[]
}

const OVERDUE_MS = 60_000

export function isOverdue({ sinceMs }: Wait, nowMs: number): boolean {
  return sinceMs !== null && nowMs - sinceMs >= OVERDUE_MS
}

/** Without its error. */
export function waitText({ kind, name, count, sinceMs }: Wait): string {
  const noun = { outbox: 'message', timers: 'timed message', inbox: 'unread record' }[kind]
  const many = count === null ? `an unknown number of ${noun}s` : counted(count, noun)
  const when = kind === 'timers' ? 'the first due at' : 'the oldest of'
  const since = sinceMs === null ? '' : `, ${when} ${isoTime(sinceMs)}`
  return `${many} in the ${kind === 'inbox' ? kind : 'outbox'} '${name}'${since}`
}

/** Whether {@link WaitCounter} needs the rows of this table. */
export function isCounted(table: string): boolean {
  if (isMessageTable(table) || table.startsWith('inbox:')) return true
  return table === SEQUENCES_TABLE || table === ERRORS_TABLE
}

/** Also without a frame that was cut off. */
export function withoutStack(message: string): string {
  return message.replaceAll(/\n {4}at .*|\n[ at]*$/g, '')
}

/**
 * Only the error's text has the record's offset (inbox/applier.ts). The partition's position can lie
 * before that record, at a transaction marker or in a gap that compaction has left.
 */
function failedOffsetOf(message: string): number | null {
  const [, offset] = /^Cannot apply offset (\d+) /.exec(message) ?? []
  return offset === undefined ? null : Number(offset)
}

function byPartition(a: { partition: number }, b: { partition: number }): number {
  return a.partition - b.partition
}

type Counting = { -readonly [Key in keyof Wait]: Wait[Key] }

/** Takes each row once, in any order. It keeps no message. */
export class WaitCounter {
  readonly #waits = new Map<string, Counting>()
  /** The topics with a position that was not dropped. */
  readonly #topicsInUse = new Set<string>()

  add(table: string, key: string, text: string): void {
    if (table === SEQUENCES_TABLE) return void this.#of(`outbox:${key}`)
    if (table === ERRORS_TABLE) {
      const [wait, error] = [this.#of(key), JSON.parse(text) as StoredError]
      const [message, { sinceMs }] = [withoutStack(error.message), error]
      if (sinceMs < (wait.error?.sinceMs ?? Infinity)) wait.error = { ...error, message }
      const [, , partition] = key.split(':')
      if (wait.kind === 'inbox' && partition !== undefined) {
        const own = {
          partition: Number(partition),
          offset: failedOffsetOf(message),
          message,
          sinceMs,
        }
        wait.partitionErrors = [...(wait.partitionErrors ?? []), own]
      }
      return
    }
    const wait = this.#of(table)
    if (wait.kind === 'inbox') {
      const { offset, topicId, isDropped } = parsePosition(text)
      if (!isDropped) this.#topicsInUse.add(wait.name)
      wait.positions = [...(wait.positions ?? []), { partition: Number(key), offset, topicId }]
      return
    }
    const atMs =
      wait.kind === 'timers' ? dueMsOf(key) : Math.floor(parseMessageKey(key).sequence / 1000)
    wait.count = (wait.count ?? 0) + 1
    wait.sinceMs = Math.min(wait.sinceMs ?? atMs, atMs)
  }

  /**
   * By name. An outbox is listed from its first message on, its timers while there are any, and an inbox
   * unless it was dropped and has not failed since.
   */
  waits(): Wait[] {
    const sorted = [...this.#waits]
      .filter(
        ([, it]) => it.kind !== 'inbox' || it.error !== null || this.#topicsInUse.has(it.name),
      )
      .sort(([a], [b]) => (a < b ? -1 : 1))
    return sorted.map(([, { positions, partitionErrors, ...wait }]) => ({
      ...wait,
      // An error can outlast the message that has failed.
      error: wait.kind === 'outbox' && wait.count === 0 ? null : wait.error,
      ...(positions && { positions: positions.toSorted(byPartition) }),
      ...(partitionErrors && { partitionErrors: partitionErrors.toSorted(byPartition) }),
    }))
  }

  /** @param subject a table, or the key of an error. No name has a colon */
  #of(subject: string): Counting {
    const [prefix, name = ''] = subject.split(':')
    const kind = prefix === 'timers' || prefix === 'inbox' ? prefix : 'outbox'
    const id = `${name} ${kind}`
    let wait = this.#waits.get(id)
    if (wait === undefined) {
      wait = { kind, name, count: kind === 'inbox' ? null : 0, sinceMs: null, error: null }
      this.#waits.set(id, wait)
    }
    return wait
  }
}
