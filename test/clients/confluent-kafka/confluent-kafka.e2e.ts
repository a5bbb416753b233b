/** confluent-kafka for Python, that is librdkafka. Its checks are in checks.py. */
import { useBroker } from '../broker.ts'
import { confluentKafka, programTests } from '../program.ts'

await programTests(confluentKafka, await useBroker())
