/** @module-tag ci */
import { expect, test } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import { avro, json, parcel, protobuf, startRegistry } from './api.fixture.ts'
import type { Registered } from './api.fixture.ts'

test('a version is found by its number, its id, its GUID and its text', async () => {
  const { ask, code, register, text, topicEnd } = await startRegistry()
  const { schema } = parcel('to')
  const { guid } = await register('a', { schema })
  await register('a', parcel('to', 'from?'))
  const content = { guid, schemaType: 'AVRO', schema }
  const first = { subject: 'a', version: 1, id: 1, ...content, deleted: false }

  expect(await ask('GET /subjects/a/versions/1')).toEqual(first)
  expect(await ask('POST /subjects/a', { schema })).toEqual(first)
  expect(await ask('GET /schemas/ids/1')).toEqual(content)
  expect(await ask('GET /schemas/ids/1?subject=a')).toEqual({
    subject: 'a',
    version: 1,
    ...content,
  })
  expect(await ask('GET /schemas/ids/1?fetchMaxId=true')).toEqual({ ...content, maxId: 2 })
  expect(await ask(`GET /schemas/guids/${guid.toUpperCase()}`)).toEqual(content)
  expect(await ask(`GET /schemas/guids/${guid}/ids`)).toEqual([{ context: '.', id: 1 }])
  expect(await text('GET /schemas/ids/1/schema')).toBe(schema)
  expect(await text('GET /subjects/a/versions/1/schema')).toBe(schema)
  for (const latest of ['latest', '-1']) {
    expect(await ask(`GET /subjects/a/versions/${latest}`)).toMatchObject({ version: 2, id: 2 })
  }

  const end = await topicEnd()
  expect(await register('a', { schema })).toEqual(first)
  expect(await topicEnd()).toBe(end)
  expect(await register('b', { schema })).toEqual({ ...first, subject: 'b' })
  expect(await ask('GET /schemas/ids/1/subjects')).toEqual(['a', 'b'])
  expect(await ask('GET /schemas/ids/1/versions')).toEqual([
    { subject: 'a', version: 1 },
    { subject: 'b', version: 1 },
  ])

  expect(await code('GET /subjects/c/versions')).toBe(40401)
  expect(await code('GET /subjects/c/versions/latest')).toBe(40401)
  expect(await code('POST /subjects/c', { schema })).toBe(40401)
  expect(await code('GET /subjects/a/versions/3')).toBe(40402)
  expect(await code('POST /subjects/a', parcel('other'))).toBe(40403)
  expect(await code('POST /subjects/a', { schema: '' })).toBe(40403)
  expect(await code('GET /schemas/ids/3')).toBe(40403)
  expect(await code('GET /schemas/ids/3/versions')).toBe(40403)
  expect(await code(`GET /schemas/guids/${guid.replace(/^.{8}/, '00000000')}`)).toBe(40403)
})

test('lists are sorted, filtered and cut into parts', async () => {
  const { ask, register } = await startRegistry()
  for (const subject of ['shop-b', 'shop-a', 'bank', 'gone']) await register(subject, parcel('to'))
  await register('shop-a', parcel())
  await ask('DELETE /subjects/gone')
  const listed = async (query: string) =>
    (await ask<Array<Registered & { subject: string }>>(`GET /schemas?${query}`)).map(
      ({ subject, version }) => `${subject} ${version}`,
    )

  expect(await ask('GET /subjects')).toEqual(['bank', 'shop-a', 'shop-b'])
  expect(await ask('GET /subjects?subjectPrefix=shop')).toEqual(['shop-a', 'shop-b'])
  expect(await ask('GET /subjects?subjectPrefix=:*:&limit=-1')).toHaveLength(3)
  expect(await ask('GET /subjects?deleted=true&offset=1&limit=2')).toEqual(['gone', 'shop-a'])
  expect(await ask('GET /subjects?deletedOnly=true')).toEqual(['gone'])
  expect(await ask('GET /subjects/shop-a/versions?offset=1')).toEqual([2])
  expect(await ask('GET /schemas/ids/1/subjects?deleted=true&offset=3')).toEqual(['gone'])
  expect(await listed('')).toEqual(['bank 1', 'shop-a 1', 'shop-a 2', 'shop-b 1'])
  expect(await listed('subjectPrefix=shop&latestOnly=true')).toEqual(['shop-a 2', 'shop-b 1'])
  expect(await listed('deleted=true&offset=1&limit=2')).toEqual(['gone 1', 'shop-a 1'])
  expect(await listed('offset=4')).toEqual([])
})

