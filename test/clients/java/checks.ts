/** The transactions of Apache Kafka's Java client. test/apache covers the rest of that client. */
import { join } from 'node:path'

import { startJavaTool } from '../../harness/apache.ts'
import { installOrReport } from '../../harness/install.ts'
import type { ClientContext } from '../context.ts'
import { installJava } from '../install.ts'
import { transactionChecks } from '../transactions/checks.ts'
import { externalProcessor } from '../transactions/processor.ts'

export const client = 'java'
const program = join(import.meta.dirname, 'Processor.java')

export async function run(context: ClientContext): Promise<void> {
  if ((await installOrReport(context.suite, client, installJava)) === undefined) return
  const start = externalProcessor((args) => startJavaTool(program, args))
  await transactionChecks(context, client, start)
}
