/**
 * Decides the soft and permanent deletion of versions and subjects, and changes of mode, because
 * entering IMPORT mode can remove soft-deleted versions. A soft-deleted version is hidden from its
 * subject, but its id still resolves. Only such a version can be deleted permanently. Pure.
 */
import { counted } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import { RegistryRefusal } from '../errors.ts'
import { keyOf, recordOf, versionRecord } from '../store/records.ts'
import type { Version } from '../store/records.ts'
import { isSameSchema } from '../store/schema.ts'
import type { RegistryState } from '../store/state.ts'
import type { Basis, Decision } from '../store/store-driver.ts'
import { findVersion, findVersions, isLive } from './finding.ts'
import { markOf } from './ids.ts'
import { checkWritable, modeInScope, nameOfScope } from './settings.ts'

export function deleteVersion(
  basis: Basis,
  subject: string,
  number: number,
  isPermanent: boolean,
): Decision<number> {
  const { state } = basis
  const found = findVersion(state, subject, number, true)
  const { version } = found
  const name = `Version ${version} of subject '${subject}'`
  if (!isPermanent && found.isDeleted)
    throw new RegistryRefusal('versionDeleted', isSoftDeleted(name))
  checkWritable(state, subject)
  checkUnreferenced(state, [found], isPermanent)
  if (isPermanent && !found.isDeleted)
    throw new RegistryRefusal('versionNotDeleted', isNotDeleted(name))
  if (isPermanent) return { records: erase(basis, subject, [found]), answer: version }
  checkUndisputed(state, found)
  return { records: [versionRecord({ ...found, isDeleted: true })], answer: version }
}

export function deleteSubject(
  basis: Basis,
  subject: string,
  isPermanent: boolean,
): Decision<number[]> {
  const { state } = basis
  const all = findVersions(state, subject, true)
  const live = all.filter(isLive)
  const name = `Subject '${subject}'`
  if (!isPermanent && live.length === 0)
    throw new RegistryRefusal('subjectDeleted', isSoftDeleted(name))
  checkWritable(state, subject)
  const leaving = isPermanent ? all : live
  checkUnreferenced(state, leaving, isPermanent)
  if (isPermanent && live.length > 0)
    throw new RegistryRefusal('subjectNotDeleted', isNotDeleted(name))
  const answer = leaving.map(({ version }) => version)
  if (isPermanent) return { records: erase(basis, subject, all), answer }
  // Compaction keeps only this record of the subject's deletions, so it must cover the earlier ones.
  const value = { version: all.at(-1)?.version }
  return { records: [recordOf({ keytype: 'DELETE_SUBJECT', subject }, value)], answer }
}

/** As in Confluent's registry, an import without `force` begins with nothing, not even deleted versions. */
export function setMode(
  basis: Basis,
  subject: string | null,
  mode: string,
  isForced: boolean,
): Decision<object> {
  const { state } = basis
  const record = recordOf({ keytype: 'MODE', subject }, { mode })
  const beginsImport = mode === 'IMPORT' && modeInScope(state, subject) !== mode && !isForced
  const subjects = !beginsImport ? [] : subject === null ? [...state.subjects()] : [subject]
  const versions = subjects.flatMap((it) => state.versionsOf(it))
  if (versions.length === 0) return { records: [record], answer: { mode } }
  if (versions.some(isLive)) {
    const message = `Cannot import: ${nameOfScope(subject)} has schemas already. Add force=true to import beside them`
    throw new RegistryRefusal('notPermitted', message)
  }
  checkUnreferenced(state, versions, true)
  return { records: [markOf(basis), ...tombstonesOf(state, versions), record], answer: { mode } }
}

/** A subject's settings go with its last version. */
function erase(basis: Basis, subject: string, versions: readonly Version[]): DraftRecord[] {
  const { state } = basis
  const records = [markOf(basis), ...tombstonesOf(state, versions)]
  if (versions.length < state.versionsOf(subject).length) return records
  if (state.modes.has(subject)) records.push(...state.tombstonesOf({ keytype: 'MODE', subject }))
  if (state.configs.has(subject))
    records.push(...state.tombstonesOf({ keytype: 'CONFIG', subject }))
  return records
}

function tombstonesOf(state: RegistryState, versions: readonly Version[]): DraftRecord[] {
  return versions.toReversed().flatMap((it) => state.tombstonesOf(keyOf(it)))
}

/** A soft-deleted schema still needs its references to be read, so it prevents a permanent deletion. */
function checkUnreferenced(
  state: RegistryState,
  leaving: readonly Version[],
  isPermanent: boolean,
): void {
  const isLeaving = new Set(leaving)
  for (const subject of new Set(leaving.map((it) => it.subject))) {
    for (const referrer of state.referringTo(subject)) {
      if (isLeaving.has(referrer) || (referrer.isDeleted && !isPermanent)) continue
      const targets = referrer.schema.references.map((it) => state.version(it.subject, it.version))
      const target = targets.find((it) => it !== undefined && isLeaving.has(it))
      if (target === undefined) continue
      throw new RegistryRefusal(
        'isReferenced',
        `Cannot delete version ${target.version} of subject '${target.subject}': the schema with id ${referrer.id} has a reference to it. Delete that first${isPermanent ? ', permanently' : ''}`,
      )
    }
  }
}

/** The first record of an id says what it means. A rewritten one would be the last after compaction. */
function checkUndisputed(state: RegistryState, version: Version): void {
  const [first, ...others] = state.withId(version.id)
  const rivals = others.filter(({ schema }) => !isSameSchema(schema, version.schema))
  if (first !== version || rivals.length === 0) return
  throw new RegistryRefusal(
    'notPermitted',
    `Cannot delete version ${version.version}: another writer has given its id ${version.id} to ${counted(rivals.length, 'other schema')}. Delete those permanently first`,
  )
}

function isSoftDeleted(name: string): string {
  return `${name} was soft deleted. Add permanent=true to remove it for good`
}

function isNotDeleted(name: string): string {
  return `${name} is not deleted yet. Delete it without permanent=true first`
}