test('the routes that clients ask before their work have an answer', async () => {
  const { ask, send } = await startRegistry()
  expect(await ask('GET /')).toEqual({})
  expect(await ask('GET /schemas/types')).toEqual(['JSON', 'PROTOBUF', 'AVRO'])
  expect(await ask('GET /contexts')).toEqual(['.'])
  expect(await ask('GET /v1/metadata/version')).toMatchObject({ version: manifest.version })
  expect(await ask('GET /v1/metadata/id')).toHaveProperty(['scope', 'clusters', 'kafka-cluster'])
  for (const path of ['resources/-/orders?resourceType=topic', 'resources/id', 'subjects/a']) {
    expect(await ask(`GET /associations/${path}`)).toEqual([])
  }

  const ours = 'application/vnd.schemaregistry.v1+json'
  const plain = 'application/json'
  for (const [type, answered] of [
    [ours, ours],
    ['application/vnd.schemaregistry+json', ours],
    ['application/octet-stream', ours],
    [`${plain}; charset=utf-8`, plain],
  ]) {
    const response = await send('PUT /config/', {}, { 'content-type': type, accept: type })
    await response.text()
    expect([response.status, response.headers.get('content-type')]).toEqual([200, answered])
  }
})

test('a changed default or doc is a new version, and another spelling is not', async () => {
  const { register } = await startRegistry()
  const withField = (more: object) =>
    avro({ type: 'record', name: 'Parcel', fields: [{ name: 'kg', type: 'int', ...more }] })
  const changes = [{}, { default: 1 }, { default: 2 }, { default: 2, doc: 'Gross' }]
  for (const [index, change] of changes.entries()) {
    expect(await register('a', withField(change))).toMatchObject({ version: index + 1 })
  }
  const schema =
    '{ "fields": [{"type": {"type": "int"}, "name": "kg"}],\n"name": "Parcel", "type": "record" }'
  expect(await register('a', { schema })).toMatchObject({ version: 1, id: 1 })
})

test('normalization, asked for by the request or the subject, makes two spellings one id', async () => {
  const { ask, register } = await startRegistry()
  const [one, other] = [json({ type: 'string', title: 'T' }), json({ title: 'T', type: 'string' })]
  expect(await register('a', one)).toMatchObject({ id: 1, schema: one.schema })
  expect(await register('b', other)).toMatchObject({ id: 2, schema: other.schema })
  expect(await ask('POST /subjects/c/versions?normalize=true', one)).toMatchObject({ id: 2 })
  expect(await ask('POST /subjects/b?normalize=true', one)).toMatchObject({ id: 2 })
  await ask('PUT /config/d', { normalize: true })
  expect(await register('d', one)).toMatchObject({ id: 2 })
})

test('Protobuf is one schema as text and as a descriptor', async () => {
  const { ask, register, text } = await startRegistry()
  const stored = await register('a', protobuf('message Parcel { string to = 1; }'))
  const descriptor = await ask<Registered>('GET /schemas/ids/1?format=serialized')
  expect(Buffer.from(descriptor.schema, 'base64').toString()).toContain('Parcel')
  expect(descriptor.guid).toBe(stored.guid)
  expect(await text('GET /subjects/a/versions/1/schema?format=serialized')).toBe(descriptor.schema)
  expect(await register('a', { schemaType: 'PROTOBUF', schema: descriptor.schema })).toEqual(stored)
})

test('a version is deleted softly and then for good, and its id does not return', async () => {
  const { ask, code, register } = await startRegistry()
  for (const name of ['x?', 'y?', 'z?']) await register('a', parcel(name))

  expect(await code('DELETE /subjects/a/versions/3?permanent=true')).toBe(40407)
  expect(await code('DELETE /subjects/a/versions/4')).toBe(40402)
  expect(await ask('DELETE /subjects/a/versions/latest')).toBe(3)
  expect(await code('DELETE /subjects/a/versions/3')).toBe(40406)
  expect(await code('GET /subjects/a/versions/3')).toBe(40402)
  expect(await code('POST /subjects/a', parcel('z?'))).toBe(40403)
  expect(await ask('POST /subjects/a?deleted=true', parcel('z?'))).toMatchObject({ version: 3 })
  expect(await ask('GET /subjects/a/versions/3?deleted=true')).toMatchObject({ deleted: true })
  expect(await ask('GET /subjects/a/versions/latest')).toMatchObject({ version: 2 })
  expect(await ask('GET /schemas/ids/3')).toMatchObject(parcel('z?'))
  expect(await ask('GET /schemas/ids/3/versions')).toEqual([])
  expect(await ask('GET /subjects/a/versions')).toEqual([1, 2])
  expect(await ask('GET /subjects/a/versions?deleted=true')).toEqual([1, 2, 3])
  expect(await ask('GET /subjects/a/versions?deletedOnly=true')).toEqual([3])
  expect(await ask('GET /subjects/a/versions?deletedAsNegative=true')).toEqual([1, 2, -3])

  expect(await register('a', parcel('z?'))).toMatchObject({ version: 4, id: 3 })
  expect(await ask('GET /subjects/a/versions?deleted=true')).toEqual([1, 2, 4])
  await ask('DELETE /subjects/a/versions/4')
  expect(await ask('DELETE /subjects/a/versions/4?permanent=true')).toBe(4)
  expect(await code('GET /schemas/ids/3')).toBe(40403)
  expect(await register('a', parcel('w?'))).toMatchObject({ version: 3, id: 4 })
})

