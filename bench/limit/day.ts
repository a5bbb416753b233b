/** An ordinary day: a real client writes small records at a steady rate, and one consumer reads them. */
import { join } from 'node:path'
import { installConfluentKafka } from '../../test/clients/install.ts'
import { required } from '../../test/harness/install.ts'
import { Child } from '../../test/harness/processes.ts'
import type { Settings } from '../lib/servers.ts'
import type { Drive, Load } from './loads.ts'
import type { Partition, Stage } from './stage.ts'

export const DAY_RECORDS_PER_SECOND = 1000
const PARTITIONS = 6

/** The day from the page cache, and with a flush before each acknowledgement. */
export function dayLoads(recordsPerSecond = DAY_RECORDS_PER_SECOND): Load[] {
  return [
    {
      name: 'day-flush',
      title: 'both flushing',
      prepare: (stage) => steadily(stage, 'day-flush', stage.flushing.always, recordsPerSecond),
    },
    {
      name: 'day',
      title: 'neither flushing',
      prepare: (stage) => steadily(stage, 'day', stage.flushing.never, recordsPerSecond),
    },
  ]
}

async function steadily(
  stage: Stage,
  topic: string,
  configs: Settings,
  recordsPerSecond: number,
): Promise<Drive> {
  const [python = ''] = await required(installConfluentKafka())
  const [{ port }] = (await stage.topic(topic, PARTITIONS, configs)) as [Partition]
  const program = join(import.meta.dirname, 'day-program.py')
  const args = [program, `127.0.0.1:${port}`, topic, PARTITIONS, recordsPerSecond].map(String)
  return async (durationMs, count) => {
    const client = new Child(python, args)
    let endMs: number | undefined
    client.onLine((line) => {
      count(Number(line))
      endMs ??= performance.now() + durationMs
      if (performance.now() >= endMs) client.endStdin()
    })
    if ((await client.ended).code !== 0) throw new Error(`librdkafka: ${client.lastWords()}`)
  }
}
