/** The S3 store against a real server. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createServer } from 'node:tls'

import { openStore } from '../../src/io/node/store/open-store.ts'
import { MAIN } from '../harness/command.ts'
import { run, runOk, temporaryFolder } from '../harness/processes.ts'
import { sharedS3, type S3Server } from '../harness/s3.ts'
import type { Suite } from '../harness/suite.ts'
import { issue, makeCa } from '../harness/tls/pki.ts'

export async function store(suite: Suite, { isLong }: { readonly isLong: boolean }): Promise<void> {
  const s3 = await sharedS3(suite)
  if (s3 === undefined) return

  await suite.check('store: S3 conforms to ObjectStore', async () => {
    // Signatures must hold for a prefix that needs escaping.
    const settings = s3.store("conform (it's a+b & ü=1)")
    // A page has 1,000 keys.
    const env = { TEST_S3_STORE: JSON.stringify(settings), TEST_S3_OBJECTS: isLong ? '1003' : '20' }
    const args = ['run', '--config', 'test/backup/vitest.config.ts']
    await runOk(process.execPath, ['node_modules/vitest/vitest.mjs', ...args], { env })
  })

  await suite.check('store: a pack of 16 MiB comes back equal', async () => {
    const pack = randomBytes(16 * 1024 * 1024)
    const opened = await s3.open('large')
    await opened.put('pack', [pack.subarray(0, 1000), pack.subarray(1000)])
    assert.ok((await opened.get('pack'))?.equals(pack))
    opened.close()
  })

  await suite.check(
    'store: a wrong key, a wrong secret and a missing right are named',
    async () => {
      const { url, s3: right } = s3.store('keys')
      const refusals = [
        [{ accessKeyId: 'unknown' }, /check backup\.s3\.access\.key\.id/],
        [{ secretAccessKey: 'wrong' }, /check backup\.s3\.secret\.access\.key/],
        [s3.store('keys', 'reader').s3, /the right s3:PutObject/],
      ] as const
      for (const [wrong, message] of refusals) {
        const opened = await openStore({ url, s3: { ...right, ...wrong } })
        await assert.rejects(opened.put('a', [Buffer.from('a')]), { code: 'DENIED', message })
        opened.close()
      }
    },
  )

  await suite.check('store: HTTPS needs a trusted certificate', () => overTls(s3))
}

/** Also takes the key and the endpoint from the environment. */
async function overTls(s3: S3Server): Promise<void> {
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
}
