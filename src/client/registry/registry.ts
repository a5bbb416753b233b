/** Fetches schemas by Confluent's REST API. Only the configured registry is asked: a record supplies an id, never an address. */
import * as v from 'valibot'
import type { FetchJson } from '../../io/index.ts'
import type { Schema, SchemaId } from '../decoding/index.ts'
import type { RegistryAccess } from './access.ts'

const REFERENCES_MAX = 100

const registryEntry = v.object({
  /** Only in the version of a subject. */
  id: v.optional(v.number()),
  schema: v.string(),
  schemaType: v.nullish(v.picklist(['AVRO', 'PROTOBUF', 'JSON']), 'AVRO'),
  references: v.nullish(v.array(v.object({ subject: v.string(), version: v.number() })), []),
})
type Entry = v.InferOutput<typeof registryEntry>

/** The registry did not give a schema. The message holds no secret. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly code = 'SCHEMA_REGISTRY'
}

export interface RegistryOptions {
  readonly access: RegistryAccess
  readonly fetchJson: FetchJson
  readonly timeoutMs: number
  /** Says where the user can set a login. */
  readonly loginAdvice: string
}

/** All methods reject with {@link RegistryError}. */
export class SchemaRegistry {
  readonly #options: RegistryOptions
  /** By path. A registered schema never changes. */
  readonly #entries = new Map<string, Promise<Entry>>()

  constructor(options: RegistryOptions) {
    this.#options = options
  }

  async byId(id: SchemaId): Promise<Schema> {
    const path = `schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}`
    return this.#withReferences(await this.#cached(path), `schema ${id}`)
  }

  /** The newest version of a subject. */
  async latest(subject: string): Promise<{ id: number; schema: Schema }> {
    const name = `subject '${subject}'`
    const entry = await this.#fetch(versionPath(subject, 'latest'))
    if (entry.id === undefined) throw new RegistryError(`Cannot use ${name}: it has no id`)
    return { id: entry.id, schema: await this.#withReferences(entry, name) }
  }

  async #withReferences(main: Entry, name: string): Promise<Schema> {
    const seen = new Set<string>()
    const references: string[] = []
    const collect = async (entry: Entry): Promise<void> => {
      for (const { subject, version } of entry.references) {
        const path = versionPath(subject, version)
        if (seen.has(path)) continue
        if (seen.add(path).size > REFERENCES_MAX)
          throw new RegistryError(`Cannot use ${name}: it has over ${REFERENCES_MAX} references`)
        const referenced = await this.#cached(path)
        await collect(referenced)
        references.push(referenced.schema)
      }
    }
    await collect(main)
    return { type: main.schemaType, text: main.schema, references }
  }

  #cached(path: string): Promise<Entry> {
    let entry = this.#entries.get(path)
    if (entry === undefined) {
      entry = this.#fetch(path)
      this.#entries.set(path, entry)
      entry.catch(() => this.#entries.delete(path))
    }
    return entry
  }

  /** Asks the servers in turn, until one gives the entry or refuses it. */
  async #fetch(path: string): Promise<Entry> {
    const { access, fetchJson, timeoutMs, loginAdvice } = this.#options
    let reason = ''
    for (const { url, authorization } of access) {
      const headers = authorization === null ? {} : { Authorization: authorization }
      try {
        // A redirect is an error, because it could lead away from the configured registry.
        const answer = await fetchJson(`${url}/${path}`, timeoutMs, 'GET', 'error', headers)
        const entry = v.safeParse(registryEntry, answer)
        if (entry.success) return entry.output
        reason = 'its answer is no schema'
      } catch (error) {
        const { status, message } = error as Error & { status?: number }
        // The body of an answer is left out, because it may repeat the login.
        reason = error instanceof SyntaxError ? 'its answer is not JSON' : message
        if (status !== undefined) reason = `it answered with status ${status}`
        if (status === 401)
          reason += authorization === null ? ` and wants a login: ${loginAdvice}` : ' to the login'
        if (status === 404) reason += ', so it has no such schema'
        if (status !== undefined && status < 500) break
      }
    }
    throw new RegistryError(`Cannot fetch ${path} from the schema registry: ${reason}`)
  }
}

function versionPath(subject: string, version: number | 'latest'): string {
  return `subjects/${encodeURIComponent(subject)}/versions/${version}`
}
