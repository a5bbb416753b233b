/** Two nodes with two log dirs each. Either program can run either of them. */
import { join } from 'node:path'

import { ApacheNode, newClusterId, type Release } from '../../harness/apache.ts'
import { MAIN } from '../../harness/command.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { freePorts, runOk, temporaryFolder } from '../../harness/processes.ts'
import { lines, Tools } from '../tools/tools.ts'

export interface DiskNode {
  readonly id: number
  readonly dirs: readonly [string, string]
  readonly apache: ApacheNode
  readonly highwater: HighwaterNode
  /** They enter the cluster at this node. */
  readonly tools: Tools
}

export interface DiskCluster {
  /** The only controller, and a broker. */
  readonly one: DiskNode
  /** Only a broker. */
  readonly two: DiskNode
  /** They enter at the controller's listener. */
  readonly controllerTools: Tools
}

/** One log dir, as `kafka-log-dirs` prints it. */
interface DescribedDir {
  readonly logDir: string
  readonly partitions: ReadonlyArray<{ readonly partition: string; readonly isFuture: boolean }>
}

/** Formats both nodes, and starts none. */
export async function diskCluster(release: Release): Promise<DiskCluster> {
  const [first = '', second = '', controller = ''] = (await freePorts(3)).map(
    (port) => `127.0.0.1:${port}`,
  )
  const clusterId = newClusterId()
  const make = async (id: number, bootstrap: string): Promise<DiskNode> => {
    const folder = temporaryFolder('disks')
    const dirs = [join(folder, 'a'), join(folder, 'b')] as const
    const logDir = dirs.join(',')
    const settings = {
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      'controller.quorum.voters': `1@${controller}`,
      listeners: `PLAINTEXT://${bootstrap}${id === 1 ? `,CONTROLLER://${controller}` : ''}`,
      'offsets.topic.num.partitions': '1',
      'broker.heartbeat.interval.ms': '500',
    }
    const apache = await ApacheNode.adopt(logDir, bootstrap, String(id), settings, release)
    const { configFile: file } = apache
    await runOk(process.execPath, [MAIN, 'format', '-t', clusterId, '-c', file])
    const highwater = await HighwaterNode.create({ config: { file, bootstrap, logDir } })
    return { id, dirs, apache, highwater, tools: new Tools(bootstrap) }
  }
  const [one, two] = await Promise.all([make(1, first), make(2, second)])
  return { one, two, controllerTools: new Tools(controller, '--bootstrap-controller') }
}

/** The node's log dirs, by `kafka-log-dirs`. */
async function describeDirs({ id, tools }: DiskNode): Promise<DescribedDir[]> {
  const printed = await tools.run('logDirs', ['--describe', '--broker-list', String(id)])
  const { brokers } = JSON.parse(lines(printed).at(-1) ?? '') as {
    brokers: Array<{ logDirs: DescribedDir[] }>
  }
  return brokers.flatMap(({ logDirs }) => logDirs)
}

/** The log dirs that hold a replica of the topic. A copy that a move is building is marked. */
export async function placesOf(node: DiskNode, topic: string): Promise<string[]> {
  const places = (await describeDirs(node)).flatMap(({ logDir, partitions }) =>
    partitions
      .filter(({ partition }) => partition.replace(/-\d+$/, '') === topic)
      .map(({ isFuture }) => (isFuture ? `${logDir} (future)` : logDir)),
  )
  return [...new Set(places)].sort()
}
