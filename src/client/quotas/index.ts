/** Reads and changes the client quotas of any Kafka cluster (KIP-546). */
import { parseSize, sortedByText } from '#foundation/base'
import type { ClientQuotaEntity } from '#kafka/metadata'
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '#kafka/protocol'
import { CLIENT_QUOTAS, IP_QUOTA, matchTypes } from '#kafka/security/quotas'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, checkError } from '../errors.ts'

export interface QuotaRow {
  readonly entity: ClientQuotaEntity
  readonly key: string
  readonly value: number
}

const KEYS: readonly string[] = [...CLIENT_QUOTAS, IP_QUOTA]

/** Throws ArgumentError. */
export function checkQuotaKey(key: string): void {
  if (!KEYS.includes(key))
    throw new ArgumentError(`Unknown quota '${key}': wanted ${KEYS.join(', ')}`)
}

/** Reads a quota as people write it: a rate of bytes may be `10MB` or `1.5 MiB/s`. Throws ArgumentError. */
export function quotaValue(key: string, text: string): number {
  checkQuotaKey(key)
  const isSize = key.endsWith('_byte_rate')
  const value = (isSize ? parseSize(text.replace(/\/s$/, '')) : Number(text)) ?? 0
  if (Number.isFinite(value) && value > 0) return value
  const wanted = isSize ? 'bytes per second, such as 500kB or 10MiB' : 'a number above 0'
  throw new ArgumentError(`Cannot set ${key}: found '${text}', wanted ${wanted}`)
}

/** Null names the default of a type, and undefined leaves the type out. */
export function quotaEntity(
  names: Readonly<Record<'user' | 'client-id' | 'ip', string | null | undefined>>,
): ClientQuotaEntity {
  return Object.entries(names).flatMap(([entityType, entityName]) =>
    entityName === undefined ? [] : [{ entityType, entityName }],
  )
}

/** For example `producer_byte_rate=1000 for user 'alice'`. */
export function quotaText({ entity, key, value }: QuotaRow): string {
  return `${key}=${value} for ${entityText(entity)}`
}

/** For example `user 'alice', default client-id`. */
export function entityText(entity: ClientQuotaEntity): string {
  return entity
    .toSorted((a, b) => b.entityType.localeCompare(a.entityType))
    .map(({ entityType: type, entityName: name }) =>
      name === null ? `default ${type}` : `${type} '${name}'`,
    )
    .join(', ')
}

/**
 * The quotas of all entities that contain `parts`, sorted. Throws KafkaError.
 *
 * @param strict leave out entities that have further parts
 */
export async function listQuotas(
  client: ClusterClient,
  parts: ClientQuotaEntity,
  strict: boolean,
): Promise<QuotaRow[]> {
  const components = parts.map(({ entityType, entityName: match }) => ({
    entityType,
    match,
    matchType: match === null ? matchTypes.DEFAULT : matchTypes.EXACT,
  }))
  const answer = await client.send(DescribeClientQuotasRequest, DescribeClientQuotasResponse, {
    components,
    strict,
  })
  checkError(answer.errorCode, 'list the quotas', answer.errorMessage)
  return sortedByText(answer.entries ?? [], ({ entity }) => entityText(entity)).flatMap(
    ({ entity, values }) =>
      sortedByText(values, ({ key }) => key).map(({ key, value }) => ({ entity, key, value })),
  )
}

/** Sets all the values or none. A null value removes its quota. Throws KafkaError. */
export async function alterQuotas(
  client: ClusterClient,
  entity: ClientQuotaEntity,
  changes: ReadonlyArray<{ readonly key: string; readonly value: number | null }>,
  validateOnly: boolean,
): Promise<void> {
  const ops = changes.map(({ key, value }) => ({ key, value: value ?? 0, remove: value === null }))
  const { entries } = await client.send(AlterClientQuotasRequest, AlterClientQuotasResponse, {
    entries: [{ entity, ops }],
    validateOnly,
  })
  const action = `change the quotas of ${entityText(entity)}`
  checkError(entries[0]?.errorCode ?? -1, action, entries[0]?.errorMessage)
}
