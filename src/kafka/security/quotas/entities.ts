/**
 * Lists the quota keys, and validates their values and the users, client ids and addresses for
 * which they are set (ClientQuotaControlManager in Apache Kafka).
 */
import { INT32_MAX } from '#foundation/base'
import type { ClientQuotaEntity } from '#kafka/metadata'
import { canonicalAddress } from '../ip-address.ts'

/** The quotas of users and client ids. */
export const CLIENT_QUOTAS = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
] as const
/** The only quota of addresses. */
export const IP_QUOTA = 'connection_creation_rate'

export type ClientQuotaKey = (typeof CLIENT_QUOTAS)[number]
export type QuotaKey = ClientQuotaKey | typeof IP_QUOTA

export const ENTITY_TYPES: readonly string[] = ['user', 'client-id', 'ip']

const BESIDE_PRODUCER = ['consumer_byte_rate', 'controller_mutation_rate', 'request_percentage']
const ORDER_OF_SOME = [...BESIDE_PRODUCER, 'producer_byte_rate']
const ORDER_OF_ALL = ['producer_byte_rate', ...BESIDE_PRODUCER]

/** The largest value of each quota that must be a whole number. */
const WHOLE_MAX: ReadonlyMap<string, number> = new Map([
  ['producer_byte_rate', 2 ** 63],
  ['consumer_byte_rate', 2 ** 63],
  [IP_QUOTA, INT32_MAX],
])

/** Why these entity types cannot be used together; null if they can. */
export function typesProblem(types: readonly string[]): string | null {
  const unknown = types.find((type) => !ENTITY_TYPES.includes(type))
  if (unknown !== undefined) return `Unknown entity type '${unknown}': wanted user, client-id or ip`
  if (new Set(types).size < types.length) return 'An entity type is named more than once'
  if (types.includes('ip') && types.length > 1) return 'Cannot combine ip with user or client-id'
  return null
}

/** Why no quota can be set for the entity; null if one can. */
export function entityProblem(entity: ClientQuotaEntity): string | null {
  if (entity.length === 0) return 'The entity is empty: wanted a user, a client-id or an ip'
  const unnamed = entity.find(({ entityName }) => entityName === '')
  if (unnamed !== undefined) return `The name of the ${unnamed.entityType} is empty`
  return typesProblem(entity.map(({ entityType }) => entityType))
}

/** Why a valid entity cannot have this quota; null if it can. */
export function valueProblem(entity: ClientQuotaEntity, key: string, value: number): string | null {
  const ip = entity.find(({ entityType }) => entityType === 'ip')?.entityName
  const keys: readonly string[] = ip === undefined ? CLIENT_QUOTAS : [IP_QUOTA]
  if (!keys.includes(key)) return `Cannot set ${key} for this entity: wanted ${keys.join(', ')}`
  if (typeof ip === 'string' && canonicalAddress(ip) === null) {
    return `Cannot set ${key} for '${ip}': wanted an IP address, because host names are not resolved`
  }
  if (!Number.isFinite(value) || value <= 0) {
    return `Cannot set ${key}: found ${value}, wanted a number above 0`
  }
  const max = WHOLE_MAX.get(key)
  if (max === undefined || (Number.isInteger(value) && value <= max)) return null
  return `Cannot set ${key}: found ${value}, wanted a whole number up to ${max}`
}

/** Apache Kafka's responses name an entity's `client-id` before its `user`, and clients rely on it. */
export function inResponseOrder(entity: ClientQuotaEntity): ClientQuotaEntity {
  return entity.toSorted(
    (a, b) => Number(a.entityType === 'user') - Number(b.entityType === 'user'),
  )
}

/**
 * The values of an entity in the order of Apache Kafka's responses, which clients' tests expect. It
 * is that of a Java HashMap (ClientQuotaImage) that got them at once. The fourth value doubles the
 * map's table, which moves the producer's to the front.
 */
export function valuesInResponseOrder(
  values: ReadonlyMap<string, number>,
): Array<{ key: string; value: number }> {
  const order = values.size < CLIENT_QUOTAS.length ? ORDER_OF_SOME : ORDER_OF_ALL
  return Array.from(values, ([key, value]) => ({ key, value })).sort(
    (a, b) => order.indexOf(a.key) - order.indexOf(b.key),
  )
}
