/**
 * The calls that read a store's tables and rows. Each call loads the store with the permissions of
 * the call's user, and caches nothing. The worker thread loads one store at a time, and only up to
 * a size limit, so that no number of calls can exhaust the node's memory.
 */
import * as v from 'valibot'
import { Semaphore } from '#foundation/base'
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import { readStoreInCluster } from '#libraries/replicated-log/inspect/store'
import { keyText, startOf } from '#libraries/store/description'
import type { ShownRow, StoreContents } from '#libraries/store/description'
import type { LogCalls, StoreQuery, StoreRow, StoreShown } from '../contract/index.ts'
import { BadRequest, firstOf, matches, rowLimit, topicName } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { shownHeaders, shownValue } from './shown.ts'

const MIB = 1024 * 1024
const LIMITS = {
  sizeBytesMax: 32 * MIB,
  replayBytesMax: 128 * MIB,
  advice: 'The console loads no more, to spare its node',
}
const CALLS_MAX = 16
/** One user whose reads are slow, as under a quota, must not keep the others waiting. */
const LOAD_MS_MAX = 30_000
const TABLES_MAX = 1_000
const KEY_LENGTH_MAX = 500
/** Of one value, and of all values in an answer. */
const VALUE_LENGTH = { max: 16 * 1024, totalMax: MIB }

/** By the clock, which stands for the thread. */
const lines = new WeakMap<Clock, { readonly turn: Semaphore; calls: number }>()

export const store: Endpoint<LogCalls['store']> = {
  query: v.object({ log: topicName, table: v.string(), search: v.string(), limit: rowLimit }),
  run: (context, query) =>
    inTurn(context, async (signal) => {
      const { client, cluster } = context
      try {
        const contents = await readStoreInCluster(client, query.log, { ...LIMITS, signal })
        return { shown: show(contents, query, cluster.io.clock.wallMs()), tooLarge: null }
      } catch (error) {
        if (!(error instanceof LogError && error.code === 'TOO_LARGE')) throw error
        return { shown: null, tooLarge: error.message }
      }
    }),
}

/** Runs `work` when no other runs. Its signal fires when the browser has left, or its time is over. */
async function inTurn<T>(context: Context, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const { clock } = context.cluster.io
  const line = lines.getOrInsertComputed(clock, () => ({ turn: new Semaphore(1), calls: 0 }))
  if (line.calls >= CALLS_MAX)
    throw new BadRequest(`Cannot load the store now: ${CALLS_MAX} other requests wait. Try again`)
  line.calls += 1
  await line.turn.acquire()
  const overdue = new AbortController()
  const timer = clock.after(LOAD_MS_MAX, () =>
    overdue.abort(new Error(`Cannot load the store: it takes more than ${LOAD_MS_MAX / 1000} s`)),
  )
  try {
    context.signal.throwIfAborted()
    return await work(AbortSignal.any([context.signal, overdue.signal]))
  } finally {
    timer.cancel()
    line.calls -= 1
    line.turn.release()
  }
}

function show(contents: StoreContents, query: StoreQuery, readAtMs: number): StoreShown {
  const { end, idCount, idBytes, tables } = contents.summarize()
  return {
    end,
    idCount,
    idBytes,
    readAtMs,
    rowCount: tables.reduce((sum, { rowCount }) => sum + rowCount, 0),
    tables: firstOf(tables, TABLES_MAX),
    names: contents.names.slice(0, TABLES_MAX),
    found: search(contents, query),
  }
}

/** The rows whose keys contain the text. Those with exactly that key come first. */
function search(contents: StoreContents, query: StoreQuery): StoreShown['found'] {
  const { table, search: typed, limit } = query
  // A key is shown in quotes if it has special characters, and may be searched as it is shown.
  const isQuoted = /["\\]/.test(typed)
  const text = unquoted(typed)
  const names = table === '' ? contents.names : [table]
  const valueLength = Math.min(VALUE_LENGTH.max, Math.floor(VALUE_LENGTH.totalMax / limit))
  const found = { rows: [] as StoreRow[], total: 0 }
  const add = (name: string, row: ShownRow): void => {
    if (++found.total <= limit) found.rows.push(rowOf(name, row, valueLength))
  }
  const isExact = ({ key, message }: ShownRow): boolean =>
    text !== '' && (key === text || message?.id === text)
  const isFound = ({ key, message }: ShownRow): boolean =>
    matches(key, text) ||
    (message !== null && matches(message.id, text)) ||
    (isQuoted && (matches(key, typed) || matches(keyText(key), typed)))
  for (const name of text === '' ? [] : names) {
    const row = contents.rowAt(name, text)
    if (row !== undefined) add(name, row)
  }
  for (const name of names)
    for (const row of contents.rowsOf(name)) if (!isExact(row) && isFound(row)) add(name, row)
  return found
}

function unquoted(text: string): string {
  try {
    return text.startsWith('"') ? (JSON.parse(text) as string) : text
  } catch (error) {
    if (error instanceof SyntaxError) return text
    throw error
  }
}

function rowOf(table: string, { key, text, message }: ShownRow, valueLength: number): StoreRow {
  const keyStart = startOf(message?.id ?? key, KEY_LENGTH_MAX)
  const start = startOf(text, valueLength)
  const shownKey =
    message?.key === undefined ? null : shownValue(bytesOf(message.key), KEY_LENGTH_MAX)
  const headers = (message?.headers ?? []).map(([name, value]) => ({
    key: name,
    value: value === null ? null : bytesOf(value),
  }))
  return {
    table,
    key: `${keyText(keyStart)}${key.length > KEY_LENGTH_MAX ? '…' : ''}`,
    value: { text: start, sizeBytes: Buffer.byteLength(text), isCut: start.length < text.length },
    sentAtMs: message?.sentAtMs ?? null,
    dueMs: message?.dueMs ?? null,
    messageKey: shownKey && `${shownKey.text}${shownKey.isCut ? '…' : ''}`,
    headers: shownHeaders(headers),
  }
}

function bytesOf(stored: string | { readonly base64: string }): Buffer {
  return typeof stored === 'string' ? Buffer.from(stored) : Buffer.from(stored.base64, 'base64')
}
