/** Registers a schema as a subject's next version, or imports it with its id. */
import { assert, INT32_MAX } from '#foundation/base'
import { invalidSchema, notImplemented, RegistryRefusal } from '../errors.ts'
import { targetOf } from '../inspection/examiner.ts'
import type { Examiner } from '../inspection/examiner.ts'
import { possibleEquals } from '../inspection/identities.ts'
import { METADATA_LENGTH_MAX } from '../limits.ts'
import { checkSize, keyOf, versionRecord } from '../store/records.ts'
import type { Version } from '../store/records.ts'
import { isSameSchema, LATEST, withGuid } from '../store/schema.ts'
import type { Content, Schema } from '../store/schema.ts'
import type { RegistryState } from '../store/state.ts'
import type { Basis, Decision } from '../store/store-driver.ts'
import { whyIncompatible } from './compatibility.ts'
import { isLive, referrersOf } from './finding.ts'
import { markOf, newId } from './ids.ts'
import { hasVersionProperty, withVersionProperty } from './metadata.ts'
import { checkWritable, configInScope, modeInScope } from './settings.ts'
import { findEqual, metadataFor, readCandidate } from './submission.ts'
import type { Candidate, Submission } from './submission.ts'

/** A schema that the subject has already is no change, so every mode and every level allows it. */
export async function register(
  basis: Basis,
  examiner: Examiner,
  given: Submission,
): Promise<Decision<Version>> {
  const { state } = basis
  const { subject, id, version, metadata } = given
  const latest = state.versionsOf(subject).findLast(isLive)
  // A request without a schema changes only the metadata.
  const { type, text, references } = (given.text.trim() === '' && latest?.schema) || given
  const sent = { ...given, type, text, references }
  const candidate = await readCandidate(state, examiner, sent)

  const number = version === LATEST ? latest?.version : version
  const fitting = possibleEquals(state, subject, candidate).filter(
    (it) => isLive(it) && (id === null || it.id === id) && (number === 0 || it.version === number),
  )
  const config = configInScope(state, subject)
  const merged = metadataFor(state, subject, metadata)
  const isMergedOnly = id === null && Boolean(config.defaultMetadata ?? config.overrideMetadata)
  const wanted = isMergedOnly ? [merged] : [metadata, merged]
  const existing = await findEqual(state, examiner, candidate, fitting, wanted)
  if (existing !== undefined) return { records: [], answer: existing }

  checkMode(state, given)
  if (id !== null) return store(basis, imported(state, sent, id, candidate))
  const next = nextVersion(state, subject)
  if (version > 0 && version !== next) {
    throw invalidSchema(`it is sent as version ${version}, but the next version is ${next}`)
  }
  const isNumbered = version !== 0 || hasVersionProperty(merged)
  const full = { ...candidate, metadata: isNumbered ? withVersionProperty(merged, next) : merged }
  checkNew(state, subject, full)
  const messages = await whyIncompatible(state, examiner, config, full, state.versionsOf(subject))
  if (messages.length > 0) {
    const opening = `Schema being registered is incompatible with an earlier schema for subject "${subject}".`
    throw new RegistryRefusal('incompatible', [opening, ...messages].join('\n'))
  }
  const schema = schemaOf(full)
  const ownId = idOf(state, schema) ?? newId(basis)
  return store(basis, { subject, version: next, id: ownId, schema, isDeleted: false })
}

/** Only an import gets a subject this far. */
function nextVersion(state: RegistryState, subject: string): number {
  const next = state.nextVersion(subject)
  if (next <= INT32_MAX) return next
  const message = `Cannot add a version to subject '${subject}': it has the highest, ${INT32_MAX}`
  throw new RegistryRefusal('invalidVersion', message)
}

function checkMode(state: RegistryState, { subject, id }: Submission): void {
  checkWritable(state, subject)
  const mode = modeInScope(state, subject)
  if (mode === (id === null ? 'READWRITE' : 'IMPORT')) return
  const reason =
    id === null
      ? `it is not in read-write mode but in ${mode}, which takes only schemas with an id`
      : 'it is not in import mode, so the registry chooses the id. Leave it out, or set the mode IMPORT'
  throw new RegistryRefusal('notPermitted', `Cannot register under subject '${subject}': ${reason}`)
}

