/** How long a new member of a stable consumer group (KIP-848) waits for its partitions (../lib/Newcomers.java). */
import { join } from 'node:path'
import { javaLoadOk } from '../../test/harness/apache.ts'
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { createTopic, startApache, startHighwater } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const program = join(import.meta.dirname, '..', 'lib', 'Newcomers.java')
const TOPIC = 'joined'
const MEMBERS = 20
/** The newcomer gets five, each from another member. */
const PARTITIONS = 105
/** Side by side, for more samples in the same time. */
const GROUPS = 6

export async function joinCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  let oursMs: number | undefined
  for (const start of [startHighwater, startApache]) {
    const node = await start(singleNodeSettings)
    try {
      await createTopic(node.port, TOPIC, PARTITIONS)
      const args = [`127.0.0.1:${node.port}`, TOPIC, PARTITIONS, GROUPS, MEMBERS, rounds]
      const timeoutMs = 120_000 * (1 + rounds)
      const { stdout } = await javaLoadOk(program, args.map(String), { timeoutMs })
      const timesMs = stdout.trim().split('\n').map(Number)
      oursMs ??= median(timesMs)
      table.row({
        case: `a new member of a group of ${MEMBERS} has its partitions`,
        server: node.name,
        joins: timesMs.length,
        'p50 ms': median(timesMs).toFixed(0),
        'least ms': Math.min(...timesMs).toFixed(0),
        'most ms': Math.max(...timesMs).toFixed(0),
        'ratio of p50': (oursMs / median(timesMs)).toFixed(2),
      })
    } finally {
      await node.stop()
    }
  }
}
