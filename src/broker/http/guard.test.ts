import { expect, test, vi } from 'vitest'
import { nodeIo } from '#foundation/io'
import type { HttpPeer } from '#foundation/io'
import type { Authorizer } from '#kafka/security/acls'
import { HttpGuard } from './guard.ts'
import type { GuardOptions } from './guard.ts'

const allowsAll = {
  accessOf: () => ({ isAuthorized: () => true, isAuthorizedUnaudited: () => true }),
} as unknown as Authorizer
const ADA = { principal: 'User:ada', authMethod: 'OAUTHBEARER', expiresAtMs: Infinity } as const
const REMOTE: HttpPeer = { host: '192.0.2.9', isTls: true, certificate: null }
const LOOPBACK = { boundHost: '127.0.0.1' }
const UNSECURED = { authorizer: null, checksHost: false, hasConsoleUsers: false }
const USERS: GuardOptions['users'] = {
  checkPassword: () => Promise.resolve(null),
  checkToken: (token) => Promise.resolve(token === 'good' ? ADA : null),
  principalOf: () => null,
}

function guardWith(changes: Partial<GuardOptions>): HttpGuard {
  return new HttpGuard({
    io: nodeIo({ telemetry: { write: () => {} } }),
    clusterId: 'ours',
    boundHost: '0.0.0.0',
    ownNames: ['node.example'],
    authorizer: allowsAll,
    checksHost: true,
    hasConsoleUsers: true,
    admitsAnonymous: true,
    clientsLogIn: false,
    failureDelayMs: 0,
    users: USERS,
    ...changes,
  })
}

/** Calls the guard as a function. Returns whom the routes saw, or the status of the refusal. */
async function outcome(
  changes: Partial<GuardOptions>,
  path: string,
  headers: Record<string, string> = {},
  peer = REMOTE,
): Promise<string | number> {
  const guard = guardWith(changes)
  const handle = guard.inFrontOf((_, visitor) => new Response(visitor?.session.principal ?? 'open'))
  const response = await handle(
    new Request(new URL(path, 'http://node.example'), { headers }),
    peer,
  )
  return response.ok ? response.text() : response.status
}

test.each([
  [{}, '/metrics', 401],
  [{}, '/', 401],
  [{}, '/health/../metrics', 401],
  [{}, '//other.example/health/live', 'open'],
  [LOOPBACK, '/metrics', 'open'],
  [LOOPBACK, '//other.example/metrics', 403],
  [LOOPBACK, '/console/live', 'User:ANONYMOUS'],
  [LOOPBACK, '/console/login', 401],
  [{ ...LOOPBACK, admitsAnonymous: false }, '/console/live', 401],
  [{ authorizer: null, admitsAnonymous: false }, '/api/node', 'open'],
  [{ authorizer: null, admitsAnonymous: false }, '/', 401],
  [UNSECURED, '//other.example/metrics', 'open'],
  [{ ...UNSECURED, ...LOOPBACK }, '//other.example/metrics', 403],
  [{ ...UNSECURED, ...LOOPBACK }, '//other.example/api/node', 403],
  [{ ...UNSECURED, ...LOOPBACK }, '//other.example/health/live', 'open'],
  [{ ...UNSECURED, ...LOOPBACK }, '//localhost:1234/metrics', 'open'],
  [{ ...UNSECURED, ...LOOPBACK }, '/metrics', 'open'],
])('with %j, %s without credentials gives %s', async (changes, path, expected) => {
  expect(await outcome(changes, path)).toBe(expected)
})

test('where clients log in, a node without an authorizer asks everybody but its own machine', async () => {
  const changes = { authorizer: null, checksHost: false, clientsLogIn: true }
  for (const path of ['/metrics', '/api/node', '/']) {
    expect(await outcome(changes, path)).toBe(401)
    expect(await outcome(changes, path, { authorization: 'bearer good' })).toBe('User:ada')
  }
  expect(await outcome(changes, '/metrics', {}, { ...REMOTE, host: '127.0.0.1' })).toBe('open')
})

