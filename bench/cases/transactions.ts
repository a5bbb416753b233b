/** One Java producer commits transactions one after another (../lib/Transactions.java). */
import { join } from 'node:path'
import { javaLoadOk } from '../../test/harness/apache.ts'
import { besideApache } from '../lib/beside-apache.ts'
import type { BenchOptions } from '../lib/options.ts'
import { createTopic } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const program = join(import.meta.dirname, '..', 'lib', 'Transactions.java')
/** In the order in which the program prints them. */
const FIGURES = [
  'transactions/s, 1 record each',
  'transactions/s, 100 records each',
  'read-process-write, p50 ms',
  'read-process-write, p99 ms',
]

export function transactionsCase(
  table: Table,
  { rounds, durationMs }: BenchOptions,
): Promise<void> {
  return besideApache(table, {
    rounds,
    async measure({ port }, round) {
      const prefix = `round-${round}`
      for (const name of ['sink', 'in', 'out']) await createTopic(port, `${prefix}-${name}`, 1)
      const args = [`127.0.0.1:${port}`, String(durationMs), prefix]
      const { stdout } = await javaLoadOk(program, args, { timeoutMs: 120_000 + 5 * durationMs })
      const values = stdout.split('\n')
      return Object.fromEntries(FIGURES.map((name, index) => [name, Number(values[index])]))
    },
  })
}
