/** The routes under `/subjects` and `/compatibility`. */
import { whyIncompatible } from '../decisions/compatibility.ts'
import { deleteSubject, deleteVersion } from '../decisions/deletion.ts'
import { findVersion, findVersions, isLive, noVersion, referrersOf } from '../decisions/finding.ts'
import { checkNew, register } from '../decisions/registration.ts'
import { configInScope } from '../decisions/settings.ts'
import { lookUp, metadataFor, readCandidate } from '../decisions/submission.ts'
import type { Submission } from '../decisions/submission.ts'
import { notImplemented, RegistryRefusal, schemaNotFound } from '../errors.ts'
import { propertyOf } from '../store/metadata.ts'
import type { Version } from '../store/records.ts'
import { LATEST } from '../store/schema.ts'
import {
  BareText,
  flag,
  formattedViewOf,
  isListed,
  page,
  refuseParameters,
  subjectOf,
} from './call.ts'
import type { Call, Routes } from './call.ts'
import { checkSubject, plainSubject, readSubmission, readVersion } from './input.ts'

export const subjectRoutes: Routes = {
  async 'GET /subjects'(call) {
    const state = await call.current()
    const [isOnly, withDeleted] = [flag(call, 'deletedOnly'), flag(call, 'deleted')]
    const isWanted = (versions: readonly Version[]): boolean =>
      isOnly ? !versions.some(isLive) : withDeleted || versions.some(isLive)
    return page(
      call,
      visibleSubjects(call, state.subjects()).filter((it) => isWanted(state.versionsOf(it))),
    )
  },

  async 'POST /subjects/:subject'(call) {
    const { state, subject } = await subjectOf(call, 'DESCRIBE')
    const submission = await submissionOf(call, subject)
    const found = await lookUp(state, call.examiner, submission, flag(call, 'deleted'))
    return formattedViewOf(call, state, found)
  },

  async 'DELETE /subjects/:subject'(call) {
    const { subject } = await subjectOf(call, 'DELETE')
    return call.change((basis) => deleteSubject(basis, subject, flag(call, 'permanent')))
  },

  async 'GET /subjects/:subject/metadata'(call) {
    const { state, subject } = await subjectOf(call, 'DESCRIBE')
    const [keys, values] = [call.query.getAll('key'), call.query.getAll('value')]
    if (keys.length !== values.length) {
      throw new RegistryRefusal('badRequest', 'Cannot use the query: wanted a value for each key')
    }
    const found = findVersions(state, subject, flag(call, 'deleted')).findLast(
      ({ schema: { metadata } }) =>
        metadata !== null &&
        keys.every((key, index) => propertyOf(metadata, key) === values[index]),
    )
    if (found !== undefined) return formattedViewOf(call, state, found)
    throw schemaNotFound(`No version of subject '${subject}' has this metadata`)
  },

  async 'GET /subjects/:subject/versions'(call) {
    const { state, subject } = await subjectOf(call, 'DESCRIBE')
    const [isOnly, isNegative] = [flag(call, 'deletedOnly'), flag(call, 'deletedAsNegative')]
    const numbers = findVersions(state, subject, isOnly || isNegative || flag(call, 'deleted'))
      .filter(({ isDeleted }) => isDeleted || isNegative || !isOnly)
      .map(({ version, isDeleted }) => (isDeleted && isNegative ? -version : version))
    return page(call, numbers)
  },

  async 'POST /subjects/:subject/versions'(call) {
    const { state, subject } = await subjectOf(call, 'WRITE')
    checkSubject(subject)
    if (flag(call, 'force')) throw notImplemented('forced registrations: set the level NONE')
    const submission = await submissionOf(call, subject)
    // All subjects share the ids.
    if (submission.id !== null) call.permissions.need('ALTER_CONFIGS', null)
    const stored = await call.change((basis) => register(basis, call.examiner, submission))
    return formattedViewOf(call, state, stored)
  },

  'GET /subjects/:subject/versions/:version': (call) => showVersion(call),

  'GET /subjects/:subject/versions/:version/schema': async (call) =>
    new BareText((await showVersion(call)).schema),

  async 'GET /subjects/:subject/versions/:version/referencedby'(call) {
    const { state, subject } = await subjectOf(call, 'DESCRIBE')
    const target = findVersion(state, subject, readVersion(call.param('version')), true)
    const referrers = referrersOf(state, target)
      .filter(isListed(call))
      .filter((it) => call.permissions.sees(it.subject))
    const ids = [...new Set(referrers.map(({ id }) => id))]
    return page(
      call,
      ids.sort((a, b) => a - b),
    )
  },

  async 'DELETE /subjects/:subject/versions/:version'(call) {
    const { subject } = await subjectOf(call, 'DELETE')
    let version = readVersion(call.param('version'))
    return call.change((basis) => {
      const decision = deleteVersion(basis, subject, version, flag(call, 'permanent'))
      // Deciding again must not delete a second "latest".
      version = decision.answer
      return decision
    })
  },

  'POST /compatibility/subjects/:subject/versions': (call) =>
    testCompatibility(call, (live) => live),

  'POST /compatibility/subjects/:subject/versions/:version'(call) {
    const version = readVersion(call.param('version'))
    return testCompatibility(call, (live) => {
      if (version === LATEST) return live.slice(-1)
      const chosen = live.filter((it) => it.version === version)
      if (chosen.length === 0) throw noVersion(version)
      return chosen
    })
  },
}

/** Those with the query's `subjectPrefix`, in order. */
export function visibleSubjects(
  { query, permissions }: Call,
  all: Iterable<string | null>,
): string[] {
  const prefix = plainSubject(query.get('subjectPrefix') ?? '')
  const subjects = [...all].filter((it) => it !== null)
  return subjects.filter((it) => it.startsWith(prefix) && permissions.sees(it)).sort()
}

async function submissionOf(call: Call, subject: string): Promise<Submission> {
  const submission = readSubmission(subject, await call.body(), flag(call, 'normalize'))
  // Before an error says whether they exist. The examiner checks the indirect ones.
  for (const reference of submission.references)
    call.permissions.need('DESCRIBE', reference.subject)
  return submission
}

async function showVersion(call: Call) {
  refuseParameters(call, 'searches for schema tags', 'findTags')
  const version = readVersion(call.param('version'))
  const { state, subject } = await subjectOf(call, 'DESCRIBE')
  return formattedViewOf(call, state, findVersion(state, subject, version, flag(call, 'deleted')))
}

/** With `verbose`, an invalid schema is one more reason, and no error. */
async function testCompatibility(call: Call, choose: (live: Version[]) => readonly Version[]) {
  const { state, subject } = await subjectOf(call, 'DESCRIBE')
  const earlier = choose(state.versionsOf(subject).filter(isLive))
  const submission = await submissionOf(call, subject)
  const isVerbose = flag(call, 'verbose')
  let messages: string[]
  try {
    const read = await readCandidate(state, call.examiner, submission)
    const candidate = { ...read, metadata: metadataFor(state, subject, read.metadata) }
    checkNew(state, subject, candidate)
    const config = configInScope(state, subject)
    messages = await whyIncompatible(state, call.examiner, config, candidate, earlier)
  } catch (error) {
    if (!isVerbose || !(error instanceof RegistryRefusal) || error.kind !== 'invalidSchema')
      throw error
    messages = [error.message]
  }
  return { is_compatible: messages.length === 0, ...(isVerbose && { messages }) }
}
