import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Codec, Schema } from '#client/decoding'
import { compile } from '#client/decoding/codecs'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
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

test.for([
  [['first; second', 'third; fourth', 'fifth; sixth']],
  [['red;green', 'blue', 'black;white;grey', 'pink']],
  [['plain', 'a;b']],
  [['a|b', 'c', 'd\te']],
] as const)('reads one column whose cells have separators: %j', ([cells]) => {
  expect(read(`note\n${cells.join('\n')}\n`)).toEqual(cells.map((note) => JSON.stringify({ note })))
})

test('reads one column that looks like a table under a title only if told so', () => {
  const text = 'tags\na;b\nc;d\n'
  expect(read(text)).toEqual([expect.stringMatching(/title.*only column, put the cells below in/)])
  expect(read(text, { keyField: 'tags' })).toEqual(['a;b {"tags":"a;b"}', 'c;d {"tags":"c;d"}'])
  expect(read('tags\n"a;b"\n"c;d"\n')).toEqual(['{"tags":"a;b"}', '{"tags":"c;d"}'])
})

test('applies the limit of a row to each row, and not to the first rows together', () => {
  const text = 'x'.repeat(300_000)
  const rows = read(`id,text\n${`1,${text}\n`.repeat(30)}`)
  expect(rows.map((it) => it === JSON.stringify({ id: '1', text }))).toEqual(Array(30).fill(true))
})

test('rejects a row or a name just above its limit, after the rows before it', () => {
  const rowOf = (sizeBytes: number) => `id,text\n1,a\n2,${'x'.repeat(sizeBytes - 2)}\n`
  expect(read(rowOf(4 * 1024 * 1024))[1]?.slice(0, 20)).toBe('{"id":"2","text":"xx')
  expect(read(rowOf(4 * 1024 * 1024 + 1)).map((it) => it.slice(0, 80))).toEqual([
    '{"id":"1","text":"a"}',
    'line 3: the row has over 4194304 bytes',
  ])
  expect(read(`id,${'n'.repeat(10_000)}\n`)).toEqual([])
  expect(read(`id,${'n'.repeat(10_001)}\n`)[0]).toMatch(/column 2 has over 10000 characters/)
})

test('names a stray quote as the cause, however much follows it', () => {
  const text = `id,name\n1,5" nail\n${'2,b\n'.repeat(1_100_000)}`
  expect(read(text)).toEqual([expect.stringMatching(/^line 2: a quote stands within a cell/)])
})

test('gives the same rows or error for any text, however its bytes arrive', async () => {
  const unit = fc.constantFrom('a', 'b', '1', ',', ',', ';', '"', '""', '\n', '\n', '\r', ' ')
  const texts = fc.string({ unit, maxLength: 150, size: 'max' })
  await fc.assert(
    fc.property(texts, fc.integer({ min: 1, max: 9 }), (text, chunkBytes) => {
      expect(read(`id,name\n${text}`, { chunkBytes })).toEqual(read(`id,name\n${text}`))
    }),
  )
})

test(
  'reads or rejects large tables of odd shapes within a heap of 96 MiB',
  { tags: 'ci' },
  async () => {
    const program = join(import.meta.dirname, 'csv-shapes.fixture.ts')
    const args = ['--max-old-space-size=96', program, String(firstSeed), String(byDepth(5, 8, 100))]
    await expect(promisify(execFile)(process.execPath, args)).resolves.toMatchObject({ stderr: '' })
  },
)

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
  ['Products\nname;city\nTea;Graz\nCake;Linz\nPie;Wels\nThe end\n', /seems to be a title/],
  ['Products\nid; name\n1; tea\n', /seems to be a title/],
  ['```csv\nnote\ntea\n```\n', /seems to be a title/],
  ['# From: the shop\nnote\ntea\n', /seems to be a title/],
  ['name,price\n,EUR\ntea,3\n', /above a row of units/],
  ['id,price\n1,2\nTotal,2\n', /^line 3: it seems to be a sum/],
  ['1001,tea\n1002,cake\n', /seems to be data/],
  ['a,b;c\n1,2;3\n', /both "," and ";"/],
  ['id,id\n1,2\n', /two columns have the name 'id'/],
  [Buffer.from('id,name\n1,Grüner\n', 'latin1'), /^line 2: .*0xfc after "1,Gr".*WINDOWS-1252/],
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
