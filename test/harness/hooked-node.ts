/** A node as a process of any runtime, and traffic that reaches every private hook. */
import { expect, onTestFinished } from 'vitest'
import { Prng } from '#foundation/base'
import { errorCodes, ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { Codec } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import { app, ca, connectWith, server, stranger } from '../security/tls/nodes.fixture.ts'
import { connectTo, consume } from './client.ts'
import type { Topic } from './client.ts'
import { MAIN } from './command.ts'
import { Child, freePorts, temporaryFolder } from './processes.ts'
import { alertOn, dial } from './tls/ping.ts'
import { storeFiles } from './tls/pki.ts'

export const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export interface HookedNode {
  readonly process: Child
  readonly dataDir: string
  readonly plainPort: number
  /** It requires a client certificate. */
  readonly tlsPort: number
}

/** The node ends with the test. */
export async function startOn(program: string, ...flags: string[]): Promise<HookedNode> {
  const [plainPort = 0, tlsPort = 0] = await freePorts(2)
  const dataDir = temporaryFolder('node')
  const settings = Object.entries({
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SSL://127.0.0.1:${tlsPort}`,
    'log.dirs': dataDir,
    'http.listener': '',
    'ssl.client.auth': 'required',
    ...storeFiles(server, ca),
  }).flatMap(([key, value]) => ['--set', `${key}=${value}`])
  const process = new Child(program, [...flags, MAIN, 'start', ...settings])
  onTestFinished(() => process.kill('SIGKILL'))
  await process.waitForOutput(/^Highwater is ready/m, 120_000)
  return { process, dataDir, plainPort, tlsPort }
}

/** Writes long batches with each codec and reads them back, with and without TLS. */
export async function checkLongBatches(
  { plainPort, tlsPort }: HookedNode,
  name: string,
  codecs: readonly Codec[] = CODECS,
): Promise<void> {
  const plain = await connectTo(plainPort)
  onTestFinished(() => plain.close())
  const clients = [plain, await connectWith(tlsPort, storeFiles(app, ca))]
  const topic = await createTopic(plain, { name })
  const prng = new Prng(1)
  const values: string[] = []
  for (const client of clients) {
    for (const codec of codecs) {
      const value = prng.bytes(200_000).toString('hex')
      expect(await produce(client, topic, value, codec), codec).toBe(errorCodes.NONE)
      values.push(value)
    }
  }
  for (const client of clients) {
    const found = await consume(client, topic)
    expect(found.map((value) => values.indexOf(value))).toEqual([...values.keys()])
  }
}

/** Resolves when the node has refused a certificate of another CA: with its alert, or with null. */
export function alertForStranger(
  { tlsPort }: HookedNode,
  maxVersion: 'TLSv1.2' | 'TLSv1.3' = 'TLSv1.3',
): Promise<string | null> {
  const { key, certificate: cert } = stranger
  return alertOn(dial(tlsPort, { ca: ca.certificate, key, cert, maxVersion }))
}

async function produce(client: NodeConnection, topic: Topic, value: string, codec: Codec) {
  const record = { key: null, value: Buffer.from(value), timestampMs: Date.now() }
  const partitionData = [{ index: 0, records: buildBatch([record], { codec }) }]
  const topicData = [{ name: topic.name, topicId: topic.topicId, partitionData }]
  const request = { acks: -1, timeoutMs: 60_000, topicData }
  const { responses } = await client.send(ProduceRequest, ProduceResponse, request)
  return responses[0]?.partitionResponses[0]?.errorCode
}
