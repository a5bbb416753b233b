/** The brokers under test: Highwater, or Apache Kafka with `TEST_BROKER=apache`. None is started. */
import { ApacheNode, type Release } from '../harness/apache.ts'
import { testsApache, type Broker, type Settings } from '../harness/broker.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { apacheCluster, clusterSettings, type Cluster } from './cluster/nodes.ts'

/** A broker that can be killed. */
export interface MortalBroker extends Broker {
  readonly logDir: string
  kill(): Promise<void>
}

export function newBroker(settings: Settings = {}): Promise<MortalBroker> {
  return testsApache ? ApacheNode.create(settings) : HighwaterNode.create({ settings })
}

export function newCluster(more: Settings = {}, release?: Release): Promise<Cluster> {
  const settings = { ...clusterSettings, ...more }
  return testsApache ? apacheCluster(settings, release) : HighwaterCluster.create({ settings })
}

/** The broker that runs on this node's configuration, port and directory. */
export async function brokerOn(apache: ApacheNode): Promise<MortalBroker> {
  if (testsApache) return apache
  const { configFile: file, bootstrap, logDir } = apache
  return HighwaterNode.create({ config: { file, bootstrap, logDir } })
}
