import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ObjectStoreError } from '../../object-store.ts'
import type { S3Settings } from '../../object-store.ts'
import { openObjectStore } from './open-store.ts'
import { s3AddressOf } from './s3-address.ts'
import { credentialSourceOf } from './s3-credentials.ts'
import { S3Store } from './s3-store.ts'

const KEYS = { accessKeyId: 'the-id', secretAccessKey: 'the/secret', sessionToken: 'the+token' }

type Responder = (response: ServerResponse, request: IncomingMessage) => unknown

type Mocking = { silenceMs?: number; scheme?: string; s3?: S3Settings }

/** A store whose server gives these answers in turn, and then the last one again. */
async function mocked(
  answers: Responder[],
  { silenceMs = 60_000, scheme = 'http', s3 = KEYS }: Mocking = {},
) {
  const seen: Array<{ request: IncomingMessage; body: Buffer }> = []
  const server = createServer((request, response) => {
    void buffer(request).then((body) => {
      seen.push({ request, body })
      return (answers[seen.length - 1] ?? answers.at(-1))?.(response, request)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const endpoint = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`
  const address = s3AddressOf('s3://bucket/a&b c', { ...s3, endpoint }, {})
  const store = new S3Store(address, credentialSourceOf(s3, {}), silenceMs)
  onTestFinished(() => {
    store.close()
    server.close().closeAllConnections()
  })
  return { store, seen, server }
}

const reply =
  (status: number, body = '', headers = {}): Responder =>
  (response) =>
    response.writeHead(status, headers).end(body)
const error = (code: string, rest = '') => `<Error><Code>${code}</Code>${rest}</Error>`
const listing = (inner: string, isTruncated = false) =>
  `<?xml version="1.0"?><ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><IsTruncated>${isTruncated}</IsTruncated>${inner}</ListBucketResult>`
const entry = (name: string) =>
  `<Contents><Key>a&amp;b&#x20;c&#47;f/${name}</Key><Size>7</Size></Contents>`
const token = (text: string) => `<NextContinuationToken>${text}</NextContinuationToken>`

async function failureOf(call: Promise<unknown>): Promise<string> {
  const found = await call.catch((thrown: unknown) => thrown)
  expect(found).toBeInstanceOf(ObjectStoreError)
  return `${(found as ObjectStoreError).code} ${(found as ObjectStoreError).message}`
}

describe('requests to S3', () => {
  it('sends a plain body with its length and signed hashes, and keeps the connection', async () => {
    const { store, seen } = await mocked([reply(200, '', { etag: '"1"' })])
    const parts = [Buffer.alloc(600_000, 'abcdefg'), Buffer.from('end')]
    await store.put('f/k', parts)
    await store.put('f/l', [])
    const whole = Buffer.concat(parts)
    expect(seen[0]?.body.equals(whole)).toBe(true)
    expect(seen[0]?.request.url).toBe('/bucket/a%26b%20c/f/k')
    expect(seen[0]?.request.headers).toMatchObject({
      'content-length': '600003',
      'content-md5': createHash('md5').update(whole).digest('base64'),
      'x-amz-content-sha256': createHash('sha256').update(whole).digest('hex'),
      'x-amz-security-token': 'the+token',
      authorization: expect.stringContaining('content-md5;host;x-amz-content-sha256') as string,
    })
    expect(seen[1]?.request.socket).toBe(seen[0]?.request.socket)
  })

  it('takes a new connection if the server has dropped the idle one', async () => {
    const { store } = await mocked([reply(200), (response) => response.destroy(), reply(200, 'b')])
    await store.get('k')
    expect(String(await store.get('k'))).toBe('b')
  })

  it.each([
    [200, '0123', null, '12'],
    [200, '12', 'bytes 1-2/4', '12'],
    [200, '0123', 'bytes 0-3/4', '12'],
    [206, '12', 'bytes 1-2/*', '12'],
    [206, '1', 'bytes 1-1/2', '1'],
    [206, '', 'bytes 1-0/1', ''],
    [206, '01', 'bytes 0-1/4', null],
    [200, '23', 'bytes 2-3/4', null],
    [206, '1', 'bytes 1-1/4', null],
    [206, '', 'bytes 1-2/4', null],
    [206, '12', null, null],
  ])('finds the range 1-2 in the answer %i %j with %s', async (status, body, header, wanted) => {
    const { store } = await mocked([reply(status, body, header ? { 'content-range': header } : {})])
    const reading = store.get('k', { position: 1, sizeBytes: 2 })
    if (wanted === null) expect(await failureOf(reading)).toMatch(/another range/)
    else expect(String(await reading)).toBe(wanted)
  })

  it('asks for server-side encryption in each write, with signed headers, and in no read', async () => {
    const s3 = { ...KEYS, serverSideEncryption: 'aws:kms', kmsKeyId: 'alias/backup' } as const
    const { store, seen } = await mocked([reply(200, '', { etag: '"1"' })], { s3 })
    await store.put('k', [])
    await store.get('k')
    const name = 'x-amz-server-side-encryption'
    expect(seen[0]?.request.headers).toMatchObject({
      [name]: 'aws:kms',
      [`${name}-aws-kms-key-id`]: 'alias/backup',
      authorization: expect.stringContaining(`${name};${name}-aws-kms-key-id`) as string,
    })
    expect(seen[1]?.request.headers).not.toHaveProperty(name)
  })

  it('signs with the keys that their file has now, or had last', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'highwater-keys-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const credentialsFile = join(folder, 'credentials')
    const profile = (name: string, id: string) =>
      `[${name}]\r\naws_access_key_id = ${id}\r\n# a note\naws_secret_access_key=s\n`
    expect(() => credentialSourceOf({ credentialsFile }, {})).toThrow(/credentials.file .*ENOENT/)
    writeFileSync(credentialsFile, profile('default', 'first') + profile('other', 'foreign'))
    const ofProfile = credentialSourceOf({ credentialsFile }, { AWS_PROFILE: 'other' })
    expect(await ofProfile()).toMatchObject({ accessKeyId: 'foreign' })
    const { store, seen } = await mocked([reply(200)], { s3: { credentialsFile } })
    await store.get('k')
    for (const text of [`${profile('default', 'second')}aws_session_token = t==`, '[default]']) {
      writeFileSync(credentialsFile, text)
      await store.get('k')
    }
    const used = seen.map(({ request: { headers } }) => [
      /Credential=(\w+)/.exec(headers.authorization ?? '')?.[1],
      headers['x-amz-security-token'],
    ])
    expect(used.map((pair) => pair.join())).toEqual(['first,', 'second,t==', 'second,t=='])
  })

  /** A credentials file with this text below `[default]`. */
  function fileWith(text: string, header = '[default]'): S3Settings {
    const folder = mkdtempSync(join(tmpdir(), 'highwater-credentials-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const credentialsFile = join(folder, 'credentials')
    writeFileSync(credentialsFile, `${header}\n${text}\n`)
    return { credentialsFile }
  }

  it.for([
    ['aws_secret_access_key = s # rotated in May', 's'],
    ['aws_secret_access_key = s\t; rotated in May', 's'],
    ['aws_secret_access_key = s#1;2=', 's#1;2='],
    ['aws_secret_access_key = "s"', '"s"'],
    ['aws_secret_access_key = s\n; aws_secret_access_key = old', 's'],
    ['aws_secret_access_key = s\naws_secret_access_key = # to do', 's'],
    ['aws_secret_access_key = s\ns3 =\n  aws_secret_access_key = nested', 's'],
    ['s3 =\n  a = b\naws_secret_access_key = old\n  aws_secret_access_key = s', 's'],
  ])("reads %j in a credentials file as AWS's SDK does", async ([lines, secretAccessKey]) => {
    const file = fileWith(`aws_access_key_id = id # ours\n${lines}`, '[default] # the backup')
    expect(await credentialSourceOf(file, {})()).toEqual({ accessKeyId: 'id', secretAccessKey })
  })

  it("names a profile's header that belongs in ~/.aws/config", () => {
    const file = fileWith('aws_access_key_id = a\naws_secret_access_key = b', '[profile backup]')
    expect(() => credentialSourceOf(file, { AWS_PROFILE: 'backup' })).toThrow(
      'found [profile backup], but a credentials file needs [backup]',
    )
  })

  it.for([
    ['"id"', 'hidden', 403, "the key's id has quotes around it"],
    ['id', "'hidden'", 403, 'the secret has quotes around it'],
    ['id', '“hidden”', 403, 'the secret has quotes around it'],
    ['id#ours', 'hidden', 400, "the key's id contains a # or ;"],
    ['id', 'hidden // old', 403, 'the secret contains a space'],
    ['id', 'hidden', 403, null],
    ['"id"', 'hidden', 503, null],
  ] as const)(
    'names what looks wrong in %s and %s after a %i',
    async ([id, secret, status, hint]) => {
      const s3 = fileWith(`aws_access_key_id = ${id}\naws_secret_access_key = ${secret}`)
      const { store } = await mocked([reply(status)], { s3 })
      const failure = await failureOf(store.get('k'))
      if (hint === null) expect(failure).not.toContain('Note that')
      else expect(failure).toContain(`Note that ${hint}`)
      expect(failure).not.toContain('hidden')
    },
  )

  it('never takes half an answer for the object', async () => {
    const { store } = await mocked([
      (response) =>
        response.writeHead(200, { 'content-length': 9 }).write('half', () => response.destroy()),
    ])
    expect(await failureOf(store.get('k'))).toMatch(/^UNAVAILABLE .* broke off/)
  })

  it('gives up on a server that is silent, before or within its answer', async () => {
    const { store } = await mocked([() => {}, (response) => response.write('a')], { silenceMs: 30 })
    expect(await failureOf(store.get('k'))).toMatch(/^UNAVAILABLE .* silent/)
    expect(await failureOf(store.get('k'))).toMatch(/^UNAVAILABLE .* silent/)
  })

  it('names an endpoint that is down, or speaks no TLS', async () => {
    const { store, server } = await mocked([], { scheme: 'https' })
    expect(await failureOf(store.get('k'))).toMatch(/^INVALID .* begin with http:/)
    server.close()
    expect(await failureOf(store.get('k'))).toMatch(/^UNAVAILABLE .*ECONNREFUSED.*endpoint/)
  })
})

describe('listings of S3', () => {
  it('decodes entities, skips foreign names, and goes on after an empty page', async () => {
    const { store, seen } = await mocked([
      reply(200, listing(token('x+/=&amp;'), true)),
      reply(200, listing(entry('') + entry('1') + entry('not ours') + token('unused'))),
    ])
    const first = await store.list('f/', { after: 'f/0' })
    expect(first).toEqual({ objects: [], next: { token: 'x+/=&' } })
    expect(await store.list('f/', first.next ?? undefined)).toEqual({
      objects: [{ key: 'f/1', sizeBytes: 7 }],
      next: null,
    })
    expect(seen.map(({ request }) => request.url?.split('&').at(-1))).toEqual([
      'start-after=a%26b%20c%2Ff%2F0',
      'continuation-token=x%2B%2F%3D%26',
    ])
  })

  it.each([
    ['a web page', '<html>Please log in</html>'],
    ['nothing', ''],
    ['half a listing', listing(entry('1')).slice(0, -5)],
    ['a listing without IsTruncated', '<ListBucketResult></ListBucketResult>'],
    ['a page without a next one', listing(entry('1'), true)],
    ['a page that leads to itself', listing(token('same'), true)],
    ['keys out of order', listing(entry('2') + entry('1'))],
    ['other keys', listing('<Contents><Key>other</Key><Size>1</Size></Contents>')],
  ])('a failed listing never looks empty: %s', async (_, body) => {
    const { store } = await mocked([reply(200, body)])
    expect(await failureOf(store.list('f/', { token: 'same' }))).toMatch(/Cannot list s3:/)
  })
})

describe('errors of S3', () => {
  it.each([
    [reply(404, error('NoSuchBucket')), /^NO_STORE .*no bucket bucket/],
    [reply(404, '<html>Not found</html>'), /^OTHER .*backup.s3.endpoint/],
    [reply(403, error('InvalidAccessKeyId')), /^DENIED .*access.key.id/],
    [reply(403, error('SignatureDoesNotMatch')), /^DENIED .*secret.access.key/],
    [reply(403, error('RequestTimeTooSkewed')), /^DENIED .*clock/],
    [reply(403, error('AccessDenied')), /^DENIED .*s3:GetObject/],
    [reply(400, error('ExpiredToken')), /^DENIED .*expired/],
    [reply(400, error('RequestTimeout')), /^UNAVAILABLE/],
    [reply(400, error('X', '<Region>eu-west-1</Region>')), /^INVALID .*region=eu-west-1/],
    [reply(301, '', { 'x-amz-bucket-region': 'eu-west-2' }), /^INVALID .*region=eu-west-2/],
    [reply(307, '', { location: '/elsewhere' }), /^INVALID .*redirect/],
    [reply(429), /^UNAVAILABLE/],
    [reply(503, error('SlowDown')), /^UNAVAILABLE .*503 SlowDown/],
  ])('names the cause, after one request: %#', async (answer, wanted) => {
    const { store, seen } = await mocked([answer])
    expect(await failureOf(store.get('k'))).toMatch(wanted)
    expect(seen).toHaveLength(1)
  })

  it('a web page confirms no write and no deletion', async () => {
    const { store } = await mocked([reply(200, '<html>Please log in</html>')])
    expect(await failureOf(store.put('k', []))).toMatch(/^OTHER Cannot write/)
    expect(await failureOf(store.delete('k'))).toMatch(/^OTHER Cannot delete/)
  })

  it('secrets reach no message, though the server echoes them', async () => {
    const { store } = await mocked([
      (response, { headers }) => {
        const echo = `${headers.authorization}\n${Object.values(KEYS).join(' ')} the%2Btoken`
        response.writeHead(403).end(error('AccessDenied', `<Message>${echo}</Message>`))
      },
    ])
    const failure = await failureOf(store.get('k'))
    expect(failure).toContain('AWS4-HMAC-SHA256')
    expect(failure).not.toMatch(/the-id|the.secret|the(\+|%2B)token|[\da-f]{20}|\n/)
  })
})

describe('the settings of a store', () => {
  it.each<[string, S3Settings, Record<string, string>, string]>([
    ['s3://b', {}, {}, 'https://b.s3.us-east-1.amazonaws.com'],
    ['s3://b.c/p/', {}, { AWS_REGION: 'eu-west-1' }, 'https://s3.eu-west-1.amazonaws.com/b.c'],
    [
      's3://b',
      { region: 'cn-north-1' },
      { AWS_REGION: 'x' },
      'https://b.s3.cn-north-1.amazonaws.com.cn',
    ],
    ['s3://b', {}, { AWS_ENDPOINT_URL: 'http://s.test:9000/s3/' }, 'http://s.test:9000/s3/b'],
    ['s3://b', { endpoint: 'https://s.test', addressing: 'host' }, {}, 'https://b.s.test'],
  ])('computes the address of %s with %j and %j', (url, settings, env, wanted) => {
    expect(s3AddressOf(url, settings, env).bucketUrl).toBe(wanted)
  })

  it.each<[string, S3Settings]>([
    ['s3://id:hunter/2@bucket', {}],
    ['s3://bucket?secret=hunter', {}],
    ['s3://host:9000/bucket', {}],
    ['s3://bucket/../other', {}],
    ['s3://bucket', { endpoint: 'http://id:hunter@127.0.0.1' }],
    ['s3://bucket', { endpoint: 'localhost:9000' }],
    ['s3://bucket', { addressing: 'host' }],
    ['s3://bucket', { region: 'a.test/' }],
    ['s3://bucket', { sessionToken: 'hunter\n2' }],
    ['s3://bucket', { credentials: 'aws' }],
    ['s3://bucket', { credentialsFile: '/keys' }],
    ['s3://bucket', { kmsKeyId: 'k' }],
    ['s3://bucket', { serverSideEncryption: 'aws:kms', kmsKeyId: 'a\nb' }],
    ['s3://bucket', { serverSideEncryption: 'kms' as never }],
    ['https://id:hunter@s.test', {}],
    ['file://relative/path', {}],
    ['file:relative', {}],
    ['/no/scheme', {}],
  ])('refuses %s with %j, and repeats no password', async (url, settings) => {
    const s3 = { ...KEYS, endpoint: 'http://127.0.0.1:1', ...settings }
    const failure = await failureOf(openObjectStore({ url, s3 }))
    expect(failure).toMatch(/^INVALID Cannot open the store/)
    expect(failure).not.toContain('hunter')
  })

  it("takes keys from the environment, but not its token for another's key", async () => {
    const env = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b\n', AWS_SESSION_TOKEN: 'c' }
    expect(Object.values(await credentialSourceOf({}, env)())).toEqual(['a', 'b', 'c'])
    expect((await credentialSourceOf({ accessKeyId: 'x' }, env)()).sessionToken).toBeUndefined()
  })

  it('asks the AWS SDK only if the setting says so, and names its failure', async () => {
    const answers = [() => Promise.reject(new Error('no role')), () => Promise.resolve(KEYS)]
    const standIn = () => ({ defaultProvider: () => () => answers.shift()?.() })
    expect(() => credentialSourceOf({}, {}, standIn)).toThrow(/found no key/)
    const source = credentialSourceOf({ credentials: 'aws' }, {}, standIn)
    expect(await failureOf(source())).toMatch(/^DENIED .*no role/)
    expect([await source(), await source()]).toEqual([KEYS, KEYS])
    expect(() => credentialSourceOf({ credentials: 'aws' }, {}, () => undefined)).toThrow(
      /npm install @aws-sdk\/credential-provider-node/,
    )
  })

  it("keeps the AWS SDK's keys through failed refreshes, until they expire", async () => {
    vi.useFakeTimers({ toFake: ['Date'], now: 0 })
    onTestFinished(() => void vi.useRealTimers())
    let [isDown, askedCount] = [false, 0]
    const ask = async () => {
      askedCount += 1
      if (isDown) throw new Error('STS is down')
      const expiration = new Date(Date.now() + 60 * 60_000)
      return { ...KEYS, accessKeyId: `minute ${Date.now() / 60_000}`, expiration }
    }
    // Some releases of the SDK leave a rejection unhandled when a provider refreshes its own keys.
    const defaultProvider = () => {
      let first: ReturnType<typeof ask> | undefined
      return () => (first ? expect.unreachable('a provider was used again') : (first = ask()))
    }
    const source = credentialSourceOf({ credentials: 'aws' }, {}, () => ({ defaultProvider }))
    const keyAt = async (minute: number): Promise<string> => {
      vi.setSystemTime(minute * 60_000)
      const [{ accessKeyId }] = await Promise.all([source(), source()])
      await new Promise((resolve) => setImmediate(resolve))
      return accessKeyId
    }
    expect([await keyAt(0), await keyAt(54), askedCount]).toEqual(['minute 0', 'minute 0', 1])
    isDown = true
    expect([await keyAt(56), await keyAt(57), askedCount]).toEqual(['minute 0', 'minute 0', 3])
    expect(await failureOf(keyAt(61))).toMatch(/^DENIED .*STS is down/)
    isDown = false
    expect([await keyAt(62), await keyAt(120), await keyAt(121)]).toEqual([
      'minute 62',
      'minute 62',
      'minute 120',
    ])
  })
})
