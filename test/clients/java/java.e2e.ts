/** The transactions of Apache Kafka's Java client. test/apache covers the rest of that client. */
import { useBroker } from '../broker.ts'
import { externalProcessor } from '../transactions/processor.ts'
import { transactionTests } from '../transactions/tests.ts'
import { startJava } from './start.ts'

const startProcessor = externalProcessor((args) => startJava('Processor', args))

// Each of the other scenarios starts two JVMs.
transactionTests(await useBroker(), 'java', startProcessor, 1)
