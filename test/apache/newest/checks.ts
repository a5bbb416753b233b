/** Brokers of the newest Apache Kafka as peers: Highwater serves what they leave, and leaves intact what they need. */
import { kafkaJars, newestVersion } from '../../harness/apache.ts'
import type { Suite } from '../../harness/suite.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { mixedChecks } from './mixed.ts'
import { tieredCheck } from './tiered.ts'

/** Runs the checks. */
export async function newestChecks(suite: Suite, host: ToolHost): Promise<void> {
  const fetch = async (): Promise<void> => void (await kafkaJars('newest'))
  if (!(await suite.attempt(`fetch Apache Kafka ${newestVersion}`, fetch))) return
  await mixedChecks(suite, host)
  await tieredCheck(suite, host)
}
