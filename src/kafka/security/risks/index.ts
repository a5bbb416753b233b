export { accessRisks } from './access.ts'
export { certificateRisks, clusterRisks, shownCertificate } from './cluster.ts'
export type { BrokerSecurity, SecurityFacts, SeenCertificate } from './cluster.ts'
export { listenerRisks } from './listeners.ts'
