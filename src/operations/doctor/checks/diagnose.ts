import { clusterRisks } from '#kafka/security/risks'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { checkBackup } from './backup-checks.ts'
import { checkClients } from './client-checks.ts'
import { checkCluster } from './cluster-checks.ts'
import { checkDisks } from './disk-checks.ts'
import { bySeverity } from './finding.ts'
import type { Finding } from './finding.ts'
import { checkLoad } from './load-checks.ts'
import { checkLogs } from './log-checks.ts'
import { checkRecords } from './record-checks.ts'
import { checkRetention } from './retention-checks.ts'
import { checkStalls } from './stall-checks.ts'
import { checkStores } from './store-checks.ts'
import { checkTopics } from './topic-checks.ts'

/** Runs all checks, and returns the findings with the worst first. Pure. */
export function diagnose(facts: ClusterFacts): Finding[] {
  const topics = facts.topics.map(({ topic }) => topic)
  return [
    ...checkStalls(facts),
    ...checkCluster(facts),
    ...checkRetention(facts),
    ...checkTopics(facts),
    ...checkRecords(facts),
    ...checkDisks(facts),
    ...checkLoad(facts),
    ...checkClients(facts),
    ...checkLogs(facts),
    ...checkStores(facts),
    ...checkBackup(facts),
    ...(facts.security ? clusterRisks(facts.security, topics, facts.nowMs) : []),
  ].sort(bySeverity)
}
