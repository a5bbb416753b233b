/** PKCS12 files as `openssl pkcs12 -export` writes them. Many people make their Java stores so. */
import { deepEqual, throws } from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'vitest'
import { nodeDisk } from '#foundation/io'
import { readClientTls, StoreReader } from '#kafka/security/tls'
import type { Settings } from '../../harness/broker.ts'
import { runOk, temporaryFolder } from '../../harness/processes.ts'
import { issue, makeCa, storeFiles } from '../../harness/tls/pki.ts'

const VARIANTS = [
  { flags: '-export', password: 'secret' },
  { flags: '-export', password: 'gehéim€' },
  { flags: '-export', password: '' },
  { flags: '-export -legacy', password: 'gehéim€' },
  { flags: '-export -legacy', password: '' },
  { flags: '-export -macalg sha512 -noiter -nomaciter', password: 'secret' },
  { flags: '-export -keypbe NONE -certpbe NONE', password: 'secret' },
  { flags: '-export -nomac', password: 'secret' },
]

/** Declares the tests. */
export function opensslTests(): void {
  const ca = makeCa('ca')
  const pem = storeFiles(issue(ca, 'CN=node'), ca)
  const folder = temporaryFolder('openssl')
  const read = (settings: Settings) =>
    readClientTls((key) => settings[key], new StoreReader(nodeDisk))
  for (const { flags, password } of VARIANTS) {
    const convert = async (store: string, ...more: string[]): Promise<Settings> => {
      const [location, file] = [`ssl.${store}.location`, join(folder, store)]
      const files = ['-in', pem[location] ?? '', '-out', file, '-passout', `pass:${password}`]
      await runOk('openssl', ['pkcs12', ...flags.split(' '), ...files, ...more])
      return { [location]: file, [`ssl.${store}.password`]: password }
    }
    test(`openssl pkcs12 ${flags}, password '${password}'`, async () => {
      const stores = { ...(await convert('keystore')), ...(await convert('truststore', '-nokeys')) }
      deepEqual(read(stores), read(pem))
      throws(() => read({ ...stores, 'ssl.keystore.password': 'wrong' }), /password is wrong/)
    })
  }
}