/** What an import need not meet. Throws Refusal. */
export function checkNew(state: RegistryState, subject: string, candidate: Candidate): void {
  const config = configInScope(state, subject)
  const { objection, references, metadata } = candidate
  if (JSON.stringify(metadata).length > METADATA_LENGTH_MAX) {
    const message = `The metadata is too large: allowed are ${METADATA_LENGTH_MAX} characters of JSON`
    throw new RegistryRefusal('tooLarge', message)
  }
  if (objection !== null && config.validateNewSchemas !== false) {
    throw invalidSchema(
      `${objection}. Older registries accept that, and so does this one if validateNewSchemas is false (highwater schema config SUBJECT --validate-new-schemas false)`,
    )
  }
  const gone = references.find((it) => targetOf(state, it)?.isDeleted)
  if (gone !== undefined) {
    const target = `version ${gone.version} of subject '${gone.subject}'`
    throw invalidSchema(`its reference '${gone.name}' names ${target}, which is deleted`)
  }
  // Confluent's registry would pass the rules on. Without them, a field might go unencrypted.
  const latest = state.versionsOf(subject).findLast(isLive)
  if (latest?.schema.ruleSet ?? config.defaultRuleSet ?? config.overrideRuleSet) {
    throw notImplemented(`rules, which a new version of subject '${subject}' would inherit`)
  }
}

function schemaOf({ type, text, references, metadata }: Omit<Content, 'ruleSet'>): Schema {
  return withGuid({ type, text, references, metadata, ruleSet: null })
}

/** Equal schemas share an id, also across subjects. */
function idOf(state: RegistryState, schema: Schema): number | undefined {
  const meant = state.withGuid(schema.guid).map(({ id }) => state.withId(id)[0])
  return meant.find((it) => it !== undefined && isSameSchema(it.schema, schema))?.id
}

function imported(
  state: RegistryState,
  given: Submission,
  id: number,
  candidate: Candidate,
): Version {
  const { subject } = given
  const version = given.version > 0 ? given.version : nextVersion(state, subject)
  const [holder] = state.withId(id)
  // Another registry may print in another way. Its GUID, which records may carry, needs its text.
  const isPinned = given.references.every((it) => it.version !== LATEST)
  const asSent = schemaOf(isPinned ? given : candidate)
  const isKept = [given.guid, holder?.schema.guid].includes(asSent.guid)
  const schema = isKept ? asSent : schemaOf(candidate)
  if (holder !== undefined && !isSameSchema(holder.schema, schema)) {
    const message = `Cannot import a schema with id ${id}: that would overwrite another schema, and an id never changes its meaning`
    throw new RegistryRefusal('notPermitted', message)
  }
  const taken = state.version(subject, version)
  if (taken !== undefined && taken.id !== id) {
    const message = `Cannot import version ${version} of subject '${subject}': it exists, with id ${taken.id}`
    throw new RegistryRefusal('notPermitted', message)
  }
  return { subject, version, id, schema, isDeleted: false }
}

function store(basis: Basis, stored: Version): Decision<Version> {
  const { state } = basis
  const { subject, version, id, schema } = stored
  const holders = state.withId(id)
  assert(isSameSchema(holders[0]?.schema ?? schema, schema), 'An id means one schema')
  const record = versionRecord(stored)
  checkSize(record, 'schema')
  // As in Confluent's registry, a schema that comes back takes the place of its deleted version.
  const superseded = holders
    .filter((it) => it.subject === subject && it.isDeleted && it.version < version)
    .filter((it) => referrersOf(state, it).length === 0)
  const tombstones = superseded.flatMap((it) => state.tombstonesOf(keyOf(it)))
  return { records: [record, ...tombstones, markOf(basis, id)], answer: stored, id }
}
