/** The transactions of Apache Kafka's Java client. test/apache covers the rest of that client. */
import { join } from 'node:path'
import { beforeAll } from 'vitest'

import { startJavaTool } from '../../harness/apache.ts'
import { required } from '../../harness/install.ts'
import { useBroker } from '../broker.ts'
import { installJava } from '../install.ts'
import { externalProcessor } from '../transactions/processor.ts'
import { transactionTests } from '../transactions/tests.ts'

const program = join(import.meta.dirname, 'Processor.java')

beforeAll(async () => void (await required(installJava())))

transactionTests(
  await useBroker(),
  'java',
  externalProcessor((args) => startJavaTool(program, args)),
)
