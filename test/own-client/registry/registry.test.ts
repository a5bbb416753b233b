import { expect, it } from 'vitest'
import { nodeFetchJson } from '#foundation/io'
import { readableReasons, registryAccess, SchemaRegistry } from '#client/registry'
import type { RegistryLogin } from '#client/registry'
import { placeOf } from '../../../src/client/registry/find.ts'
import { startRegistry } from '../../harness/registry.ts'

const refer = (...subjects: string[]) =>
  subjects.map((subject) => ({ name: `${subject}.avsc`, subject, version: 1 }))
const named = (name: string, text = name) => ({ name: `${name}.avsc`, text })
const ANSWERS = {
  '/schemas/ids/1': { schema: 'main', references: refer('a/b', 'c') },
  '/subjects/a%2Fb/versions/1': { schema: 'a', references: refer('c') },
  '/subjects/c/versions/1': { schema: 'c', references: refer('c') },
  '/subjects/s/versions/latest': { id: 7, schema: 's', schemaType: 'JSON', references: refer('c') },
  '/schemas/ids/2': '/schemas/ids/1',
  '/schemas/ids/3': { schema: 5 },
}

function clientOf(urls: string, login?: RegistryLogin): SchemaRegistry {
  const access = registryAccess(urls, login)
  return new SchemaRegistry({
    access,
    fetchJson: nodeFetchJson,
    timeoutMs: 30_000,
    loginAdvice: 'x',
  })
}

it('fetches each reference once, and lists it before those that need it', async () => {
  const { url, requests } = await startRegistry(ANSWERS)
  const client = clientOf(`${url}/`)
  expect(await client.byId(1)).toEqual({
    type: 'AVRO',
    text: 'main',
    references: [named('c'), named('a/b', 'a')],
  })
  expect(await client.latest('s')).toMatchObject({ id: 7, schema: { references: [named('c')] } })
  expect(requests).toHaveLength(4)
})

it('follows no redirect, and refuses an answer that is no schema', async () => {
  const { url, requests } = await startRegistry(ANSWERS)
  await expect(clientOf(url).byId(2)).rejects.toThrow('redirect')
  await expect(clientOf(url).byId(3)).rejects.toThrow("its answer is not that of Confluent's API")
  expect(requests.map(([path]) => path)).toEqual(['/schemas/ids/2', '/schemas/ids/3'])
})

it('goes on to the next server if one fails, and stays there', async () => {
  const broken = await startRegistry({ '/schemas/ids/1': '/' })
  const { url } = await startRegistry({ '/schemas/ids/1': { schema: 'main' } })
  const client = clientOf(`${broken.url}, ${url}`)
  expect(await client.byId(1)).toMatchObject({ text: 'main' })
  await expect(client.byId(2)).rejects.toMatchObject({ status: 404, code: 'SCHEMA_REGISTRY' })
  expect(broken.requests).toHaveLength(1)
})

it('logs in by the URL or by a login, and repeats neither', async () => {
  const { url } = await startRegistry(ANSWERS, `Basic ${btoa('ann:p@ss/')}`)
  await clientOf(url.replace('//', '//ann:p%40ss%2F@'), { token: 'other' }).byId(1)
  await clientOf(url, { userInfo: 'ann:p@ss/' }).byId(1)
  await expect(clientOf(url).byId(1)).rejects.toThrow('401 and wants a login: x')
  await expect(clientOf(url, { token: 'canary' }).byId(1)).rejects.toThrow(/401 to the login$/)
})

it.each([
  ['ann:canary@host', {}],
  ['http://ann:12/canary@host', {}],
  ['http://host/?token=canary', {}],
  ['http://host', { token: 'canary\nx' }],
])('refuses %s %j without its secret', (url, login) => {
  expect(() => registryAccess(url, login)).toThrow(/^Cannot use(?!.*canary)/s)
})

it('finds a reference that is soft-deleted', async () => {
  const { url } = await startRegistry({
    '/schemas/ids/1': { schema: 'main', references: refer('old') },
    '/subjects/old/versions/1?deleted=true': { schema: 'old' },
  })
  expect((await clientOf(url).byId(1)).references).toEqual([named('old')])
})

it.each(['', '.', '..'])('does not take the subject %j for the whole registry', async (subject) => {
  const { url, requests } = await startRegistry({})
  await expect(clientOf(url).setConfig(subject, {})).rejects.toThrow('no URL can name it')
  expect(requests).toEqual([])
})

it.each([
  [':8081', 'kafka-1', false, 'http://kafka-1:8081'],
  ['https://[::]:8081', 'fd00::1', false, 'https://[fd00::1]:8081'],
  ['10.0.0.5:8081', 'kafka-1', false, 'http://kafka-1:8081'],
  ['127.0.0.2:8081', '127.0.0.1', false, 'http://127.0.0.2:8081'],
  ['https://127.0.0.1:8081', 'localhost', true, 'https://localhost:8081'],
  ['127.0.0.1:8081', 'kafka-1', true, 'http://127.0.0.1:8081'],
  ['127.0.0.1:8081', 'kafka-1', false, 'serves only the machine kafka-1'],
  ['127.0.0.1:0', 'localhost', true, 'leaves the port to chance'],
  ['', 'localhost', true, 'it is off'],
])('places the listener %j of broker %s', (listener, host, isHere, expected) => {
  const obstacle: unknown = expect.stringContaining(expected)
  expect(placeOf(listener, host, isHere)).toEqual(
    expected.startsWith('http') ? { url: expected } : { obstacle },
  )
})

it.each([
  [
    "{errorType:'TYPE_MISMATCH', description:'A type (path '/fields/0') differs', additionalInfo:'INT, not STRING'}",
    "A type (path '/fields/0') differs (INT, not STRING) [TYPE_MISMATCH]",
  ],
  [
    '{errorType:"MESSAGE_REMOVED", description:"\'#/A\' is gone"}',
    "'#/A' is gone [MESSAGE_REMOVED]",
  ],
  ['{errorType:"TYPE_CHANGED", description:"A type differs\'}', 'A type differs [TYPE_CHANGED]'],
])("makes Confluent's %s readable, from a check and from a refusal", (difference, expected) => {
  const messages = [
    difference,
    difference,
    '{oldSchemaVersion: 2}',
    "{oldSchema: 'message A {\n}\n'}",
    "{validateFields: 'false', compatibility: 'FULL'}",
  ]
  const line = `Breaks version 2 (FULL): ${expected}`
  expect(readableReasons(messages)).toEqual([line, line])
  const refusal = `Schema being registered is incompatible with an earlier schema for subject "s", details: [${messages.join(', ')}]`
  expect(readableReasons([refusal])).toEqual([line, line])
})
