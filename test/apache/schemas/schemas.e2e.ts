/** Our schemas of messages and records beside those in Apache Kafka's jars. */
import { test } from 'vitest'

import { expectEqual } from '../../clients/records.ts'
import { kafkaJars } from '../../harness/apache.ts'
import { compareBytes } from './bytes.ts'
import { compareSchemas } from './fields.ts'

test('our schemas are those in the jars', async ({ annotate }) => {
  const { compared, differences } = await compareSchemas(await kafkaJars())
  await annotate(`${compared} schemas`)
  expectEqual('differences', differences, [])
})

test('Apache Kafka reads and writes our messages byte for byte', async ({ annotate }) => {
  const { compared, differences } = await compareBytes(await kafkaJars())
  await annotate(`${compared} messages`)
  expectEqual('differences', differences.slice(0, 20), [])
})
