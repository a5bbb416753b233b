/** Fills a log, switches its policy to `compact`, and measures the first cleaning. */
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { alterTopicConfigs, configTarget } from '#client/admin'
import { withRetries } from '../../src/client/backoff.ts'
import { TestClient } from '../../test/harness/client.ts'
import { eventually } from '../../test/harness/eventually.ts'
import { runOk } from '../../test/harness/processes.ts'
import { randomNumbers } from '../../test/harness/random.ts'
import { besideApache } from '../lib/beside-apache.ts'
import type { Figures } from '../lib/beside-apache.ts'
import { cpuSecondsOf } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { createTopic } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const RECORDS = 2_000_000
const KEYS = 200_000
const BATCH_RECORDS = 250
const VALUE = randomBytes(200)

export function cleaningCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  const settings = { 'log.cleaner.backoff.ms': '50', 'log.segment.bytes': String(64 * 2 ** 20) }
  return besideApache(table, { settings, rounds, measure })
}

async function measure({ port, folder, pids }: Node, round: number): Promise<Figures> {
  const topic = `table-${round}`
  await createTopic(port, topic, 1)
  const client = new TestClient(`127.0.0.1:${port}`)
  const writtenBytes = await fill(client, topic)
  const segments = readdirSync(join(folder, `${topic}-0`)).filter((name) => name.endsWith('.log'))
  // Cleaning ends where the active segment begins.
  const end = Math.max(...segments.map((name) => Number.parseInt(name, 10)))
  const bytes = (writtenBytes * end) / RECORDS
  await runOk('sync', [])
  const [startMs, startCpu] = [performance.now(), cpuSecondsOf(pids)]
  const changes = [{ name: 'cleanup.policy', value: 'compact' }]
  await alterTopicConfigs(client, [{ target: configTarget('topic', topic), changes }])
  const checkpoint = join(folder, 'cleaner-offset-checkpoint')
  const probe = () => readFileSync(checkpoint, 'utf8').includes(`${topic} 0 ${end}\n`) || undefined
  await eventually('the cleaning', probe, 300_000)
  await client.close()
  return {
    'cleaning, MB/s': bytes / 1e3 / (performance.now() - startMs),
    'cleaning, CPU-s/GB': (cpuSecondsOf(pids) - startCpu) / (bytes / 1e9),
  }
}

/** Returns the bytes written. Every log gets the same keys. */
async function fill(client: ClusterClient, name: string): Promise<number> {
  const random = randomNumbers(1)
  const draft = () => ({ key: Buffer.from(`key-${Math.floor(random() * KEYS)}`), value: VALUE })
  let bytes = 0
  for (let sent = 0; sent < RECORDS; sent += BATCH_RECORDS) {
    const records = buildBatch(Array.from({ length: BATCH_RECORDS }, draft), {
      timestampMs: Date.now(),
    })
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: null, acks: 1, timeoutMs: client.timeoutMs, topicData }
    await withRetries(client, async () => {
      const answer = await client.send(ProduceRequest, ProduceResponse, request, { versionMax: 11 })
      checkError(answer.responses[0]?.partitionResponses[0]?.errorCode ?? -1, `fill ${name}`)
    })
    bytes += records.length
  }
  return bytes
}
