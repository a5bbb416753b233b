/** Three nodes on this machine, each broker and controller, as one server under test. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { ApacheNode, newClusterId } from '../../test/harness/apache.ts'
import { HighwaterCluster } from '../../test/harness/cluster.ts'
import { freePorts, projectRoot, temporaryFolder } from '../../test/harness/processes.ts'
import type { Child } from '../../test/harness/processes.ts'
import type { Contender } from './rounds.ts'
import type { Settings } from './servers.ts'

/** Room for thousands of partitions. A JVM takes only as much of it as it needs. */
const APACHE_HEAP_MIB = 2048

export interface Member {
  readonly id: number
  readonly port: number
  readonly logDir: string
  readonly child: Child
}

export interface Cluster extends Contender {
  /** Their ids are 1, 2 and 3. */
  readonly nodes: readonly Member[]
  /** What a node logs when a broker is fenced, whose id is the first group, and when an in-sync set shrinks. */
  readonly logLines: { readonly fenced: RegExp; readonly shrunk: RegExp }
  /** `bootstrap.servers` */
  readonly bootstrap: string
  /** Of one of its nodes. */
  readonly port: number
  /** Kills it and forgets its data. An orderly stop of thousands of partitions takes long. */
  discard(): Promise<void>
}

/** The built package; `checkout`: of another copy of the sources, which then is the cluster's name. */
export async function startHighwaterCluster(
  settings: Settings,
  settingsOf = (_nodeId: number): Settings => ({}),
  checkout?: string,
): Promise<Cluster> {
  const program = join(checkout ?? projectRoot, 'bin', 'highwater.cjs')
  const cluster = await HighwaterCluster.create({ settings, settingsOf, program })
  await cluster.start()
  const { nodes, bootstrap } = cluster
  const [first] = nodes
  return {
    name: checkout ?? 'Highwater',
    nodes,
    logLines: {
      fenced: /"event":"broker\.fenced".*?"broker":(\d+)/g,
      shrunk: /"event":"isr\.(?:shrink|handover)"/g,
    },
    bootstrap,
    port: first?.port ?? -1,
    pids: nodes.map(({ child }) => child.pid),
    async discard() {
      await Promise.all(nodes.map((node) => node.kill()))
      for (const { logDir } of nodes) rmSync(logDir, { recursive: true, force: true })
    },
  }
}

export async function startApacheCluster(settings: Settings): Promise<Cluster> {
  const ids = [1, 2, 3]
  const ports = await freePorts(2 * ids.length)
  const voters = ids.map((id, index) => `${id}@127.0.0.1:${ports[index]}`).join(',')
  const clusterId = newClusterId()
  const folder = temporaryFolder('apache-cluster')
  const nodes: ApacheNode[] = []
  for (const [index, id] of ids.entries()) {
    const bootstrap = `127.0.0.1:${ports[ids.length + index]}`
    const node = await ApacheNode.adopt(join(folder, `node-${id}`), bootstrap, String(id), {
      'controller.quorum.voters': voters,
      listeners: `PLAINTEXT://${bootstrap},CONTROLLER://127.0.0.1:${ports[index]}`,
      'broker.rack': `rack-${id}`,
      'offsets.topic.replication.factor': '3',
      ...settings,
    })
    nodes.push(node)
  }
  await Promise.all(nodes.map((node) => node.format(clusterId)))
  for (const node of nodes) {
    node.runsLong = true
    node.launch(APACHE_HEAP_MIB)
  }
  for (const { child } of nodes) await child.waitForOutput(/Kafka Server started/, 120_000)
  return {
    name: 'Apache Kafka',
    nodes: nodes.map(({ logDir, child }, index) => ({
      id: ids[index] as number,
      port: ports[ids.length + index] as number,
      logDir,
      child,
    })),
    logLines: { fenced: /Fencing broker (\d+)/g, shrunk: /Shrinking ISR from/g },
    bootstrap: nodes.map((node) => node.bootstrap).join(','),
    port: ports[ids.length] as number,
    pids: nodes.map(({ child }) => child.pid),
    async discard() {
      await Promise.all(nodes.map((node) => node.kill()))
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
