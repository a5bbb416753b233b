/**
 * Reads an outbox's waiting messages in order. It merges the outbox's two tables, of plain values
 * and of envelopes (values with a key or headers), and returns each row as an envelope.
 */
import type { OutboxMessage } from '../contracts.ts'
import { headersByName } from '../headers.ts'
import type { StoreState } from '../state.ts'
import { bytesOf, envelopeText, headersIn, parseEnvelope, valueIn } from './envelope.ts'
import { envelopeTable, outboxTable, parseMessageKey } from './format.ts'

type Entries = Generator<readonly [key: string, text: string], undefined>

/** @param read gives the rows of a table, in the order that `isDescending` names */
export function* mergedMessages(
  outbox: string,
  read: (table: string) => Entries | undefined,
  isDescending = false,
): Entries {
  const envelopes = read(envelopeTable(outbox))
  let next = envelopes?.next().value
  for (const [key, text] of read(outboxTable(outbox)) ?? []) {
    for (; next !== undefined && next[0] < key !== isDescending; next = envelopes?.next().value)
      yield next
    yield [key, envelopeText(text)]
  }
  if (next !== undefined) yield next
  return yield* envelopes ?? []
}

/** A new copy of the message with this row, for `handle` or `done`. */
export function messageOf(
  key: string,
  text: string,
  attempt: number,
  signal: AbortSignal,
): OutboxMessage<unknown> {
  const envelope = parseEnvelope(text)
  return {
    ...parseMessageKey(key),
    value: valueIn(envelope),
    ...(envelope.key !== undefined && { key: bytesOf(envelope.key) }),
    ...(envelope.headers && { headers: headersByName(headersIn(envelope)) }),
    attempt,
    signal,
  }
}

/** The durable messages that wait in an outbox. */
export class Messages {
  readonly #tables: StoreState['tables']
  readonly #outbox: string

  constructor({ tables }: Pick<StoreState, 'tables'>, outbox: string) {
    this.#tables = tables
    this.#outbox = outbox
  }

  get size(): number {
    const sizeOf = (table: string): number => this.#tables.get(table)?.size ?? 0
    return sizeOf(outboxTable(this.#outbox)) + sizeOf(envelopeTable(this.#outbox))
  }

  get(key: string): string | undefined {
    const plain = this.#tables.get(outboxTable(this.#outbox))?.get(key)
    if (plain !== undefined) return envelopeText(plain)
    return this.#tables.get(envelopeTable(this.#outbox))?.get(key)
  }

  /** The oldest first. The store must not change meanwhile. */
  after(key: string): Entries {
    return mergedMessages(this.#outbox, (table) => this.#tables.get(table)?.from(`${key}\0`))
  }
}
