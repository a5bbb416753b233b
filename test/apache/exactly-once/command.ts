/** kafka-transactions on a running and a hanging transaction. */
import { findHanging } from '#client/transactions'
import { expect, expectEqual, expectRefusal } from '../../clients/records.ts'
import { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import { ManualProducer } from '../../harness/transactions.ts'
import { columns, lines, type Tools } from '../tools/tools.ts'
import { expectExactly } from './common.ts'

const TOPIC = 'orders'
const PARTITION = `--topic ${TOPIC} --partition 0`

/** The broker must not verify partitions, or no transaction could hang. */
export async function checkTransactionsCommand(tools: Tools): Promise<void> {
  const run = (command: string): Promise<string> => tools.run('transactions', command.split(' '))
  const column = async (command: string, index: number): Promise<string[]> =>
    lines(await run(command))
      .slice(1)
      .map((row) => row.split(/\s+/)[index] ?? '')
      .toSorted()
  const client = new TestClient(tools.bootstrap)
  await client.createTopic(TOPIC)
  const running = await ManualProducer.start(client, 'running', TOPIC)
  const hanging = await ManualProducer.start(client, 'hanging', TOPIC)
  await running.send('k:committed')
  await running.end('commit')
  await running.send('k:terminated')
  await hanging.sendUnannounced('k:aborted')

  // The list is refused until all partitions of the new state topic are loaded.
  expectEqual('states', await eventually('the list', () => column('list', 3)), ['Empty', 'Ongoing'])
  expectEqual('by pattern', await column('list --transactional-id-pattern run.*', 0), ['running'])
  const old = await column('list --duration-filter 3600000', 0)
  expect('by duration', !old.includes('running'), old)
  const row = columns(await run('describe --transactional-id running'), /running/)
  expectEqual('described', [row[4], row[5], row[8]], ['Ongoing', '900000', `${TOPIC}-0`])
  expectEqual('start offsets', await column(`describe-producers ${PARTITION}`, 5), ['2', '3'])

  const search = `find-hanging ${PARTITION} --max-transaction-timeout 0`
  expectEqual('hanging', await column(search, 5), ['3'])
  const ours = await findHanging(client, [{ topic: TOPIC, partition: 0 }])
  expectEqual(
    "Highwater's client agrees",
    ours.map((it) => it.startOffset),
    [3],
  )
  await run(`abort ${PARTITION} --start-offset 3`)
  expectEqual('hanging after the abort', await column(search, 5), [])

  await run('forceTerminateTransaction --transactionalId running')
  await expectRefusal('a commit after that', () => running.end('commit'), /PRODUCER_FENCED/)
  await expectExactly(tools, TOPIC, ['committed'])
  await client.close()
}
