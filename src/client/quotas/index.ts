/** Reads and changes the client quotas of any Kafka cluster (KIP-546). */
import type { ClientQuotaEntity } from '../../metadata/index.ts'
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '../../protocol/index.ts'
import { matchTypes } from '../../security/quotas/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'

export interface QuotaRow {
  readonly entity: ClientQuotaEntity
  readonly key: string
  readonly value: number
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
  return (answer.entries ?? [])
    .flatMap(({ entity, values }) => values.map(({ key, value }) => ({ entity, key, value })))
    .sort(
      (a, b) =>
        entityText(a.entity).localeCompare(entityText(b.entity)) || a.key.localeCompare(b.key),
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
