/** Consumer groups and share groups, judged by the classes and brokers of the newest Apache Kafka. */
import { join } from 'node:path'

import { ApacheNode, kafkaJars, newClusterId, newestVersion } from '../../harness/apache.ts'
import type { Broker } from '../../harness/broker.ts'
import { MAIN } from '../../harness/command.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { freePorts, runOk, temporaryFolder } from '../../harness/processes.ts'
import type { Suite } from '../../harness/suite.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { assignorChecks } from './assignors.ts'
import { ApacheClasses } from './classes.ts'
import { QUICK_GROUPS } from './common.ts'
import { directoryCheck } from './directory.ts'
import { movesCheck } from './moves.ts'
import { groupToolChecks } from './tools.ts'

/** Runs the checks. With `apache`, only those of the tools, against Apache Kafka. */
export async function groupKindChecks(
  suite: Suite,
  host: ToolHost,
  options: { readonly apache: boolean; readonly long: boolean },
): Promise<void> {
  const fetch = async (): Promise<void> => void (await kafkaJars('newest'))
  if (!(await suite.attempt(`fetch Apache Kafka ${newestVersion}`, fetch))) return
  const classes = new ApacheClasses()
  if (!options.apache) await assignorChecks(suite, classes)
  if (suite.wants('groups: tools:')) {
    await groupToolChecks(suite, host, await brokerWithoutGroups(options.apache), classes)
  }
  await classes.stop()
  if (options.apache) return
  await movesCheck(suite, host, options.long ? 5 : 1)
  await directoryCheck(suite, host)
}

/** A node of a cluster from before both features. It is not started. */
async function brokerWithoutGroups(isApache: boolean): Promise<Broker> {
  const logDir = join(temporaryFolder('group-tools'), 'data')
  const bootstrap = `127.0.0.1:${(await freePorts(1))[0]}`
  const settings = { ...QUICK_GROUPS, 'offsets.topic.num.partitions': '3' }
  const apache = await ApacheNode.adopt(logDir, bootstrap, '1', settings, newestVersion)
  const levels = ['--feature', 'group.version=0', '--feature', 'share.version=0']
  if (isApache) return apache.format(newClusterId(), levels).then(() => apache)
  const file = apache.configFile
  await runOk(process.execPath, [MAIN, 'format', '-t', newClusterId(), '-c', file, ...levels])
  return HighwaterNode.create({ config: { file, bootstrap, logDir } })
}
