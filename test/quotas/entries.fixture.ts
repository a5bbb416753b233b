import { alterClientQuotas } from '../../src/controller/cluster/client-quotas.ts'
import { clusterOf } from '../../src/controller/images.fixture.ts'
import { applyRecords, BrokerSettings } from '../../src/metadata/index.ts'
import { QuotaManager } from '../../src/security/quotas/index.ts'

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
