import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { compile } from '../../client/decoding/codecs/index.ts'
import type { Codec, Schema } from '../../client/decoding/index.ts'
import { CsvReader } from './csv-reader.ts'

interface Reading {
  readonly keyField?: string
  readonly codec?: Codec
  readonly chunkBytes?: number
}

/** The rows, and then the refusal if there is one. */
function read(
  text: string | Buffer,
  { keyField, codec, chunkBytes = 65_536 }: Reading = {},
): string[] {
  const [bytes, place, results] = [Buffer.from(text), { number: 0 }, [] as string[]]
  const reader = new CsvReader(place, {
    keyField: keyField ?? null,
    typeOfField: codec?.typeOfField,
  })
  try {
    for (let at = 0; at < bytes.length + chunkBytes; at += chunkBytes) {
      for (const { key, json } of reader.read(
        at < bytes.length ? bytes.subarray(at, at + chunkBytes) : null,
      ))
        results.push(key === null ? json : `${key} ${json}`)
    }
  } catch (error) {
    results.push(`line ${place.number}: ${(error as Error).message}`)
  }
  return results
}

const ROWS = [
  '{"id":"007","name":"Grüner Tee","price":"3,50"}',
  '{"id":"8","name":"a \\"b\\"\\nc; d","price":""}',
]

test.for([
  'id,name,price\n007,Grüner Tee,"3,50"\n8,"a ""b""\nc; d",\n',
  'id;name;price\r\n007;Grüner Tee;3,50\r\n\r\n;;\r\n8;"a ""b""\nc; d";',
  'id, name, price\n007, Grüner Tee, "3,50"\n8, "a ""b""\nc; d", \n',
  'id\tname\tprice\r007\tGrüner Tee\t3,50\r8\t"a ""b""\nc; d"\t\r',
  'sep=;\r\n\r\n;id; name ;"price";;\r\n;007;Grüner Tee;3,50;;\r\n;8;"a ""b""\nc; d";\r\n',
  '\n,,\nid,name,price\n\n"007","Grüner Tee","3,50"\n\n"8","a ""b""\nc; d",""\n\n',
])('reads what a spreadsheet has saved: %j', (text) => {
  expect(read(text)).toEqual(ROWS)
  expect(read(text, { chunkBytes: 1 })).toEqual(ROWS)
})

test('reads any cells, however the bytes arrive', async () => {
  const cell = fc.string({
    unit: fc.constantFrom('ü', ',', ';', '"', '\n', '\r', ' '),
    maxLength: 5,
  })
  const rows = fc.array(cell, { minLength: 20, maxLength: 50 })
  const ends = fc.constantFrom('\n', '\r\n', '\r')
  const property = fc.property(
    rows,
    ends,
    fc.integer({ min: 1, max: 40 }),
    (cells, end, chunkBytes) => {
      const lines = ['id,text', ...cells.map((it, at) => `${at},"${it.replaceAll('"', '""')}"`)]
      const wanted = cells.map((text, at) => JSON.stringify({ id: String(at), text }))
      expect(read(lines.join(end), { chunkBytes })).toEqual(wanted)
    },
  )
  await fc.assert(property, { numRuns: 30 })
})

test('reads a table of one column, and one with years as names', () => {
  expect(read('name\ntea\n"a, b"\n')).toEqual(['{"name":"tea"}', '{"name":"a, b"}'])
  expect(read('name,2026\ntea,1\n')).toEqual(['{"name":"tea","2026":"1"}'])
  expect([read(''), read('id,name\n')]).toEqual([[], []])
})

test('takes the key from its column, and that row as the header', () => {
  expect(read('id,5\n7,a\n', { keyField: 'id' })).toEqual(['7 {"id":"7","5":"a"}'])
  expect(read('id,name\n7,a\n', { keyField: 'Id' })[0]).toMatch(/no column 'Id'.*: id, name$/)
})

