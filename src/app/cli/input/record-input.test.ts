import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { temporaryFolder } from '../../../../test/harness/processes.ts'
import { readInput, toRecord } from './record-input.ts'
import type { InputOptions } from './record-input.ts'

const plain: InputOptions = {
  form: 'text',
  isLiteral: false,
  delimiter: null,
  isWhole: false,
  keyDelimiter: null,
  emptyIsNull: false,
  key: null,
  headers: [],
  partition: null,
  timestampMs: null,
  keepsPartition: false,
  keyField: null,
  timeUnit: null,
  encoders: { key: null, value: null },
  warn: () => {},
}

function read(text: string, changes: Partial<InputOptions> = {}): unknown {
  const record = toRecord(Buffer.from(text), { ...plain, ...changes })
  if (record === null) return null
  const { key, value, ...rest } = record
  return { ...rest, key: key?.toString() ?? null, value: value?.toString() ?? null }
}

describe('a key delimiter', () => {
  /** The records as `key=value`, and then the refusal if there is one. */
  async function cut(
    text: string | Buffer,
    changes: Partial<InputOptions> = {},
  ): Promise<string[]> {
    const file = join(temporaryFolder('keys'), 'in')
    writeFileSync(file, text)
    const options = { ...plain, keyDelimiter: Buffer.from(','), ...changes }
    const results: string[] = []
    try {
      for await (const records of readInput([file], options, new AbortController().signal))
        results.push(...records.map(({ key, value }) => `${String(key)}=${String(value)}`))
    } catch (error) {
      results.push((error as Error).message.replace(file, 'in'))
    }
    return results
  }

  it.each([
    ['id;name\r\nb;2\r\n', /line 1 of in: it has no key delimiter ','.*semicolon.*-K ';'/],
    ['a\t12:00\n', /line 1 .*a tab.*-K '\\t'/],
    ['a;1,50\nb;2,75\n', /line 1 .*its key has a semicolon/],
    ['\uFEFF"a","1"\n', /line 1 .*its key is in quotes/],
    ['a,1\rb,2\r', /line 1 .*carriage returns/],
  ])('refuses the file %j before any record', async (text, refusal) => {
    expect(await cut(text)).toEqual([expect.stringMatching(refusal)])
  })

  it.each([
    ['Page 2', /no key delimiter/],
    ['', /it is blank/],
    ['"Doe, Jo",2', /its key is in quotes/],
    ['b,"Cake\nwith cream, large"', /a quote is not closed/],
    ['b,"c","5"" nail\nlong, thin"', /a quote is not closed/],
    ['b,Grüner Tee', /0xfc after "b,Gr".*WINDOWS-1252/],
  ])('refuses the line %j, and ends there', async (line, refusal) => {
    const results = await cut(Buffer.from(`a,1\n${line}\nc,3\n`, 'latin1'))
    expect(results).toEqual(['a=1', expect.stringMatching(refusal)])
    expect(results[1]).toContain('line 2 of in')
  })

  it('takes the lines that fit', async () => {
    const lines = ['user:1,a;b', 'a;b,"c, d"', ',ü', 'j,{"a":"\\"","b":1}', 's,"a\\""', 'n,5" nail']
    const wanted = lines.map((line) => line.replace(',', '='))
    expect(await cut(`${lines.join('\n')}\n\n`)).toEqual(wanted)
    expect(await cut('a,1\nb\n', { key: Buffer.from('k') })).toEqual(['a=1', 'k=b'])
    const encoders = { key: (text: string) => Buffer.from(text), value: null }
    expect(await cut('"a",1\n', { encoders })).toEqual(['"a"=1'])
  })

  it.each([{ delimiter: Buffer.from('\n') }, { isLiteral: true }])(
    'takes any bytes with %j',
    async (changes) => {
      const bytes = Buffer.from('"a","ü\n', 'latin1')
      expect(await cut(bytes, changes)).toEqual(['"a"="\ufffd'])
    },
  )
})

