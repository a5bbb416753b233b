/** The records a second of a share group (KIP-932) of Java consumers (../lib/ShareReaders.java). */
import { randomBytes, randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import { alterConfigs } from '#client/admin'
import { startJavaLoad } from '../../test/harness/apache.ts'
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { TestClient } from '../../test/harness/client.ts'
import type { Child } from '../../test/harness/processes.ts'
import type { BenchOptions } from '../lib/options.ts'
import { compare } from '../lib/rounds.ts'
import type { Run } from '../lib/rounds.ts'
import { connectTo, createTopic, startApache, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { whenServed } from '../lib/verify.ts'

const program = join(import.meta.dirname, '..', 'lib', 'ShareReaders.java')
const TOPIC = 'queue'
const PARTITIONS = 4
const MEMBERS = 4
const RECORD_BYTES = 1024
/** As many as fit into Java's default `batch.size`. */
const BATCH_RECORDS = 15
/** The topic has this many records for each of `--seconds`. Every run reads all, in a new group. */
const RECORDS_PER_SECOND = 250_000
/** These do not count, so that the JVMs have compiled their code. */
const WARM_UP_RUNS = 2
const IN_FLIGHT = 32

export async function shareCase(table: Table, options: BenchOptions): Promise<void> {
  const { brief, rounds, durationMs } = options
  const batches = Math.ceil((RECORDS_PER_SECOND * durationMs) / 1000 / BATCH_RECORDS / PARTITIONS)
  const records = batches * BATCH_RECORDS * PARTITIONS
  const servers = [
    await startHighwater({ ...singleNodeSettings, 'log.flush.before.ack': 'false' }),
    await startApache(),
    ...(brief ? [] : [await startHighwater(singleNodeSettings, 'Highwater, flush before ack')]),
  ]
  const readers = startJavaLoad(program, [])
  try {
    for (const server of servers) await fill(server, batches)
    const run = (server: Node): Promise<Run> => readAll(readers, server, records)
    for (let count = 0; count < WARM_UP_RUNS; count++) {
      for (const server of servers) await run(server)
    }
    await compare(table, { name: `share group of ${MEMBERS} Java consumers`, servers, rounds, run })
  } finally {
    await readers.stop()
    for (const server of servers) await server.stop()
  }
}

/** Writes so many batches to each partition. */
async function fill({ port }: Node, batches: number): Promise<void> {
  await createTopic(port, TOPIC, PARTITIONS)
  await whenServed(port, TOPIC, PARTITIONS)
  const record = { key: null, value: randomBytes(RECORD_BYTES), timestampMs: Date.now() }
  const records = buildBatch(Array.from({ length: BATCH_RECORDS }, () => record))
  const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({ index, records }))
  const request = { acks: 1, timeoutMs: 60_000, topicData: [{ name: TOPIC, partitionData }] }
  const node = await connectTo(port)
  for (let sent = 0; sent < batches; sent += IN_FLIGHT) {
    const answers = Array.from({ length: Math.min(IN_FLIGHT, batches - sent) }, () =>
      node.send(ProduceRequest, ProduceResponse, request, { versionMax: 12 }),
    )
    for (const { responses } of await Promise.all(answers)) {
      for (const it of responses[0]?.partitionResponses ?? []) checkError(it.errorCode, 'produce')
    }
  }
  node.close()
}

async function readAll(readers: Child, { port }: Node, records: number): Promise<Run> {
  const [bootstrap, group] = [`127.0.0.1:${port}`, randomUUID()]
  const client = new TestClient(bootstrap)
  const change = { name: 'share.auto.offset.reset', value: 'earliest' }
  await alterConfigs(client, { kind: 'group', name: group }, [change], false)
  await client.close()
  const answer = new RegExp(`^${group} (\\d+) (\\S+)\n`, 'm')
  readers.write(`${bootstrap} ${group} ${TOPIC} ${records} ${MEMBERS}\n`)
  await readers.waitForOutput(answer, 300_000)
  const [, counted, seconds] = answer.exec(readers.stdout) ?? []
  // The server's CPU time is that of all records, so the time is scaled to them.
  const allSeconds = (Number(seconds) * records) / Number(counted)
  return { records, bytes: records * RECORD_BYTES, seconds: allSeconds }
}
