import { expect, it } from 'vitest'
import { startRegistry } from '../../../test/harness/registry.ts'
import { nodeFetchJson } from '../../io/index.ts'
import { registryAccess, SchemaRegistry } from './index.ts'
import type { RegistryLogin } from './index.ts'

const refer = (...subjects: string[]) => subjects.map((subject) => ({ subject, version: 1 }))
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
  expect(await client.byId(1)).toEqual({ type: 'AVRO', text: 'main', references: ['c', 'a'] })
  expect(await client.latest('s')).toMatchObject({ id: 7, schema: { references: ['c'] } })
  expect(requests).toHaveLength(4)
})

it('follows no redirect, and refuses an answer that is no schema', async () => {
  const { url, requests } = await startRegistry(ANSWERS)
  await expect(clientOf(url).byId(2)).rejects.toThrow('redirect')
  await expect(clientOf(url).byId(3)).rejects.toThrow('its answer is no schema')
  expect(requests.map(([path]) => path)).toEqual(['/schemas/ids/2', '/schemas/ids/3'])
})

it('goes on to the next server if one fails', async () => {
  const broken = await startRegistry({ '/schemas/ids/1': '/' })
  const { url } = await startRegistry({ '/schemas/ids/1': { schema: 'main' } })
  expect(await clientOf(`${broken.url}, ${url}`).byId(1)).toMatchObject({ text: 'main' })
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
