/**
 * A client for Confluent's schema registry REST API. It contacts only the configured registry: a
 * record supplies a schema id, never an address.
 */
import * as v from 'valibot'
import type { Schema, SchemaId } from '../decoding/index.ts'
import { orAbsent, RegistryError, Requests } from './requests.ts'
import type { RegistryOptions, Request } from './requests.ts'
import * as shapes from './shapes.ts'
import type { Config, Content, Draft, Version } from './shapes.ts'

const REFERENCES_MAX = 1_000

/** Confluent's registry gives no more than this in one answer. */
const PAGE_SIZE = 1_000

const names = v.array(v.string())
const anything = v.unknown()
const numbered = v.object({ id: v.number(), ...shapes.content.entries })
const page = v.array(v.object({ ...shapes.version.entries, config: v.nullish(shapes.config) }))
const registered = v.object({
  id: v.number(),
  version: v.nullish(v.number()),
  guid: v.nullish(v.string()),
})
const verdict = v.object({ is_compatible: v.boolean(), messages: v.nullish(names, []) })
const identity = v.object({ scope: v.object({ clusters: v.record(v.string(), v.string()) }) })

/** Only Highwater's registry adds the subject's own configuration. */
export type ListedVersion = v.InferOutput<typeof page>[number]

/** The query parameters that the routes share. `deleted` also finds what is soft-deleted. */
interface Flags {
  readonly deleted?: boolean | undefined
  readonly normalize?: boolean | undefined
}

/** All methods reject with {@link RegistryError}. A subject of null stands for the whole registry. */
export class SchemaRegistry {
  readonly #requests: Requests
  /** By path. A registered schema never changes. */
  readonly #contents = new Map<string, Promise<Content>>()

  constructor(options: RegistryOptions) {
    this.#requests = new Requests(options)
  }

  /** With the texts of its references, ready to be compiled. */
  async byId(id: SchemaId): Promise<Schema> {
    return this.#withReferences(await this.content(id), `schema ${id}`)
  }

  /** Like {@link byId}, for the newest version of a subject. */
  async latest(subject: string): Promise<{ id: number; schema: Schema }> {
    const found = await this.#fetch(versionPath(subject, 'latest'), nameOf(subject), numbered)
    return { id: found.id, schema: await this.#withReferences(found, nameOf(subject)) }
  }

  content(id: SchemaId): Promise<Content> {
    return this.#cached(`schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}`, `schema ${id}`)
  }

  version(subject: string, version: number | 'latest', flags: Flags = {}): Promise<Version> {
    const path = versionPath(subject, version) + queryOf(flags)
    return this.#fetch(path, nameOf(subject, version), shapes.version)
  }

  subjects(flags: Flags & { readonly subjectPrefix?: string | undefined } = {}): Promise<string[]> {
    return this.#fetch(`subjects${queryOf(flags)}`, 'the subjects', names)
  }

  versionNumbers(subject: string, flags: Flags = {}): Promise<number[]> {
    const path = `subjects/${segmentOf(subject)}/versions${queryOf(flags)}`
    return this.#fetch(path, nameOf(subject), v.array(v.number()))
  }

  versionsWithId(
    id: number,
    flags: Flags = {},
  ): Promise<Array<Pick<Version, 'subject' | 'version'>>> {
    const answer = v.array(v.pick(shapes.version, ['subject', 'version']))
    return this.#fetch(`schemas/ids/${id}/versions${queryOf(flags)}`, `schema ${id}`, answer)
  }

  /** The ids of the schemas that refer to a version. */
  referrerIds(subject: string, version: number): Promise<number[]> {
    const name = `what refers to ${nameOf(subject, version)}`
    return this.#fetch(`${versionPath(subject, version)}/referencedby`, name, v.array(v.number()))
  }

  /** A part of the versions of all subjects. Not every registry has this route. */
  versionsFrom(
    offset: number,
    flags: Flags & { readonly subjectPrefix?: string | undefined },
  ): Promise<ListedVersion[]> {
    const query = queryOf({ ...flags, withConfig: true, offset, limit: PAGE_SIZE })
    return this.#fetch(`schemas${query}`, 'the schemas', page)
  }

  /** The version of the subject that equals the draft, in the registry's judgement. */
  lookUp(subject: string, draft: Draft, flags: Flags = {}): Promise<Version> {
    const path = `subjects/${segmentOf(subject)}${queryOf(flags)}`
    return this.#post(path, `look for the schema in ${nameOf(subject)}`, draft, shapes.version)
  }

  register(
    subject: string,
    draft: Draft,
    flags: Flags = {},
  ): Promise<v.InferOutput<typeof registered>> {
    const path = `subjects/${segmentOf(subject)}/versions${queryOf(flags)}`
    return this.#post(
      path,
      `register ${nameOf(subject, draft.version ?? 'next')}`,
      draft,
      registered,
    )
  }

  /** @param version null for those that the subject's level demands. Not every registry can do that. */
  compare(
    subject: string,
    version: number | null,
    draft: Draft,
    flags: Flags,
  ): Promise<v.InferOutput<typeof verdict>> {
    const versions = `subjects/${segmentOf(subject)}/versions${version === null ? '' : `/${version}`}`
    const path = `compatibility/${versions}${queryOf({ ...flags, verbose: true })}`
    return this.#post(path, `check the schema for ${nameOf(subject)}`, draft, verdict)
  }

