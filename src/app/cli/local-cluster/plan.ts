/**
 * Plans a cluster on one machine (`highwater start --nodes 3`): the ports, directory and
 * configuration of each node. The nodes get no racks, because they all lose power together.
 */
import { UsageError } from '../failure.ts'

export interface LocalClusterOptions {
  readonly nodes: number
  /** The directory that holds one directory per node. */
  readonly dataDir: string
  /** The first node's Kafka port. Each further node uses the next port. */
  readonly kafkaPort: number
  /** The first node's HTTP port. */
  readonly httpPort: number
  /** The first node's controller port. */
  readonly controllerPort: number
  /** The first node's `schema.registry.listener`, as the user has set it. */
  readonly registryListener?: string | undefined
}

export interface LocalNode {
  readonly id: number
  readonly logDir: string
  readonly kafkaPort: number
  readonly httpPort: number
  /** The node's configuration. */
  readonly properties: ReadonlyMap<string, string>
  /** As `key=value`: what the user has set for all nodes, but they cannot share. */
  readonly overrides: readonly string[]
}

const HOST = '127.0.0.1'
const NODES_MAX = 9
const REPLICATION_MAX = 3

/** Throws {@link UsageError}. */
export function planLocalCluster(options: LocalClusterOptions): LocalNode[] {
  const { nodes, dataDir, kafkaPort, httpPort, controllerPort } = options
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > NODES_MAX) {
    throw new UsageError(`Cannot start --nodes ${nodes}: wanted a number from 1 to ${NODES_MAX}`)
  }
  const ids = Array.from({ length: nodes }, (_, index) => index + 1)
  const voters = ids.map((id) => `${id}@${HOST}:${controllerPort + id - 1}`).join(',')
  return ids.map((id) => {
    const ports = { kafkaPort: kafkaPort + id - 1, httpPort: httpPort + id - 1 }
    const logDir = `${dataDir}/node-${id}`
    const properties = new Map([
      ['process.roles', 'broker,controller'],
      ['node.id', String(id)],
      ['controller.listener.names', 'CONTROLLER'],
      ['controller.quorum.voters', voters],
      ['inter.broker.listener.name', 'PLAINTEXT'],
      [
        'listeners',
        `PLAINTEXT://${HOST}:${ports.kafkaPort},CONTROLLER://${HOST}:${controllerPort + id - 1}`,
      ],
      ['listener.security.protocol.map', 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT'],
      ['http.listener', `${HOST}:${ports.httpPort}`],
      ['log.dirs', logDir],
      ...replicationSettings(nodes),
    ])
    const overrides = ownRegistry(options.registryListener ?? '', id)
    return { id, logDir, ...ports, properties, overrides }
  })
}

/** Port 0 stays, because it gives each node a free one. The node itself refuses a wrong value. */
function ownRegistry(listener: string, id: number): string[] {
  const [, host, port = 0] = /^(.*):(\d+)$/.exec(listener.trim()) ?? []
  return Number(port) === 0 ? [] : [`schema.registry.listener=${host}:${Number(port) + id - 1}`]
}

/** The safest replication settings that a cluster of this size can meet. */
export function replicationSettings(nodes: number): Array<[key: string, value: string]> {
  const replicas = Math.min(nodes, REPLICATION_MAX)
  const insync = String(Math.max(1, replicas - 1))
  return [
    ['default.replication.factor', String(replicas)],
    ['min.insync.replicas', insync],
    ['offsets.topic.replication.factor', String(replicas)],
    ['transaction.state.log.replication.factor', String(replicas)],
    ['transaction.state.log.min.isr', insync],
    ['share.coordinator.state.topic.replication.factor', String(replicas)],
    ['share.coordinator.state.topic.min.isr', insync],
  ]
}

/** What clients are given as `bootstrap.servers`. */
export function bootstrapOf(nodes: readonly LocalNode[]): string {
  return nodes.map(({ kafkaPort }) => `${HOST}:${kafkaPort}`).join(',')
}
