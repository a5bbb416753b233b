import { expect, it } from 'vitest'
import { encodeRecord, fieldsToEncode } from './encode.ts'

const same = (text: string): Uint8Array => Buffer.from(text)

it.each([
  ['{"value": {"a":[1.10,"},:"]} ,"key":"k"}', { key: 'k', value: '{"a":[1.10,"},:"]}' }],
  ['{"key":9007199254740993,"payload":null}', { key: '9007199254740993', payload: null }],
  ['{"payload":{"base64":""},"decoded":{"value":"a"}}', { key: undefined, payload: '"a"' }],
])('takes from %s the text to encode, as it is written', (json, wanted) => {
  const item = { value: JSON.parse(json) as unknown, bytes: Buffer.from(json), text: json }
  expect(fieldsToEncode(item, { key: same, value: same })).toMatchObject(wanted)
})

it('drops the header that names the old schema, and keeps a tombstone', () => {
  const headers = ['__key_schema_id', '__value_schema_id'].map((key) => ({ key, value: null }))
  const record = { key: Buffer.from('k'), value: null, headers }
  const wanted = { ...record, headers: headers.slice(0, 1) }
  expect(encodeRecord(record, { key: null, value: same })).toEqual(wanted)
})
