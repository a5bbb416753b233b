/** The S3 store against a real server. */
import assert from 'node:assert/strict'
import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createServer } from 'node:tls'
import { afterAll, beforeAll, test } from 'vitest'

import { nodeIo } from '#foundation/io'
import { storeConformance } from '../../src/foundation/io/conformance/object-store.suite.ts'
import { openObjectStore } from '../../src/foundation/io/node/store/open-store.ts'
import { MAIN } from '../harness/command.ts'
import { byDepth } from '../harness/depth.ts'
import { run, temporaryFolder } from '../harness/processes.ts'
import { startS3, type S3Server } from '../harness/s3.ts'
import { issue, makeCa } from '../harness/tls/pki.ts'

const io = nodeIo()
let s3: S3Server

beforeAll(async () => {
  s3 = await startS3()
})
afterAll(() => s3.stop())

storeConformance('S3', () => ({ io, other: io, root: '', run: (body) => body(), close() {} }), {
  // Signatures must hold for a prefix that needs escaping.
  empty: () => s3.open(`conform (it's a+b & ü=1)/${randomUUID()}`),
  missing: () => openObjectStore({ ...s3.store(''), url: 's3://no-such-bucket' }),
  // A page has 1,000 keys.
  manyObjects: byDepth(20, 20, 1003),
})

test('store: a pack of 16 MiB comes back equal', async () => {
  const pack = randomBytes(16 * 1024 * 1024)
  const opened = await s3.open('large')
  await opened.put('pack', [pack.subarray(0, 1000), pack.subarray(1000)])
  assert.ok((await opened.get('pack'))?.equals(pack))
  opened.close()
})

test('store: a wrong key, a wrong secret and a missing permission are named', async () => {
  const { url, s3: right } = s3.store('keys')
  const refusals = [
    [{ accessKeyId: 'unknown' }, /check backup\.s3\.access\.key\.id/],
    [{ secretAccessKey: 'wrong' }, /check backup\.s3\.secret\.access\.key/],
    [s3.store('keys', 'reader').s3, /the permission s3:PutObject/],
  ] as const
  for (const [wrong, message] of refusals) {
    const opened = await openObjectStore({ url, s3: { ...right, ...wrong } })
    await assert.rejects(opened.put('a', [Buffer.from('a')]), { code: 'DENIED', message })
    opened.close()
  }
})

// Also takes the key and the endpoint from the environment.
test('store: HTTPS needs a trusted certificate', async () => {
  const ca = makeCa('Private')
  const caFile = join(temporaryFolder('ca'), 'ca.pem')
  writeFileSync(caFile, ca.certificate)
  const { key, certificate: cert } = issue(ca, 'CN=store')
  const front = createServer({ key, cert }, (socket) => {
    pipeline(socket, connect(Number(new URL(s3.endpoint).port), '127.0.0.1'), socket, () => {})
  })
  await once(front.listen(0, '127.0.0.1'), 'listening')
  const { url, s3: settings } = s3.store('nothing')
  const list = (NODE_EXTRA_CA_CERTS?: string) =>
    run(process.execPath, [MAIN, 'backup', 'list', '--from', url], {
      env: {
        NODE_EXTRA_CA_CERTS,
        AWS_ENDPOINT_URL_S3: `https://127.0.0.1:${(front.address() as AddressInfo).port}`,
        AWS_ACCESS_KEY_ID: settings.accessKeyId,
        AWS_SECRET_ACCESS_KEY: settings.secretAccessKey,
        AWS_SESSION_TOKEN: undefined,
      },
    })
  const [untrusted, trusted] = await Promise.all([list(), list(caFile)]).finally(() =>
    front.close(),
  )
  assert.match(untrusted.stderr, /not trusted.*NODE_EXTRA_CA_CERTS/)
  assert.match(trusted.stderr, /no archive/i)
})