test('a subject is deleted softly, and then for good with its settings', async () => {
  const { ask, code, register } = await startRegistry()
  expect(await code('DELETE /subjects/a')).toBe(40401)
  await register('a', parcel('to'))
  await register('a', parcel())
  await register('b', parcel())
  await ask('PUT /config/a', { compatibility: 'FULL' })
  await ask('PUT /mode/a', { mode: 'READWRITE' })

  expect(await code('DELETE /subjects/a?permanent=true')).toBe(40405)
  expect(await ask('DELETE /subjects/a')).toEqual([1, 2])
  expect(await code('DELETE /subjects/a')).toBe(40404)
  expect(await code('GET /subjects/a/versions')).toBe(40401)
  expect(await register('a', avro('int'))).toMatchObject({ version: 3 })
  expect(await ask('DELETE /subjects/a')).toEqual([3])
  expect(await ask('DELETE /subjects/a?permanent=true')).toEqual([1, 2, 3])
  expect(await ask('GET /subjects?deleted=true')).toEqual(['b'])
  expect([await code('GET /config/a'), await code('GET /mode/a')]).toEqual([40408, 40409])
  expect(await ask('GET /schemas/ids/2')).toMatchObject(parcel())
  expect(await register('a', parcel('to'))).toMatchObject({ version: 1, id: 4 })
})

test('a subject with awkward characters survives every route', async () => {
  const { ask, register, text } = await startRegistry()
  for (const subject of ['a/b %2F+?&#: "é\\ 包📦', '__proto__']) {
    const path = encodeURIComponent(subject)
    const { id } = await register(path, parcel('to'))
    const references = [{ name: 'Parcel', subject, version: 1 }]
    const user = await register('user', { ...avro({ type: 'array', items: 'Parcel' }), references })
    await register(path, { metadata: { properties: { owner: 'me' } } })
    const answers = {
      [`GET /subjects?subjectPrefix=${path}`]: [subject],
      [`GET /schemas?subjectPrefix=${path}`]: [{ subject }, { subject }],
      [`GET /schemas/ids/${id}?subject=${path}`]: { subject },
      [`GET /schemas/ids/${id}/subjects`]: [subject],
      [`GET /schemas/ids/${id}/versions`]: [{ subject }],
      [`GET /schemas/ids/${user.id}`]: { references },
      [`GET /subjects/${path}/versions`]: [1, 2],
      [`GET /subjects/${path}/versions/1`]: { subject, id },
      [`GET /subjects/${path}/versions/1/schema`]: { name: 'Parcel' },
      [`GET /subjects/${path}/versions/1/referencedby`]: [user.id],
      [`GET /subjects/${path}/metadata?key=owner&value=me`]: { subject, version: 2 },
    }
    for (const [request, answer] of Object.entries(answers)) {
      expect(await ask(request), request).toMatchObject(answer)
    }
    expect(await ask(`POST /subjects/${path}`, parcel('to'))).toMatchObject({ subject })
    for (const versions of ['versions', 'versions/1']) {
      const request = `POST /compatibility/subjects/${path}/${versions}`
      expect(await ask(request, parcel('from'))).toEqual({ is_compatible: false })
    }
    for (const [route, body, word] of [
      ['config', { compatibility: 'FULL' }, 'FULL'],
      ['mode', { mode: 'READONLY' }, 'READONLY'],
    ] as const) {
      await ask(`PUT /${route}/${path}`, body)
      expect(await text(`GET /${route}/${path}`)).toContain(word)
      expect(await text(`DELETE /${route}/${path}`)).toContain(word)
    }
    await ask('DELETE /subjects/user')
    await ask('DELETE /subjects/user?permanent=true')
    expect(await ask(`DELETE /subjects/${path}/versions/2`)).toBe(2)
    expect(await ask(`DELETE /subjects/${path}`)).toEqual([1])
    expect(await ask(`DELETE /subjects/${path}?permanent=true`)).toEqual([1, 2])
  }

  await register('a+b', parcel())
  await register(':.:c', parcel())
  expect(await ask('GET /subjects')).toEqual(['a+b', 'c'])
})
