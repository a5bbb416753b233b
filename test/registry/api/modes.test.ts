/** @module-tag ci */
import { expect, test } from 'vitest'
import { INT32_MAX } from '#foundation/base'
import { digestOf } from '#kafka/security'
import { avro, parcel, startRegistry } from './api.fixture.ts'

const REGISTER = 'POST /subjects/a/versions'

function guidOf(...parts: Array<string | Buffer>): string {
  return digestOf('md5', parts).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

test("READONLY refuses changes, and only READONLY_OVERRIDE outranks a subject's mode", async () => {
  const { ask, code, register } = await startRegistry()
  expect(await ask('GET /mode')).toEqual({ mode: 'READWRITE' })
  await register('a', parcel())
  expect(await ask('PUT /mode', { mode: 'readonly' })).toEqual({ mode: 'READONLY' })
  expect(await code('GET /mode/a')).toBe(40409)
  expect(await code('DELETE /mode/a')).toBe(40401)
  expect(await ask('GET /mode/a?defaultToGlobal=true')).toEqual({ mode: 'READONLY' })
  expect(await code(REGISTER, parcel('to?'))).toBe(42205)
  expect(await code('DELETE /subjects/a')).toBe(42205)
  expect(await code('DELETE /subjects/a/versions/1')).toBe(42205)
  expect(await code('PUT /config/a', { compatibility: 'NONE' })).toBe(42205)
  expect(await code('DELETE /config')).toBe(42205)
  // Serializers register at every start.
  expect(await register('a', parcel())).toMatchObject({ id: 1 })

  await ask('PUT /mode/a', { mode: 'READWRITE' })
  expect(await register('a', parcel('to?'))).toMatchObject({ id: 2 })
  await ask('PUT /mode', { mode: 'READONLY_OVERRIDE' })
  expect(await code(REGISTER, parcel('kg?'))).toBe(42205)
  expect(await ask('DELETE /mode')).toEqual({ mode: 'READONLY_OVERRIDE' })
  expect(await ask('GET /mode/a')).toEqual({ mode: 'READWRITE' })
  await ask('DELETE /mode?recursive=true')
  expect(await code('GET /mode/a')).toBe(40409)
})

test('an import keeps ids, versions and GUIDs, compares nothing, and overwrites nothing', async () => {
  const { ask, code, register, topicEnd } = await startRegistry()
  expect(await code(REGISTER, { ...parcel(), id: 70 })).toBe(42205)
  await ask('PUT /mode', { mode: 'IMPORT' })
  expect(await code(REGISTER, parcel())).toBe(42205)

  // Another registry has printed this, and records carry its GUID.
  const schema = '{"type": "long"}'
  const foreign = { schema, id: 70, version: 5, guid: guidOf(schema) }
  expect(await register('a', foreign)).toMatchObject(foreign)
  expect(await register('b', { schema, id: 70 })).toMatchObject({ ...foreign, version: 1 })
  await register('a', { ...parcel('to'), id: 30, version: 2 })
  expect(await register('a', { ...parcel('kg'), id: 50 })).toMatchObject({ version: 6 })
  expect(await ask('GET /subjects/a/versions')).toEqual([2, 5, 6])
  expect(await ask(`GET /schemas/guids/${foreign.guid}`)).toMatchObject({ schema })
  const end = await topicEnd()
  expect(await register('a', foreign)).toMatchObject(foreign)
  expect(await topicEnd()).toBe(end)

  expect(await code(REGISTER, { ...avro('int'), id: 70, version: 9 })).toBe(42205)
  expect(await code(REGISTER, { ...avro('int'), id: 71, version: 5 })).toBe(42205)
  await ask('DELETE /subjects/a/versions/2')
  expect(await code(REGISTER, { ...avro('int'), id: 30, version: 9 })).toBe(42205)
  expect(await code(REGISTER, { ...avro('int'), id: 71, version: 2 })).toBe(42205)

  await ask('PUT /mode', { mode: 'READWRITE' })
  expect(await ask('POST /subjects/a', avro('long'))).toMatchObject({ id: 70 })
  expect(await register('c', avro('int'))).toMatchObject({ id: 71 })
})

test('IMPORT needs force beside versions, and without it removes the deleted ones', async () => {
  const { ask, code, register } = await startRegistry()
  await register('a', parcel('to'))
  await register('b', parcel('kg'))
  expect(await code('PUT /mode/a', { mode: 'IMPORT' })).toBe(42205)
  await ask('DELETE /subjects/a')
  expect(await code('PUT /mode', { mode: 'IMPORT' })).toBe(42205)
  await ask('DELETE /subjects/b')
  await ask('PUT /mode/a', { mode: 'IMPORT' })
  await ask('PUT /mode/b?force=true', { mode: 'IMPORT' })
  expect(await ask('GET /subjects?deleted=true')).toEqual(['b'])
})

test('no GUID makes an import store a reference to the latest version, or an empty text', async () => {
  const { ask, register } = await startRegistry()
  await register('base', parcel())
  await ask('PUT /mode/a', { mode: 'IMPORT' })
  const { schema } = avro({ type: 'array', items: 'Parcel' })
  const reference = { name: 'Parcel', subject: 'base', version: -1 }
  const guid = guidOf(schema, 'Parcel', 'base', Buffer.alloc(4, 0xff))
  const stored = await register('a', { schema, references: [reference], id: 7, guid })
  expect(stored.references).toEqual([{ ...reference, version: 1 }])
  expect(await register('a', { id: 8, guid: guidOf('') })).toMatchObject({ id: 8, schema })
})

test('nothing follows the highest version or the highest id', async () => {
  const { ask, code, register } = await startRegistry()
  await ask('PUT /mode', { mode: 'IMPORT' })
  expect(await code(REGISTER, { ...parcel(), id: INT32_MAX + 1 })).toBe(42201)
  await register('a', { ...parcel(), id: INT32_MAX, version: INT32_MAX })
  expect(await code(REGISTER, { ...parcel('to?'), id: 1 })).toBe(42202)
  await ask('PUT /mode', { mode: 'READWRITE' })
  expect(await code(REGISTER, parcel('to?'))).toBe(42202)
  expect(await code('POST /subjects/b/versions', parcel('to?'))).toBe(42205)
  expect(await ask(`GET /subjects/a/versions/${INT32_MAX}`)).toMatchObject({ id: INT32_MAX })
})
