import { expect, it } from 'vitest'
import { startRegistry } from '../../harness/registry.ts'
import { chooseCluster, parseContexts } from '../../../src/app/cli/profile.ts'
import { namedRegistry } from '../../../src/app/cli/schemas/registry.ts'

const ANSWERS = { '/schemas/ids/1': { schema: '"int"' } }

it('takes the flag, the variable, the file or the context, and sends the login only where it belongs', async () => {
  const { url, requests } = await startRegistry({})
  const other = await startRegistry(ANSWERS)
  const ask = async (options: object, env: NodeJS.ProcessEnv, ofFile?: string): Promise<void> => {
    const cluster = {
      bootstrap: '',
      schemaRegistry: `${url}/context`,
      readRegistryConfig: () => ({ url: ofFile, login: { token: 't' }, tls: null }),
    }
    const registry = await namedRegistry({ timeout: 30_000, ...options }, cluster, env)
    await registry?.byId(1).catch(() => {})
  }
  const env = { HIGHWATER_SCHEMA_REGISTRY: `${url}/variable` }
  await ask({ schemaRegistry: `${url}/flag` }, env, `${url}/file`)
  await ask({}, env, `${url}/file`)
  await ask({ context: 'named' }, env, `${url}/file`)
  await ask({}, {})
  expect(requests).toEqual(
    ['flag', 'variable', 'file', 'context'].map((it) => [`/${it}/schemas/ids/1`, 'Bearer t']),
  )
  await ask({ schemaRegistry: other.url }, {}, url)
  expect(other.requests).toEqual([['/schemas/ids/1', undefined]])
})

it("uses a context's registry only with that context's servers", async () => {
  const text = '{"current":"a","contexts":{"a":{"bootstrap":"a:1","schemaRegistry":"http://a"}}}'
  const files = () => [{ path: '/repo/.highwater.json', ...parseContexts(text) }]
  expect((await chooseCluster({}, {}, files)).schemaRegistry).toBe('http://a')
  expect((await chooseCluster({ bootstrap: 'b:1' }, {}, files)).schemaRegistry).toBeUndefined()
})
