/** Hostile and binary content. The Avro and Protobuf bytes are written out from the formats' specifications. */
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import type { Transaction } from 'kafkajs'
import { startRegistry as startStandIn } from '../harness/registry.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import { SHOP_ROUTES } from './shop.ts'

const MARKUP = '<img src=x onerror=alert(1)><script>alert(2)</script>'
const AVRO =
  '{"type":"record","name":"A","fields":[{"name":"id","type":"long"},{"name":"item","type":["null","string"]}]}'
const PROTO =
  'syntax = "proto3"; package p; import "b.proto"; message A { int64 id = 1; } message Second { B b = 1; }'
const BILL = JSON.stringify({
  type: 'record',
  name: 'Bill',
  fields: [
    { name: 'sum', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } },
    { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] } },
  ],
})
const SCHEMAS: Readonly<Record<string, object>> = {
  '/schemas/ids/1': { schema: AVRO },
  '/schemas/guids/11111111-1111-1111-1111-111111111111': { schema: AVRO },
  '/schemas/ids/2': {
    schemaType: 'PROTOBUF',
    schema: PROTO,
    references: [{ subject: 'b', version: 1 }],
  },
  '/schemas/ids/3': { schema: BILL },
  ...SHOP_ROUTES,
  '/subjects/b/versions/1': {
    schema: 'syntax = "proto3"; package p; message B { string item = 1; }',
  },
}
/** Both hold the id 2^53 + 1. */
const AVRO_HEX = '828080808080802002046869'
const PROTO_HEX = '088180808080808010'
const AVRO_JSON = '{"id":9007199254740993,"item":{"string":"hi"}}'

const hex = (digits: string): Buffer => Buffer.from(digits, 'hex')

export const REGISTRY_LOGIN = 'console:canary'

/** Returns the URL of a registry with the schemas above. */
export async function startRegistry(port = 0, login?: string): Promise<string> {
  return (await startStandIn(SCHEMAS, login && `Basic ${btoa(login)}`, port)).url
}