test.for([
  ['Products\nid,name\n1,tea\n', /^line 1: "Products" seems to be a title/],
  ['Products;;\n;;\nid;name;price\n1;tea;3\n', /^line 1: "Products" seems to be a title/],
  [
    'Products, January\n\nid,name\n1001,Green tea\n',
    /^line 1: "Products, January" seems to be a title/,
  ],
  ['Products, January\nid,name\n1001,Green tea\n', /seems to be a title/],
  ['Products, January\n\nid,name\nt,tea\n', /seems to be a title/],
  ['Products, January\nid;name\n1;tea\n2;cake\n', /seems to be a title/],
  ['# From: the shop\n# On: Monday\nid,name\n1,tea\n', /^line 1: .* seems to be a title/],
  ['id,price\n1,2\nTotal,2\n', /^line 3: it seems to be a sum/],
  ['1001,tea\n1002,cake\n', /seems to be data/],
  ['a,b;c\n1,2;3\n', /both "," and ";"/],
  ['id,id\n1,2\n', /two columns have the name 'id'/],
  [Buffer.from('id,name\n1,Grüner\n', 'latin1'), /^line 2: .*0xfc after "Gr".*WINDOWS-1252/],
  ['id,name\r\n1,"a\r\nb"\r\n2\r\n', /^line 4: it ends before the column 'name'/],
  ['id,name\n1,a\n2,b,c\n', /^line 3: it has a cell in column 3/],
  ['id,name\n1,a\n2,"b\n3,c\n', /^line 3: a quote is not closed/],
  ['id,name\n1,a\n2,5" nail\n', /^line 3: a quote stands within a cell/],
  ['id,name\n1,a\nid,name\n2,b\n', /^line 3: it repeats the header/],
] as const)('refuses %j', ([text, refusal]) => {
  expect(read(text).at(-1)).toMatch(refusal)
})

test('gives up on a quote that stays open', () => {
  expect(read(`id,name\n1,"${'a\n'.repeat(2_200_000)}`)).toEqual([
    expect.stringMatching(/^line 2: .*closing quote/),
  ])
})

const SCHEMAS: Record<Schema['type'], string> = {
  AVRO: JSON.stringify({
    type: 'record',
    name: 'Row',
    fields: [
      { name: 'id', type: 'long' },
      { name: 'code', type: 'string' },
      { name: 'price', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } },
      { name: 'sold', type: 'boolean' },
      { name: 'left', type: ['null', 'int'] },
    ],
  }),
  PROTOBUF:
    'syntax = "proto3"; message Row { int64 id = 1; string code = 2; double price = 3; bool sold = 4; optional int32 left = 5; }',
  JSON: JSON.stringify({
    properties: {
      id: { type: 'integer' },
      code: { type: 'string' },
      price: { $ref: '#/$defs/money' },
      sold: { type: 'boolean' },
      left: { oneOf: [{ type: 'null' }, { type: 'integer' }] },
    },
    $defs: { money: { type: 'number' } },
  }),
}

test.for(['AVRO', 'PROTOBUF', 'JSON'] as const)(
  'a schema of %s gives the cells their types',
  async (type) => {
    const codec = await compile({ type, text: SCHEMAS[type], references: [] })
    const rowOf = (cells: string) => read(`id;code;price;sold;left\n${cells}`, { codec })[0] ?? ''
    const json = rowOf('9007199254740993;007;3,50;TRUE;')
    expect(json).toBe('{"id":9007199254740993,"code":"007","price":3.50,"sold":true,"left":null}')
    expect(codec.decode(codec.encode(json, false), false)).toContain('9007199254740993')
    expect(rowOf('1,23457E+11;a;1;0;')).toContain("in column 'id', wanted a whole number")
    expect(rowOf('1;a;1.234;0;')).toContain('may have decimals or thousands')
    expect(rowOf('1;a;1.234,50;0;')).toContain("in column 'price', wanted a number")
    expect(rowOf('1;a;1;yes;')).toContain('wanted true or false')
  },
)
