/** OAUTHBEARER on a real node, with an identity provider on loopback. The tests move the node's clock. */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { nodeClock, nodeIo } from '#foundation/io'
import { IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { readClientSecurity } from '#kafka/security'
import { SigningKeys } from '../../src/kafka/security/sasl/oauth/signing-keys.ts'
import { readTokenCheck } from '../../src/kafka/security/sasl/oauth/token-check.ts'
import { readTokenSource } from '../../src/kafka/security/sasl/oauth/token-source.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import { RawClient } from '../harness/sasl/raw-client.ts'

const NOW_SECONDS = 2_000_000_000
const JWKS = 'sasl.oauthbearer.jwks.endpoint.url'
const folder = temporaryFolder('oauth')
const pairs = { old: await generateKeyPair('ES256'), new: await generateKeyPair('ES256') }
type KeyId = keyof typeof pairs
const CLAIMS = { sub: 'ada', iss: 'us', aud: 'kafka', iat: NOW_SECONDS, exp: NOW_SECONDS + 600 }

const keySetOf = async (kid: KeyId): Promise<string> =>
  JSON.stringify({ keys: [{ ...(await exportJWK(pairs[kid].publicKey)), kid }] })
const tokenOf = (claims: object = {}, kid: KeyId = 'old', signer = kid): Promise<string> =>
  new SignJWT({ ...CLAIMS, ...claims })
    .setProtectedHeader({ alg: 'ES256', kid })
    .sign(pairs[signer].privateKey)

function fileWith(name: string, content: string): string {
  writeFileSync(join(folder, name), content)
  return `file:${join(folder, name)}`
}

function lookupOf(keysUrl: string): (key: string) => string | undefined {
  return (key) => ({ [JWKS]: keysUrl, 'sasl.oauthbearer.expected.audience': 'kafka' })[key]
}

let skippedMs = 0
const clock = {
  ...nodeClock,
  wallMs: () => NOW_SECONDS * 1000,
  monotonicMs: () => nodeClock.monotonicMs() + skippedMs,
}
const io = nodeIo()
const SETTINGS = {
  listeners: 'IN://127.0.0.1:0',
  'listener.security.protocol.map': 'IN:SASL_PLAINTEXT',
  'inter.broker.listener.name': 'IN',
  'sasl.enabled.mechanisms': 'OAUTHBEARER',
  'listener.name.in.oauthbearer.sasl.jaas.config': 'OAuthBearerLoginModule required;',
  [`listener.name.in.${JWKS}`]: fileWith('keys', await keySetOf('old')),
  'sasl.oauthbearer.expected.issuer': 'us',
  'sasl.oauthbearer.expected.audience': 'other,kafka',
  'connection.failed.authentication.delay.ms': '0',
}
const node = await startInProcess(SETTINGS, { clock })
afterAll(() => node.stop())

async function logIn(token: string, actsAs = '') {
  const client = await RawClient.connect(io.network, '127.0.0.1', node.port('IN'))
  await client.handshake('OAUTHBEARER')
  return {
    client,
    ...(await client.authenticate(`n,${actsAs},\x01auth=Bearer ${token}\x01trace=1\x01\x01`)),
  }
}

async function startProvider(body: string) {
  const provider = { url: '', status: 200, body, requests: [] as string[] }
  const server = createServer((request, response) => {
    void text(request).then((form) => {
      provider.requests.push(`${request.headers.authorization} ${form}`)
      response.writeHead(provider.status, { Connection: 'close' }).end(provider.body)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  provider.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  return provider
}

test.each([
  ['another issuer', tokenOf({ iss: 'them' })],
  ['another audience', tokenOf({ aud: 'shop' })],
  ['no expiry', tokenOf({ exp: undefined })],
  ['no issue time', tokenOf({ iat: undefined })],
  ['no subject', tokenOf({ sub: '' })],
  ['an expiry beyond the skew', tokenOf({ exp: NOW_SECONDS - 31 })],
  ['a start in the future', tokenOf({ nbf: NOW_SECONDS + 31 })],
  ['a wrong signature', tokenOf({}, 'old', 'new')],
  ['no signature', new UnsecuredJWT(CLAIMS).encode()],
  ['no structure', 'canary'],
])('a token with %s is refused in two steps', async (_what, token) => {
  const { client, errorCode, authBytes } = await logIn(await token)
  expect([errorCode, String(authBytes)]).toEqual([0, '{"status":"invalid_token"}'])
  expect((await client.authenticate('\x01'))?.errorCode).toBe(58)
  expect(await client.metadata()).toBe('closed')
  expect(node.log.join()).not.toContain(await token)
})

const ANY_AUDIENCE = 'sasl.oauthbearer.allow.unverified.audience'

test.each([
  [{}, 'shop', 'refused'],
  [{}, [], 'refused'],
  [{}, undefined, 'accepted'],
  [{ [ANY_AUDIENCE]: 'true' }, 'shop', 'accepted'],
  [{ [ANY_AUDIENCE]: 'true', 'sasl.oauthbearer.expected.audience': 'kafka' }, 'shop', 'refused'],
  [{ 'sasl.oauthbearer.expected.audience': 'kafka' }, undefined, 'refused'],
])('with %j, a token for the audience %j is %s', async (settings, aud, kind) => {
  const keys: Record<string, string> = { ...settings, [JWKS]: `file:${join(folder, 'keys')}` }
  const check = readTokenCheck((key) => keys[key], { ...io, clock })
  expect((await check(await tokenOf({ aud }))).kind).toBe(kind)
})

test('a node that checks no issuer or no audience starts, and warns unless that is allowed', async () => {
  const warningsOf = async (settings: object): Promise<string> => {
    const own = await startInProcess({
      ...SETTINGS,
      'sasl.oauthbearer.expected.issuer': '',
      'sasl.oauthbearer.expected.audience': '',
      ...settings,
    })
    await own.stop()
    return own.log.filter((line) => line.includes('sasl.oauthbearer')).join('\n')
  }
  expect(await warningsOf({})).toMatch(/^warn .* IN .*expected.issuer.*\n.*expected.audience/)
  const allowed = { 'sasl.oauthbearer.allow.unverified.issuer': 'true', [ANY_AUDIENCE]: 'true' }
  expect(await warningsOf(allowed)).toBe('')
  expect(node.log.join()).not.toContain('expected.')
})

test.each([
  ['only a thumbprint', { x5t: 'second' }, {}],
  ['no name of its key', {}, {}],
  ['a key that may also sign', { kid: 'new' }, { key_ops: ['sign', 'verify'] }],
])('a token with %s is accepted', async (_what, header, more) => {
  const keys = [
    { ...(await exportJWK(pairs.old.publicKey)), kid: 'old', x5t: 'first' },
    { ...(await exportJWK(pairs.new.publicKey)), kid: 'new', x5t: 'second', ...more },
  ]
  const check = readTokenCheck(lookupOf(fileWith('two-keys', JSON.stringify({ keys }))), {
    ...io,
    clock,
  })
  const kindOf = async (claims: object, { privateKey } = pairs.new): Promise<string> => {
    const token = new SignJWT({ ...CLAIMS, ...claims })
    return (
      await check(await token.setProtectedHeader({ alg: 'ES256', ...header }).sign(privateKey))
    ).kind
  }
  expect(await kindOf({})).toBe('accepted')
  expect(await kindOf({ aud: 'shop' })).toBe('refused')
  expect(await kindOf({}, await generateKeyPair('ES256'))).toBe('refused')
})

test.each([
  ['an empty set', []],
  [
    'a set of keys for encryption',
    [
      { kty: 'RSA', use: 'enc' },
      { kty: 'EC', key_ops: ['deriveKey'] },
    ],
  ],
])('%s does not replace good keys', async (_what, keys) => {
  const provider = await startProvider(await keySetOf('old'))
  const quiet = { ...io, clock, telemetry: { ...io.telemetry, log: () => {} } }
  const check = readTokenCheck(lookupOf(provider.url), quiet)
  expect((await check(await tokenOf())).kind).toBe('accepted')
  provider.body = JSON.stringify({ keys })
  skippedMs += 3_600_000
  expect((await check(await tokenOf())).kind).toBe('accepted')
  expect(provider.requests).toHaveLength(2)
})

test(
  'a node without keys serves its other listeners, and is not ready until it has them',
  { tags: 'ci' },
  async () => {
    const provider = await startProvider('not JSON')
    const [http] = await freePorts(1)
    const own = await startInProcess(
      {
        ...SETTINGS,
        listeners: 'IN://127.0.0.1:0,OPEN://127.0.0.1:0',
        'listener.security.protocol.map': 'IN:SASL_PLAINTEXT,OPEN:PLAINTEXT',
        [`listener.name.in.${JWKS}`]: provider.url,
        'http.listener': `127.0.0.1:${http}`,
      },
      { clock },
    )
    onTestFinished(() => own.stop())
    const health = async (what: string): Promise<string> => {
      const response = await fetch(`http://127.0.0.1:${http}/health/${what}`)
      return `${response.status} ${await response.text()}`
    }
    expect(await health('ready')).toMatch(/^503 .*listener IN .*jwks.endpoint.url/)
    const headers = { Authorization: `Bearer ${await tokenOf()}` }
    expect((await fetch(`http://127.0.0.1:${http}/`, { headers })).status).toBe(503)
    expect(await health('live')).toMatch(/^200/)
    const client = await RawClient.connect(io.network, '127.0.0.1', own.port('OPEN'))
    expect(await client.metadata()).toBe(3)
    await expect.poll(() => own.log.join()).toContain('sasl.keys_unavailable')
    provider.body = await keySetOf('old')
    await expect.poll(() => health('ready')).toMatch(/^200/)
  },
)

test('a token is renewed in the background, and used while it is valid', async () => {
  const requests: PromiseWithResolvers<string>[] = []
  let nowMs = 0
  const tokens = readTokenSource(
    (key) => (key === 'sasl.oauthbearer.token.endpoint.url' ? 'http://127.0.0.1/' : undefined),
    new Map(Object.entries({ clientId: 'a', clientSecret: 'b' })),
    {
      ...io,
      clock: { ...clock, monotonicMs: () => nowMs },
      fetchText: () => {
        const request = Promise.withResolvers<string>()
        requests.push(request)
        return request.promise
      },
    },
  )
  /** What a login gets while the provider is silent. Then the provider answers. */
  const at = async (seconds: number, answer: object = {}): Promise<string> => {
    nowMs = seconds * 1000
    const result = await Promise.race([tokens().catch(() => 'fails'), setImmediate('waits')])
    requests.at(-1)?.resolve(JSON.stringify(answer))
    await setImmediate()
    return `${result} ${requests.length}`
  }
  expect(await at(0, { access_token: 'first', expires_in: 600 })).toBe('waits 1')
  expect(await at(299)).toBe('first 1')
  expect(await at(300)).toBe('first 2')
  expect(await at(301)).toBe('first 2')
  expect(await at(599)).toBe('first 3')
  expect(await at(600)).toBe('waits 4')
  expect(await at(600)).toBe('fails 4')
  // Without expires_in, the token's own claim says how long it lives.
  const second = await tokenOf()
  expect(await at(601, { access_token: second })).toBe('waits 5')
  expect(await at(900)).toBe(`${second} 5`)
  tokens.onRefused?.()
  expect(await at(900, { access_token: 'third' })).toBe(`${second} 6`)
  expect(await at(901)).toBe('third 6')
})

test('a file with more than a token is refused, before an HTTP header can quote it', async () => {
  const tokens = readTokenSource(() => fileWith('two-lines', 'canary\ncanary'), new Map(), io)
  await expect(tokens()).rejects.toThrow(/^(?!.*canary).*one token/s)
})

test('a client that overlooks the refusal gets 34, and none may act as another user', async () => {
  expect(await (await logIn('bad')).client.metadata()).toBe(34)
  expect((await logIn(await tokenOf(), 'a=root')).errorCode).toBe(58)
  expect(await (await logIn(await tokenOf(), 'a=ada')).client.metadata()).toBe(3)
})

test('a connection does not outlive its token', async () => {
  const { client, sessionLifetimeMs } = await logIn(await tokenOf({ exp: NOW_SECONDS + 2 }))
  expect(sessionLifetimeMs).toBe(2_000)
  skippedMs += 3_000
  expect(await client.metadata()).toBe('closed')
})

test('a year-long token gets a session of 24 days', async () => {
  const { sessionLifetimeMs } = await logIn(await tokenOf({ exp: NOW_SECONDS + 365 * 86_400 }))
  expect(sessionLifetimeMs).toBe(24 * 86_400_000)
})

test('keys at a URL follow a rotation, survive an outage, and are asked for once a minute', async () => {
  const provider = await startProvider('not JSON')
  let nowMs = 0
  const still = {
    ...io,
    clock: { ...clock, monotonicMs: () => nowMs },
    telemetry: { ...io.telemetry, log: () => {} },
  }
  const check = readTokenCheck(lookupOf(provider.url), still)
  const after = async (pauseMs: number, kid: KeyId): Promise<string> => {
    nowMs += pauseMs
    return `${(await check(await tokenOf({}, kid))).kind} ${provider.requests.length}`
  }
  expect(await after(0, 'old')).toBe('unavailable 1')
  provider.body = await keySetOf('old')
  expect(await after(1_000, 'old')).toBe('accepted 2')
  expect(await after(0, 'new')).toBe('refused 3')
  provider.body = await keySetOf('new')
  expect(await after(59_000, 'new')).toBe('refused 3')
  expect(await after(1_000, 'new')).toBe('accepted 4')
  expect(await after(0, 'old')).toBe('refused 4')
  provider.status = 503
  expect(await after(3_600_000, 'new')).toBe('accepted 5')
})

test('keys are refreshed in the background, but never used beyond the refresh interval', async () => {
  const sets = { old: await keySetOf('old'), new: await keySetOf('new') }
  const requests: PromiseWithResolvers<string>[] = []
  let nowMs = 0
  const keys = new SigningKeys(
    {
      ...io,
      clock: { ...clock, monotonicMs: () => nowMs },
      telemetry: { ...io.telemetry, log: () => {} },
      fetchText: () => {
        const request = Promise.withResolvers<string>()
        requests.push(request)
        return request.promise
      },
    },
    new URL('http://127.0.0.1/'),
    3_600_000,
  )
  /** What a login gets while the provider is silent. Then the provider answers. */
  const after = async (minutes: number, kid: KeyId, answer: string): Promise<string> => {
    nowMs += minutes * 60_000
    const found = keys.forKey(kid).then((set) => set?.keys[0]?.kid)
    const result = await Promise.race([found, setImmediate('waits')])
    requests.at(-1)?.resolve(answer)
    await setImmediate()
    return `${result} ${requests.length}`
  }
  expect(await after(0, 'old', sets.old)).toBe('waits 1')
  expect(await after(29, 'old', sets.old)).toBe('old 1')
  expect(await after(1, 'old', sets.new)).toBe('old 2')
  expect(await after(0, 'new', sets.new)).toBe('new 2')
  expect(await after(60, 'new', 'an outage')).toBe('waits 3')
  expect(await after(1, 'new', 'an outage')).toBe('new 4')
})

test('a dynamic change keeps the keys during an outage of the provider', async () => {
  const provider = await startProvider(await keySetOf('old'))
  const own = await startInProcess(
    { ...SETTINGS, [`listener.name.in.${JWKS}`]: provider.url },
    { clock },
  )
  onTestFinished(() => own.stop())
  const connect = async () => {
    const keys: Record<string, string> = {
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'OAUTHBEARER',
      'sasl.oauthbearer.token.endpoint.url': fileWith('own-token', await tokenOf()),
    }
    const security = readClientSecurity((key) => keys[key], io)
    const address = { host: '127.0.0.1', port: own.port('IN') }
    return NodeConnection.connect({ ...io, ...address, clientId: '', timeoutMs: 30_000, security })
  }
  const admin = await connect()
  const set = async (name: string, value: string): Promise<void> => {
    const configs = [{ name, value, configOperation: 0 }]
    const { responses } = await admin.send(
      IncrementalAlterConfigsRequest,
      IncrementalAlterConfigsResponse,
      { resources: [{ resourceType: 4, resourceName: '1', configs }], validateOnly: false },
    )
    expect(responses).toMatchObject([{ errorCode: 0 }])
  }
  provider.status = 503
  await set('listener.name.in.oauthbearer.sasl.jaas.config', 'OAuthBearerLoginModule required a=b;')
  expect((await connect()).isClosed).toBe(false)
  expect(provider.requests).toHaveLength(1)
})

test('the keys of one URL are not used for another', async () => {
  const provider = await startProvider(await keySetOf('old'))
  const quiet = { ...io, telemetry: { ...io.telemetry, log: () => {} } }
  const first = new SigningKeys(quiet, new URL(provider.url), 60_000)
  expect(await first.forKey('old')).not.toBeNull()
  provider.status = 503
  const moved = new SigningKeys(quiet, new URL('other', provider.url), 60_000, first)
  expect(await moved.forKey('old')).toBeNull()
})

test('our client logs in with a token from the client credentials grant, or from a file', async () => {
  const connector = (url: string) => {
    const keys: Record<string, string> = {
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'OAUTHBEARER',
      'sasl.oauthbearer.token.endpoint.url': url,
      'sasl.jaas.config':
        'OAuthBearerLoginModule required clientId=app clientSecret=s scope="a b" extension_x=y;',
    }
    const security = readClientSecurity((key) => keys[key], io)
    return () =>
      NodeConnection.connect({
        ...io,
        host: '127.0.0.1',
        port: node.port('IN'),
        clientId: '',
        timeoutMs: 30_000,
        security,
      })
  }
  const provider = await startProvider(
    JSON.stringify({ access_token: await tokenOf(), expires_in: 600 }),
  )
  const connect = connector(provider.url)
  await connect().then(connect)
  expect(provider.requests).toEqual([
    `Basic ${btoa('app:s')} grant_type=client_credentials&scope=a+b`,
  ])
  const fromFile = connector(fileWith('token', 'bad'))
  await expect(fromFile()).rejects.toThrow('invalid_token')
  fileWith('token', `${await tokenOf()}\n`)
  expect((await fromFile()).isClosed).toBe(false)
})

test(
  'nodes log in to each other with tokens, and the console takes them too',
  { tags: 'ci' },
  async () => {
    const [quorum, http] = await freePorts(2)
    const provider = await startProvider(
      JSON.stringify({ access_token: await tokenOf(), expires_in: 600 }),
    )
    const jaas = 'OAuthBearerLoginModule required clientId=node clientSecret=s;'
    const shared = {
      'controller.quorum.voters': `1@127.0.0.1:${quorum}`,
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': 'IN',
      'listener.security.protocol.map': 'IN:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.mechanism.controller.protocol': 'OAUTHBEARER',
      'sasl.mechanism.inter.broker.protocol': 'OAUTHBEARER',
      'listener.name.in.oauthbearer.sasl.jaas.config': jaas,
      'listener.name.controller.oauthbearer.sasl.jaas.config': jaas,
      'sasl.oauthbearer.token.endpoint.url': provider.url,
      [JWKS]: fileWith('node-keys', await keySetOf('old')),
      'sasl.oauthbearer.expected.audience': 'kafka',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ada',
    }
    for (const own of [
      {
        'node.id': '1',
        'process.roles': 'controller',
        listeners: `CONTROLLER://127.0.0.1:${quorum}`,
        'http.listener': '',
      },
      {
        'node.id': '2',
        'process.roles': 'broker',
        listeners: 'IN://127.0.0.1:0',
        'http.listener': `127.0.0.1:${http}`,
      },
    ]) {
      // The broker is ready only after the controller has let it register.
      const started = await startInProcess(
        { ...shared, ...own },
        { clock, clusterId: 'MkU3OEVBNTcwNTJENDM2Qk' },
      )
      onTestFinished(() => started.stop())
      // The only controller has nobody to log in to, and still gets a token for the day it must.
      await expect.poll(() => provider.requests.length).toBeGreaterThan(0)
    }
    expect(provider.requests).toContain(`Basic ${btoa('node:s')} grant_type=client_credentials`)
    const statusWith = async (claims: object): Promise<number> => {
      const headers = { Authorization: `Bearer ${await tokenOf(claims)}` }
      return (await fetch(`http://127.0.0.1:${http}/`, { headers })).status
    }
    expect(await Promise.all([{}, { sub: 'bob' }, { aud: 'shop' }].map(statusWith))).toEqual([
      200, 403, 401,
    ])
  },
)
