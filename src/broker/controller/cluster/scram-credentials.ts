/** AlterUserScramCredentials (KIP-554; ScramControlManager in Apache Kafka). */
import { metadataRecord } from '#kafka/metadata'
import type { MetadataImage, MetadataRecord } from '#kafka/metadata'
import { AlterUserScramCredentialsApi, errorCodes } from '#kafka/protocol'
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '#kafka/protocol'
import {
  allowsIterations,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_SINCE,
  scramCredential,
  scramMechanism,
} from '#kafka/security/sasl'
import type { ScramMechanism } from '#kafka/security/sasl'
import { errorFields, errorResponse, noError, splitRepeated } from '../decision.ts'
import type {
  ApiError,
  ControllerContext,
  Decision,
  RequestInfo,
  RequestOf,
  ResponseOf,
} from '../decision.ts'

type Request = RequestOf<typeof AlterUserScramCredentialsRequest>
type Response = ResponseOf<typeof AlterUserScramCredentialsResponse>
type Upsertion = Request['upsertions'][number]
type Change = Request['deletions'][number] | Upsertion

/** The limit for a name and for a salt. Both must fit into a login's messages. */
const FIELD_BYTES_MAX = 1024

/** Each change costs three hashes on the event loop. */
const CHANGES_MAX = 10_000

const TOO_MANY = {
  code: errorCodes.POLICY_VIOLATION,
  message: `A request can change at most ${CHANGES_MAX} credentials`,
}
const TWICE = {
  code: errorCodes.DUPLICATE_RESOURCE,
  message: 'A request can change only one credential of each user',
}

export function alterScramCredentials(
  image: MetadataImage,
  { deletions, upsertions }: Request,
  _context: ControllerContext,
  { session }: RequestInfo,
): Decision<Response> {
  if (deletions.length + upsertions.length > CHANGES_MAX) {
    return {
      records: [],
      response: errorResponse(AlterUserScramCredentialsApi, { deletions, upsertions }, TOO_MANY),
    }
  }
  const { unique, repeated } = splitRepeated<Change>([...deletions, ...upsertions], (it) => it.name)
  const records: MetadataRecord[] = []
  const results = repeated.map(({ name }) => ({ user: name, ...errorFields(TWICE) }))
  for (const change of unique) {
    const outcome = decide(image, change, session.principal)
    if ('type' in outcome) records.push(outcome)
    results.push({ user: change.name, ...errorFields('type' in outcome ? noError : outcome) })
  }
  return { records, response: { results }, divisible: true }
}

function decide(
  image: MetadataImage,
  change: Change,
  principal: string,
): MetadataRecord | ApiError {
  if (image.features.metadataVersion < SCRAM_SINCE) {
    return { code: errorCodes.UNSUPPORTED_VERSION, message: 'SCRAM needs metadata.version 3.5-IV2' }
  }
  const { name } = change
  if (name === '') return unacceptable('The user name is empty')
  const mechanism = scramMechanism(change.mechanism)
  if (mechanism === undefined)
    return { code: errorCodes.UNSUPPORTED_SASL_MECHANISM, message: 'Unknown SCRAM mechanism' }
  if ('salt' in change) return upsert(mechanism, change)
  if (image.scram.credential(mechanism.type, name) === undefined) {
    return {
      code: errorCodes.RESOURCE_NOT_FOUND,
      message: `The user has no ${mechanism.name} credential`,
    }
  }
  if (principal === `User:${name}`) {
    const message =
      'Cannot delete your own credential: that could lock out the last administrator. Delete it as another user'
    return { code: errorCodes.POLICY_VIOLATION, message }
  }
  return metadataRecord('removeUserScramCredential', { name, mechanism: mechanism.type })
}

function upsert(mechanism: ScramMechanism, upsertion: Upsertion): MetadataRecord | ApiError {
  const { name, salt, iterations, saltedPassword } = upsertion
  if (!allowsIterations(iterations)) {
    return unacceptable(
      `Found ${iterations} iterations, wanted ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}`,
    )
  }
  if (Math.max(Buffer.byteLength(name), salt.length) > FIELD_BYTES_MAX) {
    return unacceptable(`The user name and the salt can each have at most ${FIELD_BYTES_MAX} bytes`)
  }
  if (saltedPassword.length === 0) return unacceptable('The salted password is empty')
  return metadataRecord(
    'userScramCredential',
    scramCredential(mechanism, upsertion, saltedPassword),
  )
}

function unacceptable(message: string): ApiError {
  return { code: errorCodes.UNACCEPTABLE_CREDENTIAL, message }
}
