/**
 * The types of a registry route and of its request context, and helpers for routes: query flags,
 * paging, subject aliases and the JSON of a version.
 */
import type { Operation } from '#kafka/security/acls'
import { notImplemented, RegistryRefusal } from '../errors.ts'
import type { Examiner } from '../inspection/examiner.ts'
import type { Version } from '../store/records.ts'
import type { RegistryState } from '../store/state.ts'
import type { Basis, Decision } from '../store/store-driver.ts'
import { plainSubject } from './input.ts'
import type { Permissions } from './permissions.ts'

export interface Call {
  readonly clusterId: string
  readonly permissions: Permissions
  readonly examiner: Examiner
  readonly query: URLSearchParams
  /** The value of `:name` in the route's path. */
  param(name: string): string
  /** The parsed JSON. */
  body(): Promise<unknown>
  /** These three are the store's. */
  current(): Promise<RegistryState>
  recent(): Promise<RegistryState | null>
  change<A>(decide: (basis: Basis) => Decision<A> | Promise<Decision<A>>): Promise<A>
}

/** By method and path, such as `GET /subjects/:subject`. A result is sent as JSON. */
export type Routes = Readonly<Record<string, (call: Call) => unknown>>

/** An answer that is sent as it is. */
export class BareText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export function flag({ query }: Call, name: string): boolean {
  return query.get(name)?.toLowerCase() === 'true'
}

/** The test for versions that a list has: deleted ones only with `deleted=true`. */
export function isListed(call: Call): (version: Version) => boolean {
  const withDeleted = flag(call, 'deleted')
  return ({ isDeleted }) => withDeleted || !isDeleted
}

/** For parameters without which the answer would be another. */
export function refuseParameters({ query }: Call, feature: string, ...names: string[]): void {
  const given = names.find((name) => query.get(name))
  if (given !== undefined) throw notImplemented(`${feature} (${given})`)
}

/** Applies `offset` and `limit`. Without a limit the list is whole. */
export function page<T>({ query }: Call, items: readonly T[]): T[] {
  const [offset = 0, limit = 0] = ['offset', 'limit'].map((name) => {
    const text = query.get(name) || '0'
    if (/^-?\d+$/.test(text)) return Math.max(0, Number(text))
    throw new RegistryRefusal('badRequest', `Cannot use ${name}=${text}: wanted a whole number`)
  })
  return items.slice(offset, limit === 0 ? undefined : offset + limit)
}

/** The subject in the path, or the one that it is an alias of. The caller needs the permission on both. */
export async function subjectOf(call: Call, operation: Operation) {
  const named = plainSubject(call.param('subject'))
  call.permissions.need(operation, named)
  const state = await call.current()
  const subject = state.configs.get(named)?.alias || named
  if (subject !== named) call.permissions.need(operation, subject)
  return { state, subject }
}

/** Confluent's JSON for a version. */
export function viewOf({ subject, version, id, schema, isDeleted }: Version) {
  const { guid, type, references, metadata, ruleSet, text } = schema
  return {
    subject,
    version,
    id,
    guid,
    schemaType: type,
    references: references.length > 0 ? references : undefined,
    metadata: metadata ?? undefined,
    ruleSet: ruleSet ?? undefined,
    schema: text,
    deleted: isDeleted,
  }
}

/** Like {@link viewOf}, with the text in the `format` that the query asks for. */
export async function formattedViewOf(call: Call, state: RegistryState, version: Version) {
  const format = call.query.get('format')?.trim().toLowerCase()
  const view = viewOf(version)
  return format
    ? { ...view, schema: await call.examiner.render(state, version.schema, format) }
    : view
}
