/** A directory with a tiered topic, most of whose records are only in remote storage. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { expect, expectEqual } from '../../clients/records.ts'
import type { Settings } from '../../harness/broker.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { type Suite } from '../../harness/suite.ts'
import { eventually } from '../../harness/eventually.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { sharedDirectory } from './shared-directory.ts'

const TOPIC = 'tiered'
const RECORD_COUNT = 3500
const TASK_INTERVAL_MS = 300
/** Apache Kafka starts twice, and may take 90 s each time. */
const CHECK_TIMEOUT_MS = 360_000

/** Lets Apache Kafka use a folder as remote storage, and upload and delete segments at once. */
export function tieringSettings(): Settings {
  return {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.manager.class.name':
      'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
    'rsm.config.dir': temporaryFolder('remote-storage'),
    'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'rlmm.config.remote.log.metadata.topic.replication.factor': '1',
    'rlmm.config.remote.log.metadata.topic.min.isr': '1',
    'remote.log.manager.task.interval.ms': String(TASK_INTERVAL_MS),
    'log.retention.check.interval.ms': String(TASK_INTERVAL_MS),
    'log.initial.task.delay.ms': '0',
  }
}

/** Runs the check. */
export async function tieredCheck(suite: Suite, host: ToolHost): Promise<void> {
  await suite.check(
    'newest: a tiered topic keeps every record over a stay on Highwater',
    async () => {
      const { apache, highwater, tools } = await sharedDirectory(host, tieringSettings())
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
        60_000,
      )
      await apache.stop()
      suite.note(`${localStart()} of ${RECORD_COUNT} records are only in remote storage`)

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
    },
    CHECK_TIMEOUT_MS,
  )
}
