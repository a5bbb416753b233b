/** Checks which brokers are saturated, and by what. */
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

/** Shorter waits are bursts, which the node is made to absorb. */
const RATIO_MIN = 0.5

const CAUSES: Readonly<Partial<Record<string, string>>> = {
  cpu: 'requests wait for the event loop',
  connections: 'new connections are refused',
  'memory-produce': 'producers wait for the followers or the disk',
  'memory-fetch': 'consumers wait until others have read their records',
  'memory-large': 'very large records take turns',
  'memory-requests': 'long requests wait for memory',
  'memory-lists': 'requests for long lists, such as the metadata of all topics, take turns',
  'memory-responses': 'requests wait until clients have read long responses',
  'memory-nodes': 'long requests of other nodes wait for memory',
}

export function checkLoad({ brokers }: ClusterFacts): Finding[] {
  const saturated = brokers.flatMap(({ id, http }) =>
    (http?.report.saturation ?? [])
      .filter(({ ratio }) => ratio >= RATIO_MIN)
      .map(({ resource, ratio }) => {
        const cause = CAUSES[resource] ?? 'requests wait'
        return `broker ${id}, ${resource}: ${cause}, in ${Math.round(ratio * 100)}% of the last minute`
      }),
  )
  return findingOf(saturated, {
    check: 'saturated',
    severity: 'warning',
    problem: 'Clients ask for more than a broker can do, so they have to wait',
    advice:
      'Spread the load with highwater topic elect-leaders --all, add a broker, or set quotas. For connections, raise max.connections or ulimit -n',
  })
}