describe('toRecord', () => {
  it('takes a line as the value', () => {
    expect(read('a:b')).toEqual({ key: null, value: 'a:b', headers: [] })
    expect(read('')).toEqual({ key: null, value: '', headers: [] })
  })

  it('passes over a blank line that a schema would refuse, unless it is a tombstone', () => {
    const encoders = {
      key: null,
      value: (text: string) => Uint8Array.of(JSON.parse(text) as number),
    }
    expect(['', ' \t'].map((line) => read(line, { encoders }))).toEqual([null, null])
    expect(read('', { encoders, emptyIsNull: true })).toMatchObject({ value: null })
  })

  it('cuts at the first key delimiter only', () => {
    const keyDelimiter = Buffer.from('::')
    expect(read('k::v::w', { keyDelimiter })).toMatchObject({ key: 'k', value: 'v::w' })
    expect(() => read('k:v', { keyDelimiter })).toThrow("no key delimiter '::'")
    expect(read('::v', { keyDelimiter })).toMatchObject({ key: '', value: 'v' })
  })

  it('turns empty values into tombstones on request', () => {
    const options = { keyDelimiter: Buffer.from(':'), emptyIsNull: true }
    expect(read('k:', options)).toMatchObject({ key: 'k', value: null })
    expect(read(':', options)).toMatchObject({ key: null, value: null })
  })

  it('fills in key, partition and timestamp from the options, and adds headers', () => {
    const options = {
      keyDelimiter: Buffer.from(':'),
      key: Buffer.from('fixed'),
      headers: [{ key: 'h', value: null }],
      partition: 3,
      timestampMs: 9,
    }
    const given = { headers: options.headers, partition: 3, timestampMs: 9 }
    expect(read('v', options)).toEqual({ key: 'fixed', value: 'v', ...given })
    expect(read('own:v', options)).toEqual({ key: 'own', value: 'v', ...given })
  })

  it('takes JSON, with its partition only where that is wanted', () => {
    const line = '{"key":"k","payload":"v","partition":4,"ts":5}'
    const record = { key: 'k', value: 'v', headers: [], timestampMs: 5 }
    expect(read(line, { form: 'json' })).toEqual(record)
    expect(read(line, { form: 'json', keepsPartition: true })).toEqual({ ...record, partition: 4 })
    expect(read(' ', { form: 'json' })).toBeNull()
  })

  it('takes rows whole, with a field of theirs as the key', () => {
    const rows: Partial<InputOptions> = { form: 'rows' }
    const row = '{"id" : 12345678901234567890, "city":"Graz","price":1.0,"city":"Linz","sold":null}'
    expect(read(row, rows)).toEqual({ key: null, value: row, headers: [] })
    const keyOf = (keyField: string): unknown => read(row, { ...rows, keyField })
    expect(keyOf('id')).toEqual({ key: '12345678901234567890', value: row, headers: [] })
    expect(keyOf('city')).toMatchObject({ key: 'Linz' })
    expect(keyOf('price')).toMatchObject({ key: '1.0' })
    expect(keyOf('sold')).toMatchObject({ key: null })
    expect(() => keyOf('Id')).toThrow("no field 'Id' for the key; there are: id, city, price, sold")
    expect(() => read('{"a":{}}', { ...rows, keyField: 'a' })).toThrow('cannot be the key')
    expect(() => read('[1]', rows)).toThrow('wanted a JSON object')
  })

  it.each([
    String.raw`{"note":"\"id\":1, \\","id":-1.50e+3}`,
    String.raw`{"id":1,"\u0069d":-1.50e+3,"part":{"id":2},"list":[3,true]}`,
  ])('takes a numeric key as it is written in %s', (row) => {
    expect(read(row, { form: 'rows', keyField: 'id' })).toMatchObject({ key: '-1.50e+3' })
  })
})

