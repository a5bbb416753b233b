/** One log directory that the newest Apache Kafka and Highwater serve in turn. */
import { ApacheNode, newestVersion } from '../../harness/apache.ts'
import type { Settings } from '../../harness/broker.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { Tools } from '../tools/tools.ts'

/** Both nodes have the same configuration file and port, so the tools reach whichever runs. */
export interface SharedDirectory {
  readonly apache: ApacheNode
  readonly highwater: HighwaterNode
  readonly tools: Tools
}

/** Lets Apache Kafka format a directory with its default levels. Neither node is started. */
export async function sharedDirectory(settings: Settings = {}): Promise<SharedDirectory> {
  const apache = await ApacheNode.create(settings, newestVersion)
  const { configFile: file, bootstrap, logDir } = apache
  const highwater = await HighwaterNode.create({ config: { file, bootstrap, logDir } })
  return { apache, highwater, tools: new Tools(bootstrap) }
}
