/** Our schemas of messages and records beside those in the jars of both releases of Apache Kafka. */
import { describe, test } from 'vitest'

import { expectEqual } from '../../clients/records.ts'
import { kafkaJars, kafkaVersion, newestVersion } from '../../harness/apache.ts'
import { compareBytes } from './bytes.ts'
import { compareSchemas } from './fields.ts'

describe.for([
  [kafkaVersion, 'tools'],
  [newestVersion, 'newest'],
] as const)('%s', ([, classPath]) => {
  test('our schemas are those in the jars', async ({ annotate }) => {
    const jars = await kafkaJars(classPath)
    const { compared, differences, withoutCounterpart } = await compareSchemas(jars)
    await annotate(`${compared} schemas`)
    expectEqual('differences', differences, [])
    const lacking = withoutCounterpart.filter((name) => /^StreamsGroup\w+Value$/.test(name))
    expectEqual('records of streams groups that we lack', lacking, [])
  })

  test('Apache Kafka reads and writes our messages byte for byte', async ({ annotate }) => {
    const { compared, differences } = await compareBytes(await kafkaJars(classPath))
    await annotate(`${compared} messages`)
    expectEqual('differences', differences.slice(0, 20), [])
  })
})