test.each(['/metrics', '/api/events', '/health/ready'])(
  'an open port refuses %s to a page that has pointed its own name at it, but not to a program',
  async (path) => {
    const browser = { 'accept-language': '' }
    const nodeFetch = { 'accept-language': '*', 'sec-fetch-mode': 'cors' }
    const foreign = `//other.example${path}`
    expect(await outcome(UNSECURED, foreign, browser)).toBe(403)
    expect(await outcome(UNSECURED, foreign, { ...nodeFetch, 'sec-fetch-site': 'none' })).toBe(403)
    expect(await outcome(UNSECURED, foreign, nodeFetch)).toBe('open')
    expect(await outcome(UNSECURED, path, browser)).toBe('open')
  },
)

test('a request for a login names the cluster, but only to a caller on this machine', async () => {
  const handle = guardWith({}).inFrontOf(() => new Response())
  const answerTo = async (host: string) =>
    (await handle(new Request('http://node.example/api/node'), { ...REMOTE, host })).json()
  expect(await answerTo('127.0.0.1')).toHaveProperty('clusterId', 'ours')
  expect(await answerTo(REMOTE.host)).not.toHaveProperty('clusterId')
})

test('a token counts only over TLS or loopback, and not from another site', async () => {
  const good = { authorization: 'bearer good' }
  const plain = { ...REMOTE, isTls: false }
  expect(await outcome({}, '/metrics', good)).toBe('User:ada')
  expect(await outcome({}, '/metrics', good, { ...plain, host: '::1' })).toBe('User:ada')
  expect(await outcome({}, '/metrics', good, plain)).toBe(403)
  expect(await outcome({}, '/metrics', { ...good, origin: 'https://other.example' })).toBe(403)
})

test.each(['Bearer bad', 'Basic YTpi', 'Basic !', 'Digest good', ''])(
  'the header %j does not fall back to the anonymous user',
  async (authorization) => {
    expect(await outcome(LOOPBACK, '/', { authorization })).toBe(401)
  },
)

test('a password that cannot be checked now gets 503 after the delay, and is no failed login', async () => {
  const io = nodeIo({ telemetry: { write: () => {} } })
  const after = vi.fn(io.clock.after.bind(io.clock))
  const checkPassword = vi.fn(() => Promise.resolve('busy' as const))
  const handle = guardWith({
    io: { ...io, clock: { ...io.clock, after } },
    users: { ...USERS, checkPassword },
    failureDelayMs: 3,
  }).inFrontOf(() => new Response())
  const headers = { authorization: 'Basic YTpi' }
  const response = await handle(new Request('http://node.example/metrics', { headers }), REMOTE)
  expect([response.status, response.headers.get('Retry-After')]).toEqual([503, '1'])
  expect(checkPassword).toHaveBeenCalledWith('a', 'b', REMOTE.host)
  expect(after).toHaveBeenCalledWith(3, expect.anything())
  const failures = [...io.telemetry.metrics.all()].find(({ name }) => name.includes('failed_login'))
  expect([...(failures?.collect() ?? [])]).toEqual([{ value: 0 }])
})

test('a browser that is refused gets a page in words, and a program gets JSON', async () => {
  const authorizer = { accessOf: () => ({ isAuthorized: () => false }) } as unknown as Authorizer
  const checkToken = () => Promise.resolve({ ...ADA, principal: 'User:<b>\u202E' })
  const handle = guardWith({ authorizer, users: { ...USERS, checkToken } }).inFrontOf(
    () => new Response(),
  )
  const get = async (path: string, headers: Record<string, string>) =>
    handle(new Request(`http://node.example${path}`, { headers }), REMOTE)
  const [authorization, accept] = ['Bearer good', 'text/html,*/*;q=0.8']

  const page = await get('/', { authorization, accept })
  expect([page.status, page.headers.get('content-type')]).toEqual([403, 'text/html; charset=utf-8'])
  const text = await page.text()
  expect(text).toContain('User:&#60;b&#62;\\u202e has no permission to DESCRIBE the cluster')
  expect(text).toContain('highwater acl create')

  const login = await get('/console/login', { accept })
  expect([login.status, login.headers.has('www-authenticate')]).toEqual([401, true])
  expect(await login.text()).toContain('<p>Cannot serve the request: log in with')

  for (const refused of [get('/', { authorization }), get('/metrics', { authorization, accept })])
    expect(await (await refused).json()).toHaveProperty('error')
})