  /** @param version null for all. Only what is soft-deleted can be deleted permanently. */
  async delete(subject: string, version: number | null, permanent = false): Promise<void> {
    const path = version === null ? `subjects/${segmentOf(subject)}` : versionPath(subject, version)
    const action = `delete ${nameOf(subject, version)}${permanent ? ' permanently' : ''}`
    await this.#change('DELETE', path + queryOf({ permanent }), action)
  }

  /** Empty for a subject that sets nothing. */
  async config(subject: string | null): Promise<Config> {
    const name = `the level of ${nameOf(subject)}`
    const fetching = this.#fetch(settingPath('config', subject), name, shapes.config)
    return subject === null ? fetching : ((await orAbsent(fetching)) ?? {})
  }

  async setConfig(
    subject: string | null,
    { compatibilityLevel, ...others }: Config,
  ): Promise<void> {
    const body = { compatibility: compatibilityLevel, ...others }
    await this.#change(
      'PUT',
      settingPath('config', subject),
      `set the level of ${nameOf(subject)}`,
      body,
    )
  }

  /** Null for a subject that has no mode of its own. */
  async mode(subject: string | null): Promise<string | null> {
    const [path, name] = [
      settingPath('mode', subject),
      `the mode of ${subject === null ? 'the registry' : nameOf(subject)}`,
    ]
    return (await orAbsent(this.#fetch(path, name, v.object({ mode: v.string() }))))?.mode ?? null
  }

  /** @param mode null removes the subject's own */
  async setMode(subject: string, mode: string | null): Promise<void> {
    const [path, action] = [settingPath('mode', subject), `set the mode of ${nameOf(subject)}`]
    if (mode === null) await orAbsent(this.#change('DELETE', path, action))
    // Without force, IMPORT refuses a subject that has versions, and erases its deleted ones.
    else await this.#change('PUT', `${path}?force=true`, action, { mode })
  }

  /** The id of the Kafka cluster that stores the schemas. */
  async clusterId(): Promise<string | undefined> {
    const { scope } = await this.#fetch('v1/metadata/id', 'the id of its cluster', identity)
    return scope.clusters['kafka-cluster']
  }

  async #withReferences(main: Content, name: string): Promise<Schema> {
    const seen = new Set<string>()
    const references: Array<Schema['references'][number]> = []
    const collect = async (content: Content): Promise<void> => {
      for (const { name: alias, subject, version } of content.references) {
        const path = versionPath(subject, version)
        // Two files may import the same one under different names.
        const key = `${path} ${alias}`
        if (seen.has(key)) continue
        if (seen.add(key).size > REFERENCES_MAX)
          throw new RegistryError(`Cannot use ${name}: it has over ${REFERENCES_MAX} references`)
        // A deleted schema still decodes its records, and so do its deleted references.
        const target = nameOf(subject, version)
        const referenced =
          (await orAbsent(this.#cached(path, target))) ??
          (await this.#cached(`${path}?deleted=true`, target))
        await collect(referenced)
        references.push({ name: alias, text: referenced.schema })
      }
    }
    await collect(main)
    return { type: main.schemaType, text: main.schema, references }
  }

  #cached(path: string, name: string): Promise<Content> {
    let content = this.#contents.get(path)
    if (content === undefined) {
      content = this.#fetch(path, name, shapes.content)
      this.#contents.set(path, content)
      content.catch(() => this.#contents.delete(path))
    }
    return content
  }

  #fetch<S extends v.GenericSchema>(path: string, name: string, answer: S) {
    return this.#requests.send({ action: `fetch ${name}`, path, answer })
  }

  #post<S extends v.GenericSchema>(path: string, action: string, draft: Draft, answer: S) {
    const { schemaType, references, ...others } = draft
    // Registries from before Protobuf refuse these two fields.
    const body = {
      ...others,
      ...(schemaType !== 'AVRO' && { schemaType }),
      ...(references.length > 0 && { references }),
    }
    return this.#requests.send({ action, method: 'POST', path, body, answer })
  }

  #change(method: 'PUT' | 'DELETE', path: string, action: string, body?: object): Promise<unknown> {
    const request: Request<typeof anything> = { action, method, path, answer: anything }
    return this.#requests.send(body ? { ...request, body } : request)
  }
}

/** For messages. */
export function nameOf(
  subject: string | null,
  version: number | 'latest' | 'next' | null = null,
): string {
  if (subject === null) return 'the registry'
  if (version === null) return `subject '${subject}'`
  const which = typeof version === 'number' ? `version ${version}` : `the ${version} version`
  return `${which} of subject '${subject}'`
}

function versionPath(subject: string, version: number | 'latest'): string {
  return `subjects/${segmentOf(subject)}/versions/${version}`
}

function settingPath(route: 'config' | 'mode', subject: string | null): string {
  return subject === null ? route : `${route}/${segmentOf(subject)}`
}

function segmentOf(subject: string): string {
  // A URL drops such a segment, and the request would then be about the whole registry.
  if (/^\.{0,2}$/.test(subject))
    throw new RegistryError(`Cannot use the subject '${subject}': no URL can name it`)
  return encodeURIComponent(subject)
}

/** Leaves out what is false, zero or empty, which are the defaults. */
function queryOf(flags: object): string {
  const given = Object.entries(flags).filter(([, value]) => Boolean(value))
  const pairs = given.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`
}
