/**
 * A directory with a tiered topic, most of whose records are only in remote storage.
 *
 * @module-tag long
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'vitest'

import { expect, expectEqual } from '../../clients/records.ts'
import { testsApache } from '../../harness/broker.ts'
import { eventually } from '../../harness/eventually.ts'
import { sharedDirectory } from './shared-directory.ts'
import { TASK_INTERVAL_MS, tieringSettings } from './tiering.ts'

const TOPIC = 'tiered'
const RECORD_COUNT = 3500

if (!testsApache) {
  test('a tiered topic keeps every record over a stay on Highwater', async ({ annotate }) => {
    const { apache, highwater, tools } = await sharedDirectory(tieringSettings())
    const localStart = (): number => {
      const names = readdirSync(join(apache.logDir, `${TOPIC}-0`))
      return Math.min(
        ...names.filter((name) => name.endsWith('.log')).map((it) => parseInt(it, 10)),
      )
    }
    await apache.start()
    await tools.createTopic(TOPIC, 1, {
      'remote.storage.enable': 'true',
      'segment.bytes': '1048576',
      'local.retention.bytes': '1',
    })
    const lines = Array.from({ length: RECORD_COUNT }, (_, i) => `${i}:${'x'.repeat(1000)}`)
    await tools.produce(TOPIC, lines)
    await eventually(
      'local segments to go',
      () => localStart() > RECORD_COUNT / 2 || undefined,
      180_000,
    )
    await apache.stop()
    await annotate(`${localStart()} of ${RECORD_COUNT} records are only in remote storage`)

    await highwater.start()
    await tools.createTopic('local')
    await tools.produce('local', ['key:value'])
    // DescribeLogDirs, like retention, opens every log that the node serves.
    await tools.run('logDirs', ['--describe'])
    await highwater.stop()

    await apache.start()
    // Remote retention would now delete what lies below the log start.
    await sleep(10 * TASK_INTERVAL_MS)
    const first = await tools.run('offsets', ['--topic', TOPIC, '--time', 'earliest'])
    expectEqual('the log start', first.trim(), `${TOPIC}:0:0`)
    const records = await tools.consume(TOPIC, RECORD_COUNT)
    const keys = new Set(records.map((line) => line.split('\t').at(-2)))
    expectEqual('how many different records Apache Kafka serves', keys.size, RECORD_COUNT)
    await apache.stop()
    const said = highwater.child.stderr
    expect(
      'Highwater says why it refuses the topic',
      said.includes('remote.storage.enable=true'),
      said,
    )
  })
}
