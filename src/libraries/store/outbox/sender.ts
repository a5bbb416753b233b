/**
 * Implements sending inside a transaction: writes outbox messages and timers as rows, and cancels
 * or fires timers. It delivers nothing.
 */
import { LogError } from '#storage/log'
import { checkOptions } from '#libraries/state-machine'
import type { OptionNames } from '#libraries/state-machine'
import type { SendOptions } from '../contracts.ts'
import { invalid } from '../errors.ts'
import { checkedHeaders } from '../headers.ts'
import type { Headers } from '../headers.ts'
import type { StoreHost } from '../host.ts'
import { withTrace } from '../tracing.ts'
import { isBytes, textOf, timeOf } from '../values.ts'
import { checkOutbox } from '../view.ts'
import { envelopeText } from './envelope.ts'
import {
  derivedId,
  DONE_TABLE,
  envelopeTable,
  MESSAGE_ID,
  messageKey,
  nextSequence,
  outboxTable,
  SEQUENCES_TABLE,
  splitTimer,
  timerIdsTable,
  timerKey,
  timersTable,
  timerText,
} from './format.ts'

const SEND_OPTIONS: OptionNames<SendOptions> = { part: true, key: true, at: true, headers: true }
/** About what a topic takes by default. It counts the record's bytes, which its envelope makes more. */
const MESSAGE_BYTES_MAX = 1024 * 1024

/** The rows as the run sees them, in any table. */
export interface RawRows {
  get(table: string, key: string): string | undefined
  /** Undefined deletes the row. */
  put(table: string, key: string, text: string | undefined): void
  /** As `put`, for a message's row, whose key the table has never had. Messages have a size limit of their own. */
  add(table: string, key: string, text: string): void
  count(table: string): number
}

/** What the run knows of an outbox that it has sent to. */
interface Box {
  sequence: number
  readonly hasDone: boolean
  /** The program publishes it to a topic. */
  readonly hasTopic: boolean
  readonly envelopes: string
  /** Since the last {@link Sender.begin}: how many messages had no part, and the parts of the others. */
  count: number
  parts: Set<string> | null
}

export class Sender {
  /** If it is set, the timers that this run sends join the order of the inboxes, and it hears of each. */
  onOrderedTimer: ((outbox: string, key: string) => void) | null = null
  readonly #rows: RawRows
  readonly #host: Pick<StoreHost, 'settings' | 'io'>
  readonly #storeId: string
  readonly #boxes = new Map<string, Box>()
  #origin: string | undefined
  #isInTrace = false

  constructor(rows: RawRows, host: Pick<StoreHost, 'settings' | 'io'>, storeId: string) {
    this.#rows = rows
    this.#host = host
    this.#storeId = storeId
  }

  /**
   * @param origin what the ids of the next messages derive from. Without it they are random
   * @param isInTrace they carry the trace on even if they would otherwise need no envelope
   */
  begin(origin: string | undefined, isInTrace = false): void {
    this.#origin = origin
    this.#isInTrace = isInTrace
    for (const box of this.#boxes.values()) {
      box.count = 0
      box.parts = null
    }
  }

  /** Returns the message's id. Throws LogError. */
  send(outbox: string, value: unknown, options: SendOptions = {}): string {
    const rows = this.#rows
    const action = `send to '${outbox}'`
    const box = this.#boxes.get(outbox) ?? this.#open(action, outbox)
    const content = isBytes(value) ? value : textOf(value, action)
    checkOptions(action, options, SEND_OPTIONS)
    const key = options.key ?? undefined
    if ('key' in options && options.key !== null && typeof key !== 'string' && !isBytes(key))
      throw invalid(action, `key is ${typeof key}, need a string, bytes, or null for none`)
    const { clock } = this.#host.io
    const atMs = 'at' in options ? timeOf(options.at, action, 'at', clock.wallMs()) : null
    const headers = checkedHeaders(action, options.headers)
    checkSize(action, content, key, headers)
    const id = this.#idOf(action, outbox, box, options)
    const sequence = this.#nextSequence(box)
    const hasOptions = key !== undefined || atMs !== null || headers.length > 0
    const isPlain = !hasOptions && !box.hasTopic && !this.#isInTrace
    // Whoever reads only the table of plain messages must find none that would overtake an envelope.
    if (isPlain && typeof content === 'string' && rows.count(box.envelopes) === 0) {
      rows.add(outboxTable(outbox), messageKey(sequence, id, box.hasDone), content)
      return id
    }
    const text = envelopeText(content, key, withTrace(outbox, id, headers))
    if (atMs === null) rows.add(box.envelopes, messageKey(sequence, id, box.hasDone), text)
    else {
      const dueKey = timerKey(atMs, sequence, this.onOrderedTimer !== null)
      this.onOrderedTimer?.(outbox, dueKey)
      rows.add(timersTable(outbox), dueKey, timerText(id, text))
      this.#setTimerKeys(outbox, id, [...this.#timerKeys(outbox, id), dueKey])
    }
    return id
  }