describe('readInput', () => {
  async function readBytes(bytes: Buffer, changes: Partial<InputOptions>): Promise<string[]> {
    const file = join(mkdtempSync(join(tmpdir(), 'highwater-input-')), 'input')
    writeFileSync(file, bytes)
    const options = { ...plain, ...changes }
    const values: string[] = []
    for await (const records of readInput([file], options, new AbortController().signal)) {
      values.push(...records.map(({ value }) => value?.toString('latin1') ?? 'NULL'))
    }
    return values
  }
  const windows = Buffer.from('\ufeffa\r\nb\r\n')

  it('takes lines as text, and other pieces byte by byte', async () => {
    expect(await readBytes(windows, {})).toEqual(['a', 'b'])
    const whole = windows.toString('latin1')
    expect(await readBytes(windows, { isWhole: true })).toEqual([whole])
    const delimiter = Buffer.from('\n')
    expect(await readBytes(windows, { delimiter })).toEqual(whole.split('\n').slice(0, 2))
    expect(await readBytes(Buffer.from('\u00fc\n', 'latin1'), {})).toEqual(['\u00fc'])
  })

  it('finds JSON records in every layout, and between delimiters', async () => {
    const records = '[{"value":"a"},\r\n{"value":"b"}]\r\n'
    expect(await readBytes(Buffer.from(records), { form: 'json' })).toEqual(['a', 'b'])
    const delimited = Buffer.from('\ufeff{"value":"a"}\0{\n"value":"b"}\0')
    const options: Partial<InputOptions> = { form: 'json', delimiter: Buffer.of(0) }
    expect(await readBytes(delimited, options)).toEqual(['a', 'b'])
    const whole = Buffer.from('\ufeff{\n"value":"a"}', 'utf16le')
    expect(await readBytes(whole, { form: 'json', isWhole: true })).toEqual(['a'])
  })

  const orders = [{ id: 1, note: 'a "]" #1' }, { id: 2 }]
  it.each([
    JSON.stringify(orders, null, 2),
    `\ufeff\r\n${JSON.stringify(orders[0], null, '\t').replaceAll('\n', '\r\n')}`,
    orders.map((it) => JSON.stringify(it, null, 2)).join('\n'),
    '[{"id":1},\n {"id":2}]',
    '[{"id":1}\n,{"id":2}]',
    '// Orders\n[\n{id: 1}, // the first\n]',
    '[\n{"id":1},\n{"id":2},\n',
    `[${' '.repeat(300)}\n${`{"text":"${'x'.repeat(30_000)}"},\n`.repeat(30)}`,
  ])('rejects JSON over several lines as text, before any record: case %#', async (text) => {
    const file = join(temporaryFolder('json'), 'in')
    writeFileSync(file, text)
    await expect(readInput([file], plain, new AbortController().signal).next()).rejects.toThrow(
      /JSON over several lines.*--rows.*--whole.*-D/,
    )
    for (const changes of [{ delimiter: Buffer.from('\n') }, { isLiteral: true }])
      expect(await readBytes(Buffer.from(text), changes)).toHaveLength(
        text.trimEnd().split('\n').length,
      )
  })

  it.each([
    '{"id":1}\n{"id":2}',
    '[1,2]\n[3]',
    '[INFO] started\n[WARN] slow',
    '[2026-01-31 12:00\nnext]',
    '{"cut":\n{"id":2}\n{"id":3}',
    '{"cut":"sho\n{"id":2}',
    '{',
    '# notes\n\ntext\n{\n}',
  ])('takes lines that only begin like JSON: %j', async (text) => {
    expect(await readBytes(Buffer.from(text), {})).toEqual(text.split('\n'))
  })

  it('yields CSV with long names in small groups, and stops between them', async () => {
    const file = join(temporaryFolder('csv'), 'in')
    writeFileSync(file, `${'n'.repeat(10_000)}\n${'1\n'.repeat(5000)}`)
    const stop = new AbortController()
    const sizes: number[] = []
    for await (const records of readInput([file], { ...plain, form: 'csv' }, stop.signal)) {
      sizes.push(records.length)
      stop.abort()
    }
    expect(sizes).toEqual([27])
  })

  it('takes a row of CSV without its key only on request', async () => {
    const [table, csv] = [Buffer.from('id,price\n,2\n'), { form: 'csv', keyField: 'id' } as const]
    await expect(readBytes(table, csv)).rejects.toThrow(/line 2 of .*'id', is empty/)
    expect(await readBytes(table, { ...csv, emptyIsNull: true })).toEqual(['{"id":"","price":"2"}'])
  })

  it('names the line or record that is bad', async () => {
    const bad = Buffer.from('{"value":"a"}\n\n{"city":"Graz"}\n')
    await expect(readBytes(bad, { form: 'json' })).rejects.toThrow(/line 3 of .*'city'.*--rows/)
    const latin1 = Buffer.from('{"value":"Z\u00fcrich"}\r\n', 'latin1')
    await expect(readBytes(latin1, { form: 'json' })).rejects.toThrow(
      /line 1 of .*0xfc after .*"Z"/,
    )
    const delimiter = Buffer.from('\n')
    await expect(readBytes(bad, { form: 'json', delimiter })).rejects.toThrow('record 3 of')
  })
})
