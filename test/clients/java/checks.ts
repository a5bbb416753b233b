/** The transactions of Apache Kafka's Java client. test/apache covers the rest of that client. */
import { join } from 'node:path'

import { kafkaJars, startJavaTool } from '../../harness/apache.ts'
import { hasProgram } from '../../harness/processes.ts'
import type { ClientContext } from '../context.ts'
import { transactionChecks } from '../transactions/checks.ts'
import { externalProcessor } from '../transactions/processor.ts'

export const client = 'java'
const program = join(import.meta.dirname, 'Processor.java')

export async function run(context: ClientContext): Promise<void> {
  const { suite } = context
  if (!(await hasProgram('mvn'))) return suite.skip(client, 'no mvn here')
  if (!(await suite.attempt(`${client}: install`, async () => void (await kafkaJars())))) return
  const start = externalProcessor((args) => startJavaTool(program, args))
  await transactionChecks(context, client, start)
}
