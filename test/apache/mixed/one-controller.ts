/** A mixed cluster in which a test decides whose controller is active. */
import { ApacheNode, newClusterId } from '../../harness/apache.ts'
import { MAIN } from '../../harness/command.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { freePorts, runOk, temporaryFolder } from '../../harness/processes.ts'

/** Three formatted brokers, not started. Node 1 is also the only controller. */
export async function nodesWithOneController(): Promise<[ApacheNode, ApacheNode, ApacheNode]> {
  const [controller, ...addresses] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`)
  const clusterId = newClusterId()
  const formatted = async (id: number): Promise<ApacheNode> => {
    const bootstrap = addresses[id - 1] ?? ''
    const node = await ApacheNode.adopt(temporaryFolder('mixed'), bootstrap, String(id), {
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      'controller.quorum.voters': `1@${controller}`,
      listeners: `PLAINTEXT://${bootstrap}${id === 1 ? `,CONTROLLER://${controller}` : ''}`,
    })
    await runOk(process.execPath, [MAIN, 'format', '-t', clusterId, '-c', node.configFile])
    return node
  }
  return Promise.all([formatted(1), formatted(2), formatted(3)])
}

/** Highwater, with the settings and the directory of this node. */
export function asHighwater({
  configFile: file,
  bootstrap,
  logDir,
}: ApacheNode): Promise<HighwaterNode> {
  return HighwaterNode.create({ config: { file, bootstrap, logDir } })
}
