/** Files that people have edited, or saved on Windows, through each of their readers. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { resolveProviders } from '#kafka/security'
import { JAAS_FILE_PROPERTY, JaasFile } from '#kafka/security/sasl'
import { temporaryFolder } from '../../../../test/harness/processes.ts'
import { JsonReader } from '../input/json-reader.ts'
import { parseContexts } from '../profile.ts'
import { parsePlan } from '../reassign/plan-file.ts'
import { compileFile } from '../schemas/sources.ts'

function saved(content: string | Buffer): string {
  const path = join(temporaryFolder('saved'), 'file')
  writeFileSync(path, content)
  return path
}

const FIELD = String.raw`{"name":"url","type":"string","default":"a://\"/*,]*/"}`
const AVRO = `{"type":"record","name":"Link","fields":[${FIELD}]}`

test.for([
  `/* A "licence.\n */\n${AVRO} // end`,
  AVRO.replace(FIELD, `${FIELD},\r\n// {"name":"old","type":"int"}\r\n`),
  JSON.stringify({ subject: 'links-value', id: 1, schema: AVRO }),
])('reads the Avro schema %j', async (text) => {
  const { codec } = await compileFile(saved(text), undefined, {})
  expect(JSON.parse(codec.decode(codec.encode('{}', false), false))).toEqual({ url: 'a://"/*,]*/' })
})

test('takes a schema for Protobuf if no JSON follows its comments', async () => {
  const text = '// {"a"}\nsyntax = "proto3"; message A { int32 a = 1; }'
  expect((await compileFile(saved(text), undefined, {})).type).toBe('PROTOBUF')
})

test('plans and contexts may have comments', () => {
  const plan = '{"partitions":[{"topic":"t","partition":0,"replicas":[1, /* 2 */]}]}'
  expect(parsePlan(plan)).toEqual([{ topic: 't', partition: 0, replicas: [1] }])
  expect(parseContexts('{"current":"a" // for today\n}').current).toBe('a')
})

test('records may have comments between them, and Ctrl-Z after the last', () => {
  const reader = new JsonReader({ number: 0 })
  const bytes = Buffer.from('# {"a":0}\r{"a":1} // {"a":0}\n{"a":"#2"}\n// end\n\x1a')
  const items = [...bytes].flatMap((byte) => [...reader.read(Buffer.of(byte))])
  reader.end()
  expect(items.map(({ value }) => value)).toEqual([{ a: 1 }, { a: '#2' }])
})

test.for([
  ['UTF-8 with a mark', (text: string) => Buffer.from(`\uFEFF${text}`)],
  ['UTF-16', (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['UTF-16BE', (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
] as const)('a node reads its JAAS file and its secrets in %s', ([, encode]) => {
  const io = nodeIo()
  const jaas = saved(encode('KafkaServer {\r\n PlainLoginModule required user_a="ü";\r\n};'))
  const file = new JaasFile(io.disk, new Map([[JAAS_FILE_PROPERTY, jaas]]))
  expect(file.entryOf('CLIENT')?.text).toContain('"user_a"="ü"')
  const given = {
    'config.providers': 'f',
    'config.providers.f.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    word: `\${f:${saved(encode('word=ü\r\n'))}:word}`,
  }
  expect(resolveProviders(new Map(Object.entries(given)), io).properties.get('word')).toBe('ü')
})
