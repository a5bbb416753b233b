/**
 * Answers of Confluent's registry on which its clients depend.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { avro, json, parcel, startRegistry } from './api.fixture.ts'

test('errors have the words that clients look for, and our explanation beside them', async () => {
  const { refusal, register, send } = await startRegistry()
  await register('a', parcel())
  expect(await (await send('POST /subjects/a', parcel('to'))).json()).toEqual({
    error_code: 40403,
    message: 'Schema not found',
    detail: "No version of subject 'a' equals it",
  })
  expect(await refusal('GET /subjects/a/metadata?key=k&value=v')).toBe('40403 Schema not found')
  expect(await refusal('GET /subjects/a/versions/0')).toMatch(
    /^42202 .*'0' is not a valid version id/,
  )
  expect(await refusal('PUT /config', { compatibility: 'UP' })).toMatch(
    /^42203 Invalid compatibility level/,
  )
})

test('a number or a boolean may come as a string', async () => {
  const { ask, code, register } = await startRegistry()
  await register('a', parcel())
  const referring = (version: string) => ({
    ...avro(['null', 'Parcel']),
    references: [{ name: 'Parcel', subject: 'a', version }],
  })
  expect(await register('b', referring('1'))).toMatchObject({ references: [{ version: 1 }] })
  expect(await code('POST /subjects/b/versions', referring('one'))).toBe(42201)
  const config = { normalize: 'true', validateFields: 'false' }
  expect(await ask('PUT /config/b', config)).toEqual({ normalize: true, validateFields: false })
})

test('an id names its version in the subject of the query, or else in another one', async () => {
  const { ask, register } = await startRegistry()
  await register('a', parcel())
  await register('b', parcel('to?'))
  await register('b', parcel())
  expect(await ask('GET /schemas/ids/1?subject=b')).toMatchObject({ subject: 'b', version: 2 })
  expect(await ask('GET /schemas/ids/1?subject=c')).toMatchObject({ subject: 'a', version: 1 })
})

test('an import is not normalized', async () => {
  const { ask, register } = await startRegistry()
  await ask('PUT /config', { normalize: true })
  await ask('PUT /mode/a', { mode: 'IMPORT' })
  const unsorted = json({ type: 'object', title: 'T' })
  expect(await register('a', { ...unsorted, id: 7 })).toMatchObject({ schema: unsorted.schema })
  expect(await register('b', unsorted)).toMatchObject({ schema: '{"title":"T","type":"object"}' })
})
