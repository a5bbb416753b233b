export {
  CLIENT_QUOTAS,
  entityProblem,
  inResponseOrder,
  IP_QUOTA,
  valueProblem,
  valuesInResponseOrder,
} from './entities.ts'
export type { ClientQuotaKey } from './entities.ts'
export { filterProblem, matchesFilter, matchTypes } from './filter.ts'
export { QuotaManager } from './ledger.ts'
export type { QuotaBucket } from './ledger.ts'
