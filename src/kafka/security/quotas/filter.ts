/**
 * Validates and applies the filter of DescribeClientQuotas (KIP-546; ClientQuotasImage.describe in
 * Apache Kafka).
 */
import type { Decoded } from '#kafka/codec'
import type { ClientQuotaEntity } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { DescribeClientQuotasRequest } from '#kafka/protocol'
import { ENTITY_TYPES, typesProblem } from './entities.ts'

type Filter = Decoded<typeof DescribeClientQuotasRequest>

export const matchTypes = { EXACT: 0, DEFAULT: 1, ANY: 2 } as const

/** Why the filter is invalid; null if it is valid. */
export function filterProblem({ components }: Filter): { code: number; message: string } | null {
  const types = components.map(({ entityType }) => entityType)
  const message = typesProblem(types) ?? components.map(matchProblem).find(Boolean) ?? null
  if (message === null) return null
  // Apache Kafka assumes that an unknown type belongs to a newer version.
  const isNewer = types.some((type) => type !== '' && !ENTITY_TYPES.includes(type))
  return { code: isNewer ? errorCodes.UNSUPPORTED_VERSION : errorCodes.INVALID_REQUEST, message }
}

function matchProblem({ matchType, match }: Filter['components'][number]): string | null {
  if (matchType === matchTypes.EXACT) return match === null ? 'An exact match needs a name' : null
  if (matchType !== matchTypes.DEFAULT && matchType !== matchTypes.ANY) {
    return `Unknown match type ${matchType}: wanted 0, 1 or 2`
  }
  return match === null ? null : 'Only an exact match takes a name'
}

/** A strict filter matches only entities that have no other types than those it names. */
export function matchesFilter({ components, strict }: Filter, entity: ClientQuotaEntity): boolean {
  if (strict && entity.length !== components.length) return false
  return components.every(({ entityType, matchType, match }) => {
    const part = entity.find((it) => it.entityType === entityType)
    return part !== undefined && (matchType === matchTypes.ANY || part.entityName === match)
  })
}
