import { applyRecords, BrokerSettings } from '#kafka/metadata'
import { QuotaManager } from '#kafka/security/quotas'
import { alterClientQuotas } from '../../src/broker/controller/cluster/client-quotas.ts'
import { clusterOf } from '../../src/broker/controller/images.fixture.ts'

/** Names by entity type; null is the default. */
export type Names = Readonly<Record<string, string | null>>

export function entityOf(names: Names) {
  return Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }))
}

/** An entry of AlterClientQuotas. Null removes the quota. */
export function entryOf(names: Names, key: string, value: number | null) {
  return { entity: entityOf(names), ops: [{ key, value: value ?? 0, remove: value === null }] }
}

export function ledgerOf(entries: Array<ReturnType<typeof entryOf>>): QuotaManager {
  const before = clusterOf(1)
  const { records } = alterClientQuotas(before, { entries, validateOnly: false })
  return new QuotaManager({
    image: applyRecords(before, records),
    settings: new BrokerSettings(new Map()),
  })
}
