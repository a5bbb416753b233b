/** Reads a schema that a client has sent, and finds the version of a subject that equals it. */
import { invalidSchema, schemaNotFound } from '../errors.ts'
import { missingTarget, targetOf } from '../inspection/examiner.ts'
import type { Examiner, Text } from '../inspection/examiner.ts'
import { identities, possibleEquals } from '../inspection/identities.ts'
import type { Facts } from '../inspection/inspector.ts'
import type { Metadata } from '../store/metadata.ts'
import type { Version } from '../store/records.ts'
import { isSameReferences } from '../store/schema.ts'
import type { Reference } from '../store/schema.ts'
import type { RegistryState } from '../store/state.ts'
import { isLive, noSubject } from './finding.ts'
import { hasMetadata, mergedMetadata } from './metadata.ts'
import { configInScope, modeInScope } from './settings.ts'

export interface Submission extends Text {
  readonly subject: string
  readonly metadata: Metadata | null
  readonly normalize: boolean
  /** For an import. */
  readonly id: number | null
  readonly guid: string | null
  /** The version that it must become: 0 for any, LATEST for the next. */
  readonly version: number
}

/** A submission as it would be stored. */
export interface Candidate extends Text, Facts {
  readonly metadata: Metadata | null
}

export async function readCandidate(
  state: RegistryState,
  examiner: Examiner,
  submission: Submission,
): Promise<Candidate> {
  const { subject, type, text, metadata } = submission
  if (text.trim() === '') throw invalidSchema("it is empty: send its text in the field 'schema'")
  const isAsked = submission.normalize || configInScope(state, subject).normalize === true
  // As in Confluent's registry, an import stays as its source has stored it.
  const normalize = isAsked && modeInScope(state, subject) !== 'IMPORT'
  const references = pinned(state, submission.references)
  if (normalize) references.sort((a, b) => (a.name < b.name ? -1 : 1))
  const facts = await examiner.read(state, { type, text, references }, normalize)
  return { ...facts, type, references, metadata }
}

/** A reference to the latest version gets its number, so that the schema never changes. */
function pinned(state: RegistryState, references: readonly Reference[]): Reference[] {
  const byName = new Map<string, Reference>()
  for (const reference of references) {
    const { name, subject } = reference
    const target = targetOf(state, reference)
    if (target === undefined) throw invalidSchema(missingTarget(reference))
    const twin = byName.get(name)
    if (twin !== undefined && targetOf(state, twin)?.id !== target.id) {
      throw invalidSchema(`it has two references with the name '${name}'`)
    }
    byName.set(name, twin ?? { name, subject, version: target.version })
  }
  return [...byName.values()]
}

/** The metadata with which a candidate becomes a version. Without its own, it inherits the latest's. */
export function metadataFor(state: RegistryState, subject: string, own: Metadata | null) {
  const latest = state.versionsOf(subject).findLast(isLive)
  return mergedMetadata(configInScope(state, subject), own ?? latest?.schema.metadata ?? null)
}

/**
 * The newest of the versions that is the candidate. Equal texts are not needed: a serializer or
 * another registry may have spelled it in another way, or with its references written out.
 *
 * @param wanted the metadata that may match, the better first
 */
export async function findEqual(
  state: RegistryState,
  examiner: Examiner,
  candidate: Candidate,
  versions: readonly Version[],
  wanted: ReadonlyArray<Metadata | null>,
): Promise<Version | undefined> {
  const { type, text, references, identity } = candidate
  const tests = wanted.map(hasMetadata)
  const possible = versions.filter(
    (it) =>
      it.schema.type === type &&
      tests.some((test) => test(it)) &&
      (references.length === 0 || isSameReferences(references, it.schema.references)),
  )
  const among = (isAlike: (version: Version) => boolean): Version | undefined => {
    const alike = possible.filter(isAlike)
    return tests.map((test) => alike.findLast(test)).find((it) => it !== undefined)
  }
  const exact = among(({ schema }) => schema.text === text)
  if (exact !== undefined) return exact
  await examiner.identify(state, possible)
  return among((it) => identities.get(it.schema) === identity)
}

export async function lookUp(
  state: RegistryState,
  examiner: Examiner,
  submission: Submission,
  withDeleted: boolean,
): Promise<Version> {
  const { subject, text, metadata } = submission
  const candidate = text.trim() === '' ? null : await readCandidate(state, examiner, submission)
  const isSought = (version: Version): boolean => withDeleted || isLive(version)
  if (!state.versionsOf(subject).some(isSought)) throw noSubject(subject)
  if (candidate !== null) {
    const versions = possibleEquals(state, subject, candidate).filter(isSought)
    const wanted = [metadata, metadataFor(state, subject, metadata)]
    const found = await findEqual(state, examiner, candidate, versions, wanted)
    if (found !== undefined) return found
  }
  throw schemaNotFound(`No version of subject '${subject}' equals it`)
}
