import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { temporaryFolder } from '../../../test/harness/processes.ts'
import { readInput, toRecord } from './record-input.ts'
import type { InputOptions } from './record-input.ts'

const plain: InputOptions = {
  form: 'text',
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

describe('a key delimiter that does not fit the file', () => {
  async function warningsOf(text: string, changes: Partial<InputOptions> = {}): Promise<string> {
    const file = join(temporaryFolder('keys'), 'in')
    writeFileSync(file, text)
    const warnings: string[] = []
    const options = { ...plain, keyDelimiter: Buffer.from(','), ...changes }
    const warn = (message: string): void => void warnings.push(message.replaceAll(file, 'in'))
    for await (const _ of readInput([file], { ...options, warn }, new AbortController().signal));
    return warnings.join('\n')
  }

  it.each([
    [
      'a;1\r\nb;2\r\nc,3\r\n',
      /^no key delimiter ',' in 2 of 3 lines of in .*line 1.*\n.*semicolon.*-K ';'$/,
    ],
    ['a\t12:00\nb\t13:00\n', /2 of 2 lines.*\n.*a tab.*-K '\\t'$/],
    ['a;1,50\nb;2,75\n', /^the lines of in seem to be cut by a semicolon/],
    ['a,1\nPage: 2\nb,2\n', /^no key delimiter ',' in 1 of 3 lines of in \(first: line 2\)[^\n]*$/],
    ['a 1\nb 2\n\n', /3 of 3 lines.*\n.*a space/],
    ['\uFEFF"a","1"\n"b",2\nc,3\n', /^the quotes became part of the key in 2 of 3 lines/],
    ['a,1\n"Doe, Jo",2\n', /^the key was cut at a delimiter within quotes in 1 of 2 lines.*line 2/],
  ])('gets a warning: %j', async (text, warning) => {
    expect(await warningsOf(text)).toMatch(warning)
  })

  it('gets none where all is as it should be', async () => {
    expect(await warningsOf('user:1,a;b\nuser:2,"c"\n,d\n')).toBe('')
    expect(await warningsOf('a;1\n"b"\n', { keyDelimiter: null })).toBe('')
    const encoders = { key: (text: string) => Buffer.from(text), value: null }
    expect(await warningsOf('"a",1\n', { encoders })).toBe('')
  })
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
    expect(read('k:v', { keyDelimiter })).toMatchObject({ key: null, value: 'k:v' })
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