export const contentChecks: Checks = {
  async 'markup and control characters stay text, and 10 MB can be downloaded'({ site, tab }) {
    await site.create('hostile', 1, { 'max.message.bytes': '20000000' })
    await site.send('hostile', [
      { key: 'a\u202eb\u001b', value: MARKUP, headers: { [MARKUP]: MARKUP } },
    ])
    await site.send('hostile', [{ value: 'word '.repeat(2_000_000) }])
    await site.commit(MARKUP, 'hostile', 0)
    const encoded = encodeURIComponent(MARKUP)
    for (const view of [
      'groups',
      `group?group=${encoded}`,
      `replicas?topic=${encoded}`,
      'messages?topic=hostile&open=0-0&q=img',
    ]) {
      await tab.go(view)
      await tab.sees(MARKUP)
      assert.equal(await tab.page.locator('body img, body script').count(), 0)
    }
    await tab.sees('a\\u202eb\\u001b')
    await soon(async () => assert.deepEqual(await tab.cells('Headers'), [[MARKUP, MARKUP]]))
    await tab.go('messages?topic=hostile&open=0-1')
    await tab.sees('10 MB, the first 300 KB shown')
    const [download] = await Promise.all([
      tab.page.waitForEvent('download'),
      tab.use('Download value'),
    ])
    assert.equal(statSync(await download.path()).size, 10_000_000)
  },

  async 'transactions are labelled, and following passes their markers'({ site, tab }) {
    await site.create('paid')
    const producer = site.kafka.producer({
      transactionalId: 'till',
      transactionTimeout: 600_000,
      createPartitioner: () => () => 0,
    })
    await producer.connect()
    const begin = async (value: string): Promise<Transaction> => {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'paid', messages: [{ value }] })
      return transaction
    }
    const shows = (...wanted: string[]): Promise<void> =>
      soon(async () => {
        const rows = await tab.cells('Messages')
        assert.deepEqual(
          rows.map((row) => `${row[4]} ${row[5]}`),
          wanted,
        )
      })
    // A transaction can begin only when the marker of the one before it is committed.
    await (await begin('a')).commit()
    await (await begin('b')).abort()
    const open = await begin('c')
    await tab.go('messages?topic=paid&follow=1&open=0-1')
    await shows('c pending when read', 'b aborted', 'a committed')
    await tab.sees('a transaction marker has that offset')
    await open.commit()
    const last = await begin('d')
    await shows('d pending when read', 'c pending when read', 'b aborted', 'a committed')
    await tab.sees('4 records read')
    await last.abort()
    await producer.disconnect()
  },

  async 'Avro and Protobuf are decoded with exact 64-bit numbers'({ site, tab }) {
    await site.create('typed')
    await site.send('typed', [
      { value: hex(`0000000001${AVRO_HEX}`) },
      { value: hex(AVRO_HEX), headers: { __value_schema_id: hex(`01${'11'.repeat(16)}`) } },
      { value: hex(`000000000200${PROTO_HEX}`) },
      { value: hex('000000000202020a040a026869') },
      { value: hex('0000000009ff') },
      { value: hex(PROTO_HEX) },
    ])
    const values = async (): Promise<unknown[]> =>
      (await tab.cells('Messages')).map((row) => row[4])
    await tab.go('messages?topic=typed&from=start&open=0-4')
    const wanted = [
      AVRO_JSON,
      AVRO_JSON,
      '{"id":"9007199254740993"}',
      '{"b":{"item":"hi"}}',
      '00 00 00 00 09 ff',
      '08 81 80 80 80 80 80 80 10',
    ]
    await soon(async () => assert.deepEqual(await values(), wanted))
    await tab.sees('Not decoded: Cannot fetch schemas/ids/9')
    await tab.go('messages?topic=typed&from=offset&at=5&format=PROTOBUF')
    await tab.page.fill('textarea', 'syntax = "proto3"; message Own { int64 own = 1; }')
    await tab.press('Tab')
    await soon(async () => assert.deepEqual(await values(), ['{"own":"9007199254740993"}']))
  },

  async 'search finds a decimal, an enum and escaped text as the page shows them'({ site, tab }) {
    await site.create('bills')
    await site.send('bills', [
      { value: hex('000000000304303902') },
      { value: String.raw`{"name":"M\u00fcller"}` },
      { value: hex('0000000009ff') },
      ...Array.from({ length: 2_000 }, () => ({ value: hex('0000000003020100') })),
    ])
    for (const [search, wanted] of [
      ['123.45', '{"sum":123.45,"state":"PAID"}'],
      ['Müller', '{"name":"Müller"}'],
      // The list shows a value from shortly before its match.
      ['PAID', '…um":123.45,"state":"PAID"}'],
    ] as const) {
      await tab.go(`messages?topic=bills&q=${encodeURIComponent(search)}`)
      await tab.sees(`1 found with "${search}" in 2,003 records. 1 record could not be decoded`)
      await soon(async () => assert.equal((await tab.cells('Messages'))[0]?.[4], wanted))
    }
  },

  async 'the newest messages are the newest of all twelve partitions'({ site, tab }) {
    await site.create('wide', 12)
    const nowMs = Date.now()
    const records = Array.from({ length: 240 }, (_, index) => ({
      partition: Math.floor(index / 20),
      timestamp: String(nowMs + index),
      value: String(index),
    }))
    await site.send('wide', records)
    await tab.go('messages?topic=wide')
    await tab.sees('Show older ones')
    const wanted = records.slice(-50).map(({ value }) => value)
    const shown = (await tab.cells('Messages')).map((row) => row[4])
    assert.deepEqual(shown, wanted.toReversed())
  },

  async 'Avro and Protobuf are produced with exact 64-bit numbers, or refused'({ site, tab }) {
    await site.create('encoded')
    await tab.go('produce?topic=encoded')
    await tab.choose('Value is', 'JSON')
    for (const [id, json, answer] of [
      ['1', AVRO_JSON, 'at offset 0'],
      ['1', '{"id":9223372036854775808,"item":null}', 'Cannot encode with schema 1'],
      ['2', '{"id":9007199254740993}', 'at offset 1'],
      ['2', '{"di":1}', 'A.di cannot hold 1'],
    ] as const) {
      await tab.page.getByLabel('Value', { exact: true }).fill(json)
      await tab.page.getByLabel('Schema id').fill(id)
      await tab.press('Enter')
      await tab.sees(answer)
    }
    await tab.go('messages?topic=encoded&from=start&format=hex')
    await soon(async () => {
      const stored = (await tab.cells('Messages')).map((row) => row[4]?.replaceAll(' ', ''))
      assert.deepEqual(stored, [`0000000001${AVRO_HEX}`, `000000000200${PROTO_HEX}`])
    })
  },
}
