/**
 * Apache Kafka, Highwater and Apache Kafka serve one directory in turn. Each ends the transactions
 * that the previous one left open, and cleans the log that the previous one has cleaned.
 */
import { TestClient } from '../../harness/client.ts'
import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode } from '../../harness/apache.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { eventually } from '../../harness/eventually.ts'
import { eagerCleaning, fewCoordinators, ManualProducer } from '../../harness/transactions.ts'
import { dumpLogDir } from '../tools/dump-log.ts'
import { Tools } from '../tools/tools.ts'
import { readCommitted } from './common.ts'

const TOPIC = 'table'
const SETTINGS = {
  ...eagerCleaning,
  ...fewCoordinators,
}

export async function checkHandover(): Promise<void> {
  const apache = await ApacheNode.create(SETTINGS)
  const { configFile: file, bootstrap, logDir } = apache
  const highwater = await HighwaterNode.create({ config: { file, bootstrap, logDir } })
  const tools = new Tools(bootstrap)
  const client = new TestClient(bootstrap)
  let table: Table | undefined
  for (const broker of [apache, highwater, apache]) {
    await broker.start()
    try {
      table ??= await Table.create(client)
      await table.endTransactions()
      await table.expectCleaned(tools)
      await table.openTransactions()
    } finally {
      await broker.stop()
    }
  }
  await client.close()
  // Gaps between offsets are the purpose of compaction.
  const { complaints } = await dumpLogDir(logDir)
  expectEqual(
    'complaints of DumpLogSegments',
    complaints.filter((line) => !line.includes('is followed by')),
    [],
  )
}

/** A compacted topic, and two producers that keep their ids and sequence numbers over all turns. */
class Table {
  readonly #committer: ManualProducer
  readonly #aborter: ManualProducer
  #turn = 0

  private constructor(committer: ManualProducer, aborter: ManualProducer) {
    this.#committer = committer
    this.#aborter = aborter
  }

  static async create(client: TestClient): Promise<Table> {
    await client.createTopic(TOPIC, { configs: { 'cleanup.policy': 'compact', 'segment.ms': '1' } })
    const table = new Table(
      await ManualProducer.start(client, 'committer', TOPIC),
      await ManualProducer.start(client, 'aborter', TOPIC),
    )
    await table.openTransactions()
    return table
  }

  async openTransactions(): Promise<void> {
    const turn = ++this.#turn
    await this.#committer.send('updated:old', 'deleted:old', `kept-${turn}:kept ${turn}`)
    await this.#aborter.send('kept-1:aborted')
  }

  async endTransactions(): Promise<void> {
    await this.#committer.send('deleted', `updated:updated ${this.#turn}`)
    await this.#committer.end('commit')
    await this.#aborter.end('abort')
  }

  async expectCleaned(tools: Tools): Promise<void> {
    const kept = Array.from({ length: this.#turn }, (_, index) => `kept ${index + 1}`)
    const wanted = [...kept, 'null', `updated ${this.#turn}`]
    const seen = new Set<string>()
    await eventually(
      'the cleaned log',
      async () => {
        // The active segment is never cleaned, and only an append starts a new one.
        await this.#aborter.send('updated:aborted')
        await this.#aborter.end('abort')
        const found = await readCommitted(tools, TOPIC, wanted.length)
        for (const value of found) seen.add(value)
        expectEqual('values', found, wanted)
        return true
      },
      180_000,
    )
    expect('no aborted record was shown before the cleaning', !seen.has('aborted'))
  }
}
