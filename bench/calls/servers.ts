/** Who takes part in the case `calls`. */
import { startApacheCluster, startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import type { BenchOptions } from '../lib/options.ts'
import { startApache, startHighwater } from '../lib/servers.ts'
import type { Node, Settings } from '../lib/servers.ts'
import { apacheEntrant, highwaterEntrant } from '../limit/entrants.ts'
import type { Entrant } from '../limit/entrants.ts'
import type { Tuning } from './loads.ts'

export interface CallServer extends Entrant {
  readonly isApache: boolean
  /** The settings under which it is measured. */
  readonly tunings: readonly Tuning[]
}

/** It reads these only at its start, so each tuning needs servers of its own. Highwater keeps its defaults. */
const APACHE_SETTINGS: Readonly<Record<Tuning, Settings>> = {
  default: {},
  tuned: {
    'group.coordinator.append.linger.ms': '0',
    'share.coordinator.append.linger.ms': '0',
    'add.partitions.to.txn.retry.backoff.ms': '1',
  },
}

/** For the loads of the case `limit`, whose topics must stay small. */
const ONE_NODE = { 'log.retention.check.interval.ms': '1000' }
/** Apart from the first, these are the defaults of both products. The harness would give Apache Kafka one replica. */
const THREE_NODES = {
  'min.insync.replicas': '2',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
  'share.coordinator.state.topic.replication.factor': '3',
  'share.coordinator.state.topic.min.isr': '2',
}

/** Highwater comes first. */
export function startServers(nodes: number, options: BenchOptions): Promise<CallServer[]> {
  const { against, apache, tunings } = options
  const ours = [undefined, ...against].map(async (checkout) => {
    const server: Node | Cluster = await (nodes === 1
      ? startHighwater(ONE_NODE, checkout, checkout)
      : startHighwaterCluster(THREE_NODES, undefined, checkout))
    return { ...highwaterEntrant(server, nodes), isApache: false, tunings }
  })
  const theirs = (apache ? tunings : []).map(async (tuning) => {
    const settings = APACHE_SETTINGS[tuning]
    const server: Node | Cluster = await (nodes === 1
      ? startApache({ ...ONE_NODE, 'log.initial.task.delay.ms': '1000', ...settings })
      : startApacheCluster({ ...THREE_NODES, ...settings }))
    return { ...apacheEntrant(server, nodes), isApache: true, tunings: [tuning] }
  })
  return Promise.all([...ours, ...theirs])
}
