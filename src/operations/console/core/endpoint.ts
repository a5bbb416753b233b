/**
 * Defines an endpoint: a schema for a query, and a function that answers the query. Both views and
 * calls are endpoints. Also has their shared errors, and helpers that validate queries and that
 * sort, filter and truncate lists.
 */
import * as v from 'valibot'
import type { ClusterClient } from '#client'
import type { Listed } from '../contract/index.ts'
import { parseOrder, sortedBy } from '../contract/order.ts'
import type { SortKey } from '../contract/order.ts'
import type { Cluster } from './cluster.ts'
import type { AskGate } from './gate-questions.ts'

export interface Context {
  readonly cluster: Cluster
  /** Belongs to this request alone, so a slow answer holds up no other request. */
  readonly client: ClusterClient
  /** Aborted when the browser no longer waits. */
  readonly signal: AbortSignal
  /** Only in the calls that may reveal messages. */
  readonly askGate?: AskGate
}

interface Shape {
  query: unknown
  value: unknown
}

export interface Endpoint<S extends Shape> {
  readonly query: v.GenericSchema<unknown, S['query']>
  /** For a view: the shortest pause between two updates. */
  readonly everyMs?: number
  run(context: Context, query: S['query']): Promise<S['value']>
}

export type Endpoints<Table extends Record<keyof Table, Shape>> = {
  readonly [Name in keyof Table]: Endpoint<Table[Name]>
}

/** The user asked for something that cannot be done. */
export class BadRequest extends Error {}

/** A change failed after a part of it was made. The answer has `done`, as that of a whole change does. */
export class PartlyDone extends BadRequest {
  readonly done: string

  constructor(reason: string, done: string) {
    super(`${reason}. ${done}`)
    this.done = done
  }
}

/** Waits for a later step of a change. If that fails, the error tells what was `done` before it. */
export async function after<T>(done: readonly string[], step: Promise<T>): Promise<T> {
  try {
    return await step
  } catch (error) {
    throw done.length === 0 ? error : new PartlyDone((error as Error).message, done.join('. '))
  }
}

const ROWS_MAX = 1_000

export const natural = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
export const int32 = v.pipe(natural, v.maxValue(2 ** 31 - 1))
export const rowLimit = v.pipe(natural, v.minValue(1), v.maxValue(ROWS_MAX))
export const topicName = v.pipe(
  v.string(),
  v.regex(/^(?!\.\.?$)[\w.-]{1,249}$/, "wanted 1 to 249 letters, digits, '.', '_' or '-'"),
)
export const listQuery = { search: v.string(), limit: rowLimit, order: v.optional(v.string()) }
export const position = v.variant('kind', [
  v.object({ kind: v.literal('start') }),
  v.object({ kind: v.literal('end') }),
  v.object({ kind: v.literal('offset'), offset: natural }),
  v.object({ kind: v.literal('time'), timestampMs: natural }),
])
export const acksLevel = v.picklist(['0', '1', 'all'])

/** Finds an endpoint and checks its query. Throws BadRequest. */
export function bind(
  table: Readonly<Record<string, Endpoint<Shape>>>,
  name: string,
  input: unknown,
): (context: Context) => Promise<unknown> {
  const endpoint = Object.hasOwn(table, name) ? table[name] : undefined
  if (endpoint === undefined) {
    throw new BadRequest(`Cannot find '${name}': wanted one of ${Object.keys(table).join(', ')}`)
  }
  const query = validate(endpoint.query, input)
  return (context) => endpoint.run(context, query)
}

/** Throws BadRequest. */
export function validate<T>(schema: v.GenericSchema<unknown, T>, input: unknown): T {
  const result = v.safeParse(schema, input, { abortEarly: true })
  if (result.success) return result.output
  const [issue] = result.issues
  throw new BadRequest(`Cannot use the ${v.getDotPath(issue) ?? 'request'}: ${issue.message}`)
}

/** Throws BadRequest. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new BadRequest(`Cannot read the request: ${(error as Error).message}`)
  }
}

/**
 * Sorts a list as the user asked; call it before the list is cut. `keys` has an entry for each
 * column that can be sorted. An order that names none of them leaves the rows as they are.
 */
export function inOrder<Row>(
  rows: readonly Row[],
  order: string | undefined,
  keys: Readonly<Record<string, (row: Row) => SortKey>>,
): readonly Row[] {
  const { column, isDescending } = parseOrder(order)
  const keyOf = Object.hasOwn(keys, column) ? keys[column] : undefined
  return keyOf === undefined ? rows : sortedBy(rows, keyOf, isDescending)
}

export function firstOf<Row>(rows: readonly Row[], limit: number): Listed<Row> {
  return { rows: rows.slice(0, limit), total: rows.length }
}

export function matches(text: string, search: string): boolean {
  return text.toLowerCase().includes(search.toLowerCase())
}

/** For a sentence: a few topics by name, many by their number. */
export function namesOf(topics: readonly string[]): string {
  return topics.length > 3 ? `${topics.length} topics` : topics.join(', ')
}
