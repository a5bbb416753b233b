/** Cluster nodes that can restart as the other broker, on the same directory. */
import { ApacheNode, type Release } from '../../harness/apache.ts'
import { HighwaterCluster } from '../../harness/cluster.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import type { Settings } from '../../harness/broker.ts'
import { clusterSettings } from '../cluster/nodes.ts'

/** A node that is Highwater or Apache Kafka. */
export class ChangingNode {
  readonly id: number
  readonly bootstrap: string
  readonly logDir: string
  readonly #apache: ApacheNode
  readonly #highwater: HighwaterNode
  #current: ApacheNode | HighwaterNode

  constructor(id: number, apache: ApacheNode, highwater: HighwaterNode) {
    this.id = id
    this.bootstrap = apache.bootstrap
    this.logDir = apache.logDir
    this.#apache = apache
    this.#highwater = highwater
    this.#current = highwater
  }

  /** From its next start on it is the other one. */
  change(): void {
    this.#current = this.#current === this.#apache ? this.#highwater : this.#apache
  }

  start(): Promise<void> {
    return this.#current.start()
  }

  stop(): Promise<void> {
    return this.#current.stop()
  }

  kill(): Promise<void> {
    return this.#current.kill()
  }
}

/** Formatted as by `highwater start --nodes 3`, not started. Both makers' programs get the same server.properties. */
export async function changingNodes(
  more: Settings = {},
  release?: Release,
): Promise<ChangingNode[]> {
  const { nodes } = await HighwaterCluster.create({ settings: { ...clusterSettings, ...more } })
  return Promise.all(
    nodes.map(async ({ id, host, port, logDir, properties }) => {
      const bootstrap = `${host}:${port}`
      const settings = Object.fromEntries(properties)
      const apache = await ApacheNode.adopt(logDir, bootstrap, String(id), settings, release)
      const config = { file: apache.configFile, bootstrap, logDir }
      return new ChangingNode(id, apache, await HighwaterNode.create({ config }))
    }),
  )
}