  /** Takes back all timers with this id. False if none waits. Throws LogError INVALID. */
  cancel(outbox: string, id: string): boolean {
    const action = `cancel a message of '${outbox}'`
    checkOutbox(action, this.#host.settings.outboxes, outbox)
    checkMessageId(action, id)
    const keys = this.#timerKeys(outbox, id)
    if (keys.length === 0) return false
    for (const key of keys) this.#rows.put(timersTable(outbox), key, undefined)
    this.#setTimerKeys(outbox, id, [])
    return true
  }

  /** Moves the timer with this row to the end of its outbox. */
  fire(outbox: string, dueKey: string, text: string): void {
    const { key, envelope } = this.takeTimer(outbox, dueKey, text)
    this.#rows.add(envelopeTable(outbox), key, envelope)
  }

  /** Deletes the timer with this row, and returns the row that its message would get in the outbox. */
  takeTimer(outbox: string, dueKey: string, text: string): { key: string; envelope: string } {
    const box = this.#boxes.get(outbox) ?? this.#open(`send to '${outbox}'`, outbox)
    const { id, envelope } = splitTimer(text)
    const others = this.#timerKeys(outbox, id).filter((it) => it !== dueKey)
    this.#rows.put(timersTable(outbox), dueKey, undefined)
    this.#setTimerKeys(outbox, id, others)
    return { key: messageKey(this.#nextSequence(box), id, box.hasDone), envelope }
  }

  /** There are several if a request or a record was applied again while its timer waited. */
  #timerKeys(outbox: string, id: string): string[] {
    const text = this.#rows.get(timerIdsTable(outbox), id)
    return text === undefined ? [] : (JSON.parse(text) as string).split(' ')
  }

  #setTimerKeys(outbox: string, id: string, keys: readonly string[]): void {
    this.#rows.put(timerIdsTable(outbox), id, keys.length === 0 ? undefined : `"${keys.join(' ')}"`)
  }

  #open(action: string, outbox: string): Box {
    const rows = this.#rows
    const { outboxes, outboxTopics } = this.#host.settings
    checkOutbox(action, outboxes, outbox)
    // The opening has checked this, but another instance may use the name for a table since.
    if (rows.count(outbox) > 0)
      throw invalid(
        action,
        'another program has given a table of that name rows. Rename one of the two',
      )
    const box = {
      sequence: Number(rows.get(SEQUENCES_TABLE, outbox) ?? 0),
      hasDone: (outboxes.get(outbox)?.done ?? rows.get(DONE_TABLE, outbox)) !== undefined,
      hasTopic: outboxTopics.has(outbox),
      envelopes: envelopeTable(outbox),
      count: 0,
      parts: null,
    }
    this.#boxes.set(outbox, box)
    return box
  }

  #nextSequence(box: Box): number {
    box.sequence = nextSequence(box.sequence, this.#host.io.clock.wallMs())
    return box.sequence
  }

  /** Call it when the run's function has returned. */
  finish(): void {
    for (const [outbox, { sequence }] of this.#boxes)
      this.#rows.put(SEQUENCES_TABLE, outbox, String(sequence))
  }

  #idOf(action: string, outbox: string, box: Box, options: SendOptions): string {
    const origin = this.#origin
    if (!('part' in options)) {
      if (origin !== undefined) return derivedId(this.#storeId, origin, outbox, box.count++)
      return Buffer.from(this.#host.io.entropy.randomBytes(16)).toString('hex')
    }
    const { part } = options
    if (typeof part !== 'string') throw invalid(action, `part is ${typeof part}, need a string`)
    if (origin === undefined)
      throw invalid(
        action,
        'part cannot give it the same id again, because its transaction has no id. Pass id and request to transact, or leave part out',
      )
    if (box.parts?.has(part))
      throw invalid(
        action,
        'this transaction has sent that part already. Give each message its own',
      )
    ;(box.parts ??= new Set()).add(part)
    return derivedId(this.#storeId, origin, outbox, part)
  }
}

/** Throws LogError TOO_LARGE. */
function checkSize(
  action: string,
  content: string | Uint8Array,
  key: string | Uint8Array | undefined,
  headers: Headers,
): void {
  let sizeBytes = Buffer.byteLength(content) + Buffer.byteLength(key ?? '')
  for (const it of headers) sizeBytes += Buffer.byteLength(it.key) + (it.value?.length ?? 0)
  if (sizeBytes <= MESSAGE_BYTES_MAX) return
  const message = `Cannot ${action}: the message has ${sizeBytes} bytes in its value, key and headers, allowed are ${MESSAGE_BYTES_MAX}`
  throw new LogError('TOO_LARGE', message)
}

/** Throws LogError INVALID. */
export function checkMessageId(action: string, id: unknown): void {
  if (typeof id !== 'string' || !MESSAGE_ID.test(id))
    throw invalid(action, 'need its id of 32 hexadecimal digits, as send and list give it')
}
