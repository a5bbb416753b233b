/**
 * TLS with Java as the judge: its principals, its stores, and its client.
 *
 * @module-tag long
 */
import { deepEqual, equal, match, throws } from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, test } from 'vitest'
import { nodeDisk } from '#foundation/io'
import { readClientTls, StoreReader } from '#kafka/security/tls'
import { javaToolOk } from '../../harness/apache.ts'
import { testsApache, type Settings } from '../../harness/broker.ts'
import { eventually } from '../../harness/eventually.ts'
import { startInProcess } from '../../harness/in-process-node.ts'
import type { InProcessNode } from '../../harness/in-process-node.ts'
import { runOk, temporaryFolder } from '../../harness/processes.ts'
import { Tools } from '../tools/tools.ts'
import { opensslTests } from './openssl.ts'
import { comparePrincipals } from './principals.ts'

/** JKS, today's PKCS12, and the PKCS12 of Java 8. */
const FORMATS = ['jks', 'p12', 'old']

if (!testsApache) {
  test("subjects and mapping rules give Java's users", comparePrincipals)
  describe('stores of openssl', opensslTests)
  describe('stores of keytool', keytoolTests)
}

function keytoolTests(): void {
  const folder = temporaryFolder('stores')
  beforeAll(() => makeStores(folder))
  for (const format of FORMATS) {
    test(`stores of format ${format} are read`, () => checkFormat(folder, format))
  }
  test('kafka-configs replaces a key store over mutual TLS', async () => {
    const node = await startInProcess({
      listeners: 'SSL://127.0.0.1:0',
      'inter.broker.listener.name': 'SSL',
      'ssl.client.auth': 'required',
      ...storeSettings(folder, 'rsa', 'jks'),
    })
    try {
      await replaceStore(node, folder)
    } finally {
      await node.stop()
    }
  })
}

async function makeStores(cwd: string): Promise<void> {
  const common = `-J-XX:TieredStopAtLevel=1 -genkeypair -startdate -1d -keystore all.jks -storetype JKS -storepass store-secret -keypass store-secret`
  for (const entry of [
    '-alias ca -keyalg EC -dname CN=ca -ext bc:c',
    '-alias rsa -keyalg RSA -keysize 2048 -dname CN=node -signer ca -ext san=ip:127.0.0.1',
    '-alias ec -keyalg EC -dname CN=node -signer ca -ext san=ip:127.0.0.1',
  ]) {
    await runOk('keytool', `${common} ${entry}`.split(' '), { cwd })
  }
  await javaToolOk(join(import.meta.dirname, 'Stores.java'), FORMATS, { cwd })
}

function storeSettings(folder: string, alias: string, format: string): Settings {
  return {
    'ssl.keystore.location': join(folder, `${alias}.${format}`),
    'ssl.keystore.password': 'store-secret',
    'ssl.key.password': 'key-secret',
    'ssl.truststore.location': join(folder, `ca.${format}`),
    'ssl.truststore.password': 'store-secret',
  }
}

function checkFormat(folder: string, format: string): void {
  const stores = new StoreReader(nodeDisk)
  const read = (settings: Settings) => readClientTls((key) => settings[key], stores)
  for (const alias of ['rsa', 'ec']) {
    const options = read(storeSettings(folder, alias, format))
    equal(options.identity?.chain.length, 2)
    deepEqual(options.trusted, options.identity.chain.slice(1))
    deepEqual(options, read(storeSettings(folder, alias, 'jks')))
  }
  const good = storeSettings(folder, 'ec', format)
  throws(() => read({ ...good, 'ssl.keystore.password': 'wrong' }), /store password is wrong/)
  throws(() => read({ ...good, 'ssl.key.password': 'wrong' }), /ssl.key.password is wrong/)
  throws(() => read(storeSettings(folder, 'ca', format)), /holds no private key/)
  const whole = readFileSync(join(folder, `ec.${format}`))
  equal(whole.includes('2a864886f70d010c0106', 0, 'hex'), format === 'old', 'it uses RC2')
  writeFileSync(join(folder, `cut.${format}`), whole.subarray(0, -100))
  throws(() => read(storeSettings(folder, 'cut', format)), /damaged/)
}

async function replaceStore(node: InProcessNode, folder: string): Promise<void> {
  const tools = new Tools(`127.0.0.1:${node.port('SSL')}`)
  const configs = (args: string[], more: Settings = {}) => {
    const file = join(folder, 'client.properties')
    const client = { 'security.protocol': 'SSL', ...storeSettings(folder, 'ec', 'p12'), ...more }
    writeFileSync(
      file,
      Object.entries(client)
        .map((pair) => pair.join('='))
        .join('\n'),
    )
    return tools.attempt('configs', ['--command-config', file, '--broker', '1', ...args])
  }
  const prefix = 'listener.name.ssl.ssl.keystore'
  const change = (name: string) => {
    const values = `${prefix}.location=${join(folder, name)},${prefix}.password=store-secret`
    return configs(['--alter', '--add-config', values])
  }
  match((await change('ca.p12')).stderr, /holds no private key/)
  equal((await change('ec.old')).code, 0)
  await eventually('the reload', () => node.log.find((line) => line.includes('tls.reloaded')))
  // Only the new key fits this suite.
  const { stdout } = await configs(['--describe'], {
    'ssl.enabled.protocols': 'TLSv1.2',
    'ssl.cipher.suites': 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  })
  match(stdout, /keystore.location=\S+ec.old sensitive=false/)
  match(stdout, /keystore.password=null sensitive=true/)
}
