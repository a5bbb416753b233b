/** The routes under `/schemas`. Consumers depend on them, so a known id is served without a leader too. */
import { ownConfig } from '../decisions/settings.ts'
import { RegistryRefusal } from '../errors.ts'
import type { Version } from '../store/records.ts'
import { SCHEMA_TYPES } from '../store/schema.ts'
import type { RegistryState } from '../store/state.ts'
import {
  BareText,
  flag,
  formattedViewOf,
  isListed,
  page,
  refuseParameters,
  viewOf,
} from './call.ts'
import type { Call, Routes } from './call.ts'
import { plainSubject } from './input.ts'
import { visibleSubjects } from './subject-routes.ts'

export const schemaRoutes: Routes = {
  async 'GET /schemas'(call) {
    refuseParameters(call, 'rules', 'ruleType')
    refuseParameters(call, 'associations', 'resourceType', 'associationType', 'lifecycle')
    const state = await call.current()
    const aliases = flag(call, 'aliases') ? aliasesOf(call, state) : new Map<string, string[]>()
    const subjects = new Set([...visibleSubjects(call, state.subjects()), ...aliases.keys()])
    const [isWanted, isLatestOnly] = [isListed(call), flag(call, 'latestOnly')]
    const versions = [...subjects].sort().flatMap((subject) => {
      const wanted = state.versionsOf(subject).filter(isWanted)
      return isLatestOnly ? wanted.slice(-1) : wanted
    })
    // Confluent's API needs a request for each subject's level. `highwater schema` saves them.
    const withConfig = flag(call, 'withConfig')
    return page(call, versions).map((it) => ({
      ...viewOf(it),
      aliases: aliases.get(it.subject),
      config: withConfig ? (ownConfig(state, it.subject) ?? {}) : undefined,
    }))
  },

  'GET /schemas/types': () => SCHEMA_TYPES,

  'GET /schemas/ids/:id': (call) => showSchema(call, byId(call)),

  'GET /schemas/ids/:id/schema': async (call) =>
    new BareText((await showSchema(call, byId(call))).schema),

  'GET /schemas/ids/:id/subjects': async (call) =>
    page(call, [...new Set((await usersOf(call)).map(({ subject }) => subject))]),

  'GET /schemas/ids/:id/versions': async (call) =>
    page(call, await usersOf(call)).map(({ subject, version }) => ({ subject, version })),

  'GET /schemas/guids/:guid': (call) => showSchema(call, byGuid(call)),

  async 'GET /schemas/guids/:guid/ids'(call) {
    const holders = byGuid(call).in(await call.current())
    const ids = holders.filter(({ subject }) => call.permissions.sees(subject)).map(({ id }) => id)
    return Array.from(new Set(ids), (id) => ({ context: '.', id }))
  },
}

/** The aliases with the query's `subjectPrefix`, by the subject that they stand for. */
function aliasesOf(call: Call, { configs }: RegistryState): Map<string, string[]> {
  const names = visibleSubjects(call, configs.keys())
  const bySubject = Map.groupBy(names, (name) => configs.get(name)?.alias ?? '')
  return new Map([...bySubject].filter(([subject]) => subject && call.permissions.sees(subject)))
}

interface Search {
  readonly name: string
  /** The versions that have the schema. */
  in(state: RegistryState): readonly Version[]
}

function byId(call: Call): Search {
  const name = call.param('id')
  if (!/^-?\d{1,10}$/.test(name))
    throw new RegistryRefusal('noRoute', `Cannot use the id '${name}': wanted a number`)
  return { name, in: (state) => state.withId(Number(name)) }
}

function byGuid(call: Call): Search {
  const name = call.param('guid')
  return { name, in: (state) => state.withGuid(name.toLowerCase()) }
}

/** Whoever may see one of its subjects may see the schema. The query's subject comes before the others. */
function findVisible(call: Call, state: RegistryState, search: Search): Version {
  const asked = askedSubject(call)
  const holders = search.in(state)
  const [first] = holders
  if (first === undefined) throw new RegistryRefusal('noSchema', `Schema ${search.name} not found`)
  const own = holders.filter(({ subject }) => subject === asked).toReversed()
  const visible = [...own, ...holders].find(({ subject }) => call.permissions.sees(subject))
  if (visible !== undefined) return { ...visible, schema: first.schema }
  const message = `Cannot show schema ${search.name}: that needs DESCRIBE on the topic of one of its subjects`
  throw new RegistryRefusal('forbidden', message)
}

/** It filters nothing: clients send it to name a context. Throws Refusal for any but the default. */
function askedSubject({ query }: Call): string {
  return plainSubject(query.get('subject') ?? '')
}

async function showSchema(call: Call, search: Search) {
  const asked = askedSubject(call)
  refuseParameters(call, 'searches for schema tags', 'findTags')
  const wantsMaxId = flag(call, 'fetchMaxId')
  const recent = wantsMaxId ? null : await call.recent()
  const isKnown =
    recent !== null && search.in(recent).some((it) => call.permissions.sees(it.subject))
  const state = isKnown ? recent : await call.current()
  const {
    subject,
    version,
    deleted: _,
    id: __,
    ...view
  } = await formattedViewOf(call, state, findVisible(call, state, search))
  const maxId = wantsMaxId ? state.highestId : undefined
  return { ...(asked !== '' && { subject, version }), ...view, maxId }
}

async function usersOf(call: Call): Promise<Version[]> {
  askedSubject(call)
  const search = byId(call)
  const state = await call.current()
  findVisible(call, state, search)
  return search
    .in(state)
    .filter(isListed(call))
    .filter((it) => call.permissions.sees(it.subject))
}
