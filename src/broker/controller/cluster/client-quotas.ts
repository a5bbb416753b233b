/** AlterClientQuotas (KIP-546). Each entity succeeds or fails as a whole. */
import { metadataRecord, quotaEntityKey } from '#kafka/metadata'
import type { MetadataImage, MetadataRecord } from '#kafka/metadata'
import { AlterClientQuotasApi, errorCodes } from '#kafka/protocol'
import type { AlterClientQuotasRequest, AlterClientQuotasResponse } from '#kafka/protocol'
import { entityProblem, inResponseOrder, valueProblem } from '#kafka/security/quotas'
import { errorFields, errorResponse, noError, splitRepeated } from '../decision.ts'
import type { Decision, RequestOf, ResponseOf } from '../decision.ts'

type Request = RequestOf<typeof AlterClientQuotasRequest>
type Response = ResponseOf<typeof AlterClientQuotasResponse>
type Entry = Request['entries'][number]

/** The records of one request are written as one batch. */
const CHANGES_MAX = 10_000
const TOO_MANY = {
  code: errorCodes.POLICY_VIOLATION,
  message: `A request can change at most ${CHANGES_MAX} quotas`,
}

export function alterClientQuotas(image: MetadataImage, request: Request): Decision<Response> {
  if (request.entries.reduce((sum, { ops }) => sum + Math.max(ops.length, 1), 0) > CHANGES_MAX) {
    return { records: [], response: errorResponse(AlterClientQuotasApi, request, TOO_MANY) }
  }
  const { unique, repeated } = splitRepeated(request.entries, ({ entity }) =>
    quotaEntityKey(entity),
  )
  const entries = repeated.map((entry) => resultOf(entry, 'The entity is named more than once'))
  const records: MetadataRecord[] = []
  for (const entry of unique) {
    const problem = entityProblem(entry.entity) ?? changesProblem(entry)
    entries.push(resultOf(entry, problem))
    if (problem === null && !request.validateOnly) records.push(...recordsOf(image, entry))
  }
  return { records, response: { entries } }
}

function resultOf({ entity }: Entry, message: string | null): Response['entries'][number] {
  const error = message === null ? noError : { code: errorCodes.INVALID_REQUEST, message }
  return { entity: inResponseOrder(entity), ...errorFields(error) }
}

/** A removal is always valid, so that a quota which Apache Kafka has stored can be removed. */
function changesProblem({ entity, ops }: Entry): string | null {
  const [twice] = splitRepeated(ops, ({ key }) => key).repeated
  if (twice !== undefined) return `The key ${twice.key} is named more than once`
  for (const { key, value, remove } of ops) {
    const problem = remove ? null : valueProblem(entity, key, value)
    if (problem !== null) return problem
  }
  return null
}

function recordsOf({ clientQuotas }: MetadataImage, { entity, ops }: Entry): MetadataRecord[] {
  const current = clientQuotas.of(entity)?.values
  return ops
    .filter(({ key, value, remove }) => current?.get(key) !== (remove ? undefined : value))
    .map(({ key, value, remove }) =>
      metadataRecord('clientQuota', { entity, key, value: remove ? 0 : value, remove }),
    )
}
