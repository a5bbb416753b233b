/**
 * Encodes and decodes a store's log records, and computes the hashes of transaction ids and the
 * positions of transactions. docs/internals/store-format.md makes these formats a public promise.
 */
import { canonicalTextOf } from './values.ts'

/** The versions of the format, as the log names them. The first is only read. Higher ones are reserved. */
export const STORE_VERSIONS = { first: 9_000_000_000_000_001, second: 9_000_000_000_000_002 }

/** `text` is the value's JSON, or undefined for a deletion. */
export interface Write {
  readonly table: string
  readonly key: string
  readonly text: string | undefined
}

/** What a transaction has decided. `id` is a hash, and has an `answer`: see {@link joinAnswer}. */
export interface Effects {
  readonly id: string | undefined
  readonly answer: string
  readonly writes: readonly Write[]
  /** Only in a record that was read: Highwater 0.7 and earlier stored them for `tx.emit`. */
  readonly events?: readonly unknown[]
}

/** Has the last error of each outbox and inbox that fails, as a {@link StoredError}. */
export const ERRORS_TABLE = 'highwater:errors'

export interface StoredError {
  readonly message: string
  /** When the first error was stored, by its writer's clock. */
  readonly sinceMs: number
  /** Of the message that has failed. */
  readonly id?: string
}

/** Claims, renews or releases an outbox or an inbox. This changes no state: see `outbox/lease.ts`. */
export interface Claim {
  readonly writer: string
  readonly lease: { readonly outbox: string; readonly seenEnd: number; readonly holds: boolean }
}

export interface StoreRecord<Transaction = Effects> {
  /** Random for each opening. */
  readonly writer: string
  /** With `after`: it numbers the writer's records, so that it knows one that is stored twice. */
  readonly serial?: number
  /** With `after`, except in version 1: the record counts only if the state has this revision. See `revisions.ts`. */
  readonly revision?: number
  /** The writer joins the line of waiting instances. Any other record ends its turn. */
  readonly waits?: true
  /** The writer has had its turn, and goes to the end of the line. */
  readonly rejoins?: true
  /** The record is a {@link Claim}. */
  readonly lease?: Claim['lease']
  /** Claims that share this record. They count even if it has lost. */
  readonly claims?: readonly Claim[]
  /** The position on which the rest was decided. A record without it changes no state. */
  readonly after?: string
  readonly storeId?: string
  readonly dropAnswers?: true
  readonly keepIdsMs?: number
  /** The size before this record, and the writer's limit. It changes no state, and is for operators. */
  readonly fill?: readonly [sizeBytes: number, sizeBytesMax: number]
  /** At least so much time has passed since the last record with this field was stored. */
  readonly elapsedMs?: number
  readonly transactions?: readonly Transaction[]
}

export interface ParsedTransaction {
  readonly id?: string
  readonly request?: string
  readonly result?: unknown
  readonly refusal?: string
  readonly writes?: ReadonlyArray<readonly [table: string, key: string, value?: unknown]>
  readonly events?: readonly unknown[]
}

const HASH_LENGTH = 22
const POSITION = /^(\d{16})-\d{5}-[0-9a-f]{16}$/
export const ERASED_ANSWER = ''

function encodeTransaction({ id, answer, writes }: Effects): string {
  let fields = ''
  if (id !== undefined) {
    const { request, isRefusal, text } = splitAnswer(answer)
    fields = `"id":"${id}","request":"${request}",`
    if (text !== '') fields += `"${isRefusal ? 'refusal' : 'result'}":${text},`
  }
  let rows = ''
  for (const { table, key, text } of writes)
    rows += `${rows && ','}["${table}",${JSON.stringify(key)}${text === undefined ? '' : `,${text}`}]`
  return `{${fields}"writes":[${rows}]}`
}

export function encodeRecord({ transactions = [], ...rest }: StoreRecord): Buffer {
  const head = JSON.stringify(rest)
  if (transactions.length === 0) return Buffer.from(head)
  const list = transactions.map(encodeTransaction).join()
  return Buffer.from(`${head.slice(0, -1)},"transactions":[${list}]}`)
}

export function parseRecord(bytes: Buffer | null): StoreRecord<ParsedTransaction> {
  return JSON.parse(String(bytes)) as StoreRecord<ParsedTransaction>
}

export function decodeRecord(bytes: Buffer): StoreRecord {
  const record = parseRecord(bytes)
  return { ...record, transactions: record.transactions?.map(effectsOf) ?? [] }
}

function effectsOf(parsed: ParsedTransaction): Effects {
  const { id, request = '', result, refusal, writes = [], events = [] } = parsed
  return {
    id,
    answer: joinAnswer(request, refusal !== undefined, JSON.stringify(refusal ?? result) ?? ''),
    writes: writes.map(([table, key, value]) => ({ table, key, text: JSON.stringify(value) })),
    events,
  }
}

/** @param text the JSON of the reason or the result; empty for undefined */
export function joinAnswer(request: string, isRefusal: boolean, text: string): string {
  // Unlike `+`, this gives a flat string, which needs half the memory.
  return [request, isRefusal ? '!' : '=', text].join('')
}

export function splitAnswer(answer: string): { request: string; isRefusal: boolean; text: string } {
  return {
    request: answer.slice(0, HASH_LENGTH),
    isRefusal: answer[HASH_LENGTH] === '!',
    text: answer.slice(HASH_LENGTH + 1),
  }
}

/** Whether it has a write or an event. Only then has it a position, and reaches the subscribers. */
export function isVisible({ writes, events }: Effects | ParsedTransaction): boolean {
  return (writes?.length ?? 0) + (events?.length ?? 0) > 0
}

/** Positions sort as strings. The writer tells apart two records that have one offset after a restore. */
export function positionOf(offset: number, index: number, writer: string): string {
  return `${String(offset).padStart(16, '0')}-${String(index).padStart(5, '0')}-${writer}`
}

/** The offset of a position's record, or NaN if the argument is no position. */
export function offsetOf(position: unknown): number {
  return typeof position === 'string' ? Number(POSITION.exec(position)?.[1]) : NaN
}

/** The request's hash includes the id, so nobody can guess a request without its id. */
export function hashesOf(id: unknown, request: unknown): { id: string; request: string } {
  const idText = JSON.stringify(id)
  const requestText = canonicalTextOf(request)
  const digest = sha256(idText, 'base64url')
  return {
    // V8 makes a long slice a view that keeps the whole digest in memory. Short ones are copied.
    id: [digest.slice(0, HASH_LENGTH / 2), digest.slice(HASH_LENGTH / 2, HASH_LENGTH)].join(''),
    request: sha256(`${idText},${requestText}`, 'base64url').slice(0, HASH_LENGTH),
  }
}

/** @param transaction the hash of its request, which includes its id, or else its position */
export function eventIdOf(storeId: string, transaction: string, index: number): string {
  return sha256(`${storeId},${transaction},${index}`, 'hex').slice(0, 32)
}

type Encoding = 'hex' | 'base64url'
let hash: ((algorithm: string, text: string, encoding: Encoding) => string) | undefined

export function sha256(text: string, encoding: Encoding): string {
  // Not imported, because that would slow the start of a plain log.
  hash ??= process.getBuiltinModule('node:crypto').hash
  return hash('sha256', text, encoding)
}
