/** The calls that read subjects and schemas. They use only routes that every registry has. */
import * as v from 'valibot'
import { askAboutAll, orAbsent } from '#client/registry'
import type { SchemaRegistry } from '#client/registry'
import type { SchemaCalls, SubjectRow, VersionName } from '../contract/index.ts'
import { firstOf, inOrder, int32, listQuery, matches, natural } from '../core/endpoint.ts'
import type { Context, Endpoint, Endpoints } from '../core/endpoint.ts'
import { registryFor, registryOf, visibleOf } from './registry.ts'

const REFERRERS_MAX = 100
/** What one subject lacks does not spoil the page: it was just deleted, or is not for this login. */
const MISSING = [403, 404]
const WITH_DELETED = { deleted: true }

const versionName = v.object({ subject: v.string(), version: int32 })

const schema: Endpoint<SchemaCalls['schema']> = {
  query: v.object({ id: v.union([natural, v.pipe(v.string(), v.regex(/^[\da-f-]{36}$/))]) }),
  run: (context, { id }) => registryOf(context).byId(id),
}

/** One request gives all names. Only the rows that are shown cost more. */
const subjects: Endpoint<SchemaCalls['subjects']> = {
  query: v.object({ ...listQuery, topic: v.optional(v.string()) }),
  async run(context, { search, limit, order, topic }) {
    const registry = registryOf(context)
    const [all, levelOf] = await Promise.all([registry.subjects(), levelsOf(registry)])
    const wanted = all.filter((it) => matches(it, search) && (!topic || belongsTo(it, topic)))
    const visible = (await visibleOf(context, wanted)).sort()
    const { rows, total } = firstOf(inOrder(visible, order, { subject: String }), limit)
    const rowOf = async (subject: string): Promise<SubjectRow> => {
      context.signal.throwIfAborted()
      // No URL can name these two.
      if (/^\.\.?$/.test(subject)) return { subject, versions: null, latest: null, level: null }
      const [numbers, latest, level] = await Promise.all([
        orAbsent(registry.versionNumbers(subject), MISSING),
        orAbsent(registry.version(subject, 'latest'), MISSING),
        levelOf(subject),
      ])
      return {
        subject,
        versions: numbers?.length ?? null,
        latest: latest && { version: latest.version, id: latest.id, type: latest.schemaType },
        level,
      }
    }
    return { rows: await askAboutAll(rows, rowOf), total }
  },
}

const subjectCall: Endpoint<SchemaCalls['subject']> = {
  query: v.object({ subject: v.string() }),
  async run(context, { subject }) {
    const registry = await registryFor(context, subject)
    const all = await registry.versionNumbers(subject, WITH_DELETED)
    // Asking second keeps a new version from looking deleted.
    const live = new Set(await orAbsent(registry.versionNumbers(subject)))
    const levelOf = await levelsOf(registry)
    return {
      versions: all.sort((a, b) => a - b).map((it) => ({ version: it, isDeleted: !live.has(it) })),
      level: await levelOf(subject),
    }
  },
}

const subjectVersion: Endpoint<SchemaCalls['subjectVersion']> = {
  query: versionName,
  async run(context, { subject, version }) {
    const registry = await registryFor(context, subject)
    const found = await registry.version(subject, version, WITH_DELETED)
    const { id, schemaType: type, schema: text, references } = found
    return { subject, version, id, type, text, references }
  },
}

const versionsWithId: Endpoint<SchemaCalls['versionsWithId']> = {
  query: v.object({ id: natural }),
  run: async (context, { id }) =>
    visibleVersions(context, await registryOf(context).versionsWithId(id, WITH_DELETED)),
}

const referrers: Endpoint<SchemaCalls['referrers']> = {
  query: versionName,
  async run(context, { subject, version }) {
    const registry = await registryFor(context, subject)
    const ids = await registry.referrerIds(subject, version)
    const lists = await askAboutAll(ids.slice(0, REFERRERS_MAX), async (id) =>
      visibleVersions(context, (await orAbsent(registry.versionsWithId(id), MISSING)) ?? []),
    )
    return { rows: lists.flat(), leftOut: ids.length - lists.filter((it) => it.length > 0).length }
  },
}

export const schemaCalls: Endpoints<SchemaCalls> = {
  schema,
  subjects,
  subject: subjectCall,
  subjectVersion,
  versionsWithId,
  referrers,
}

/** Serializers name a subject `TOPIC-key`, `TOPIC-value`, or `TOPIC-` and the record's full name. */
function belongsTo(subject: string, topic: string): boolean {
  return subject.startsWith(topic) && /^(-[\w.]+)?$/.test(subject.slice(topic.length))
}

/** Gives a function that finds the compatibility level which applies to a subject. */
async function levelsOf(registry: SchemaRegistry) {
  const general = await orAbsent(registry.config(null), MISSING)
  return async (subject: string): Promise<string | null> => {
    const own = await orAbsent(registry.config(subject), MISSING)
    return own && (own.compatibilityLevel ?? general?.compatibilityLevel ?? null)
  }
}

async function visibleVersions(context: Context, all: VersionName[]): Promise<VersionName[]> {
  const names = all.map(({ subject }) => subject)
  const visible = new Set(await visibleOf(context, names))
  return all.filter(({ subject }) => visible.has(subject))
}
