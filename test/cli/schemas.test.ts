/**
 * `produce` and `consume` with schemas, numbers and internal topics. The bytes are written out from the formats' specifications.
 *
 * @module-tag ci
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { ConsumedRecord } from '#client'
import { FetchLoop, planPartitions } from '#client/consumer'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'
import { startRegistry } from '../harness/registry.ts'
import type { Registry } from '../harness/registry.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'
import { fewCoordinators, ManualProducer } from '../harness/transactions.ts'

const AVRO =
  '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"item","type":["null","string"]}]}'
const PROTO =
  'syntax = "proto3"; message A { int32 line_count = 1; int32 b = 2; } message B { int64 id = 1; }'
const ORDER = '{"id":9007199254740993,"item":{"string":"hi"}}'
const ORDER_HEX = '828080808080802002046869'

const folder = temporaryFolder('schemas')
const [login, proto] = [join(folder, 'login'), join(folder, 'b.proto')]
let kafka: TestCluster
let client: TestClient
let registry: Registry

beforeAll(async () => {
  const config = { ...fewCoordinators, 'auto.create.topics.enable': 'true', 'num.partitions': '1' }
  kafka = await startTestCluster({ brokers: 1, config })
  client = new TestClient(kafka.bootstrap)
  const answers = {
    '/schemas/ids/1': { schema: AVRO },
    '/subjects/orders-value/versions/latest': { id: 1, schema: AVRO },
    '/schemas/ids/2': { schema: '"string"' },
    '/schemas/ids/3': { schemaType: 'JSON', schema: '{}' },
  }
  registry = await startRegistry(answers, `Basic ${btoa('ann:canary')}`)
  const properties = `schema.registry.url=${registry.url}\nbasic.auth.user.info=ann:canary\n`
  writeFileSync(login, properties)
  writeFileSync(proto, PROTO)
})

afterAll(async () => {
  await client.close()
  await kafka.close()
})

function hw(command: string, stdin = ''): Promise<Finished> {
  const env = { XDG_CONFIG_HOME: folder }
  const cluster = /^context|--context|--bootstrap/.test(command) ? [] : ['-b', kafka.bootstrap]
  return highwater([...command.split(' '), ...cluster], { env, stdin })
}

async function ok(command: string, stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await hw(command, stdin)
  expect(code, stderr).toBe(0)
  return stdout
}

async function stored(topic: string): Promise<ConsumedRecord[]> {
  const options = { isolation: 'read_committed', warn: () => {} } as const
  const range = { from: { kind: 'start' }, to: null } as const
  const partitions = [{ topic, partition: 0 }]
  const plans = await planPartitions(client, partitions, { ...options, range, stopsAtEnd: true })
  const records: ConsumedRecord[] = []
  await new FetchLoop(client, plans, {
    ...options,
    signal: new AbortController().signal,
    take: async (batch) => (records.push(...batch.records), null),
  }).run()
  return records
}

async function storedHex(topic: string): Promise<string[]> {
  const records = await stored(topic)
  return records.map(({ key, value }) => `${key?.toString('hex')} ${value?.toString('hex')}`)
}

it('encodes and decodes Avro with a login, and stops at a line that does not fit', async () => {
  const flags = `--command-config ${login} -K = --key-schema-id 2 --value-subject orders-value`
  const { code, stderr } = await hw(`produce orders ${flags}`, `7=${ORDER}\nb={"id":1.5}\n`)
  expect(stderr).toContain('line 2 of stdin: the value does not fit: Order.id cannot hold 1.5')
  expect(code).toBe(1)
  expect(await storedHex('orders')).toEqual([`00000000020237 0000000001${ORDER_HEX}`])
  await ok(`context set c ${kafka.bootstrap} --schema-registry ${registry.url}`)
  const refused = await hw('consume orders -e --context c --decode -f %S')
  expect(refused).toMatchObject({ code: 1, stdout: '17' })
  expect(refused.stderr).toMatch(/key at offset 0 of orders-0 is not decoded.*wants a login/)
  expect(await ok(`consume orders -e --decode --command-config ${login} -f %k=%s`)).toBe(
    `"7"=${ORDER}`,
  )
})

it('takes a Protobuf file without a registry, and numbers as Kafka writes them', async () => {
  const flags = `--key-format double --value-schema ${proto} --value-message B`
  await ok(`produce plain -f json ${flags}`, '{"key":-1.5,"value":{"id":9007199254740993}}')
  expect(await storedHex('plain')).toEqual(['bff8000000000000 088180808080808010'])
  expect(await ok(`consume plain -e -f %k=%s ${flags}`)).toBe('-1.5={"id":"9007199254740993"}')
})

it("takes Protobuf's own JSON mapping, and shows it with --proto-json", async () => {
  await ok(`produce mapped --value-schema ${proto}`, '{"lineCount":1}')
  const consume = `consume mapped -e --value-schema ${proto}`
  expect(await ok(consume)).toBe('{"line_count":1,"b":0}\n')
  expect(await ok(`${consume} --proto-json`)).toBe('{"lineCount":1}\n')
})

it('takes back an export to the byte, also a decoded one', async () => {
  const hex = (digits: string): Buffer => Buffer.from(digits, 'hex')
  const other = new Kafka({
    brokers: [kafka.bootstrap],
    logLevel: logLevel.NOTHING,
    connectionTimeout: WAIT_MS,
  })
  const producer = other.producer({ createPartitioner: () => () => 0 })
  await client.createTopic('mixed')
  await producer.connect()
  const headers = { twice: [hex('ff00'), ''], 'ü\n': '"' }
  const messages = [
    { key: hex('0000002a'), value: hex(`0000000001${ORDER_HEX}`), timestamp: '1', headers },
    { key: '', value: Buffer.concat([hex('0000000003'), Buffer.from('{\n"a": 1.10}')]) },
    { key: '\ufeff\u2028\ufffd\r\n', value: null, timestamp: '1700000000' },
    { key: null, value: Buffer.from(Array.from({ length: 256 }, (_, byte) => 255 - byte)) },
    { key: '{"base64":"YQ=="}', value: hex('000000000900') },
  ]
  await producer.send({ topic: 'mixed', messages })
  await producer.disconnect()
  const { stdout: lines, code } = await hw(
    `consume mixed -e -f json --decode --command-config ${login}`,
  )
  expect(code, 'one record names a schema that does not exist').toBe(1)
  expect(lines).toContain(`"decoded":{"key":42,"value":${ORDER}}}\n`)
  expect(lines).toContain('"decoded":{"value":{"a":1.10}}}\n')
  expect(await ok(`consume mixed -e -f json --command-config ${login}`)).toBe(
    lines.replaceAll(/,"decoded":.*/g, '}'),
  )

  const { stderr } = await hw('produce mixxed -f json', lines)
  expect(stderr).toContain("created the topic 'mixxed', which did not exist. Did you mean 'mixed'?")
  expect(await stored('mixxed')).toEqual(await stored('mixed'))
  expect(await stored('mixxed')).toHaveLength(messages.length)
})

it("says nothing of a topic that exists, or in the form of Kafka's script", async () => {
  const script = `kafka-script kafka-console-producer --bootstrap-server ${kafka.bootstrap}`
  expect(await hw(`${script} --topic quiet`, 'a')).toMatchObject({ code: 0, stderr: '' })
  expect(await hw('produce quiet', 'b')).toMatchObject({ code: 0, stderr: '' })
})

it('decodes internal topics', async () => {
  await client.createTopic('paid')
  const producer = await ManualProducer.start(client, 'till', 'paid')
  await producer.send('k:v')
  await producer.end('commit')
  await ok('consume paid -G billing -c 1')
  const shown = await ok('consume __consumer_offsets __transaction_state -e --decode -f %k%s\\n')
  expect(shown).toMatch(/\{"type":"offset",.*"billing".*"paid".*\}\{"offset":1,/)
  expect(shown).toMatch(/\{"type":"transaction","transactionalId":"till"\}.*"state":"Ongoing"/)
})
