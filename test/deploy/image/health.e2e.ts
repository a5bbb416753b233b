/** The image's health check, beside a real node. It needs bash. */
import { expect, test } from 'vitest'

import { freePorts, run } from '../../harness/processes.ts'
import { startSsl } from '../../security/tls/nodes.fixture.ts'

function check(env: Record<string, string>, ...args: string[]) {
  return run('bash', ['deploy/image/bin/health', ...args], { env })
}

test.for([
  ['127.0.0.1', ''],
  ['127.0.0.1', ' 0.0.0.0'],
  ['127.0.0.2', 'http://127.0.0.2'],
  ['[::1]', '[::]'],
  ['https://127.0.0.1', 'https://'],
])(
  'the health check reaches a node on %s by "%s", and passes only on 200',
  async ([bound, named]) => {
    const node = await startSsl({ 'http.listener': `${bound}:0` })
    const listener = `${named}:${new URL(node.httpUrl ?? '').port}`
    const env = { KAFKA_HTTP_LISTENER: listener, KAFKA_CFG_HTTP_LISTENER: '' }
    const ready = await check(env)
    expect(ready).toMatchObject({ code: 0, stderr: '' })
    expect(ready.stdout).toMatch(/^.*ready.*\n?$/)
    expect((await check(env, 'live')).code).toBe(0)
    expect(await check(env, 'no-such-route')).toMatchObject({ code: 1, stderr: '' })
  },
)

test.for(['', 'https://'])('the health check of "%s:PORT" names a closed port', async (scheme) => {
  const [port] = await freePorts(1)
  const { code, stderr } = await check({ HIGHWATER_HTTP_LISTENER: `${scheme}:${port}` })
  expect(stderr).toMatch(new RegExp(`^Cannot ask /health/ready: .*127.0.0.1:${port}\n$`))
  expect(code).toBe(1)
})

test('the health check fails if the HTTP port is off', async () => {
  const { code, stderr } = await check({ HIGHWATER_HTTP_LISTENER: '' })
  expect(stderr).toContain('http.listener is off')
  expect(code).toBe(1)
})
