/** JKS and PKCS12 are tested in test/apache/tls, where Java writes them. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { World } from '#foundation/simulated'
import { readServerTls, StoreReader } from '#kafka/security/tls'
import { nodeProperties } from '../../../src/app/testing/local/node-config.ts'
import type { Settings } from '../../harness/broker.ts'
import type { Identity } from '../../harness/tls/pki.ts'
import { app, ca, otherCa, server } from './nodes.fixture.ts'

const key = createPrivateKey(server.key)
const encrypted = (type: 'pkcs8' | 'sec1', cipher: string): string =>
  key.export({ format: 'pem', type, cipher, passphrase: 'canary' })
const pemOf = ({ certificate }: Identity): string => new X509Certificate(certificate).toString()
const INLINE = { 'ssl.keystore.key': server.key, 'ssl.keystore.certificate.chain': pemOf(server) }
const FILE = { 'ssl.keystore.location': '/store' }

function read(settings: Settings, file = '') {
  const { disk } = new World({ seed: 1 }).machine('node').process('test').io
  disk.writeFile('/store', Buffer.from(file))
  return readServerTls((name) => settings[name], new StoreReader(disk))
}

test.each<[string, (pem: string) => string]>([
  ['Windows line ends', (pem) => `\ufeff${pem.replaceAll('\n', '\r\n')}`],
  ['blanks for line ends', (pem) => pem.replaceAll('\n', ' ')],
  ['no line ends', (pem) => pem.replaceAll('\n', '')],
  ['a backslash and n for line ends', (pem) => pem.replaceAll('\n', '\\n')],
  ['Bag Attributes', (pem) => pem.replaceAll('-----BEGIN', 'Bag Attributes\n  localKeyID: 54\n$&')],
])('PEM with %s is read from a file and inline, with any kind of key', (_, change) => {
  const identity = {
    key: key.export({ format: 'pem', type: 'pkcs8' }),
    chain: [server, ca].map(pemOf),
  }
  const unordered = [otherCa, ca, server].map(pemOf)
  const chain = change(unordered.join(''))
  const shared = { 'ssl.key.password': 'canary', 'ssl.truststore.certificates': chain }
  const keys = ['aes-256-cbc', 'des-ede3-cbc'].flatMap((it) => [
    encrypted('pkcs8', it),
    encrypted('sec1', it),
  ])
  for (const text of [server.key, ...keys].map(change)) {
    for (const source of [
      FILE,
      { 'ssl.keystore.key': text, 'ssl.keystore.certificate.chain': chain },
      { 'ssl.key.pem': text, 'ssl.certificate.location': '/store' },
    ]) {
      expect(read({ ...shared, ...source }, chain + text)).toMatchObject({
        identity,
        trusted: unordered,
      })
    }
  }
})

test.each<[string, Settings]>([
  ['without a key', {}],
  ['needs ssl.keystore.password', FILE],
  ['is not PEM, PKCS12 or JKS', { ...FILE, 'ssl.keystore.password': 'canary' }],
  ['without ssl.keystore.location', { 'ssl.keystore.password': 'canary' }],
  [
    'a PEM store has no password',
    { ...FILE, 'ssl.keystore.type': 'pem', 'ssl.keystore.password': 'canary' },
  ],
  ['Cannot set both', { ...FILE, ...INLINE }],
  ['wanted a path', { 'ssl.keystore.location': server.key }],
  ['must end in a backslash', { ...INLINE, 'ssl.keystore.key': '-----BEGIN PRIVATE KEY-----' }],
  ['the key has no certificate', { 'ssl.keystore.key': server.key }],
  ['without its private key', { ...INLINE, 'ssl.keystore.key': '' }],
  ['no certificate belongs', { ...INLINE, 'ssl.keystore.key': app.key }],
  [
    'ssl.key.password is wrong',
    { ...INLINE, 'ssl.keystore.key': encrypted('pkcs8', 'aes-128-cbc') },
  ],
  [
    'Cannot read ssl.truststore.certificates',
    { ...INLINE, 'ssl.truststore.certificates': 'canary' },
  ],
  ['holds no certificate', { ...INLINE, 'ssl.truststore.certificates': app.key }],
  ['ssl.keystore.type', { ...INLINE, 'ssl.keystore.type': 'PKCS11' }],
  ['ssl.enabled.protocols', { ...INLINE, 'ssl.enabled.protocols': 'TLSv1.1' }],
  ['ssl.cipher.suites', { ...INLINE, 'ssl.cipher.suites': 'TLS_RSA_WITH_NULL_SHA256' }],
  ['ssl.engine.factory.class', { ...INLINE, 'ssl.engine.factory.class': 'com.example.Engine' }],
])('bad settings are refused without showing a secret: %s', (reason, settings) => {
  expect(() => read(settings, 'canary')).toThrow(reason)
  expect(() => read(settings, 'canary')).not.toThrow(/canary|BEGIN/)
})

test('a path that is a key in base64 is not repeated', () => {
  const settings = { 'ssl.keystore.location': btoa(server.key) }
  expect(() => read(settings)).toThrow(
    /^Cannot set ssl.keystore.location: found PEM, wanted a path$/,
  )
})

test('a test cluster says that only its options turn on TLS and SASL', () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const config = { 'security.inter.broker.protocol': 'SSL' }
  expect(() => nodeProperties(1, null, { config }, null)).toThrow('only from the options')
  const authorizer = { 'authorizer.class.name': 'StandardAuthorizer' }
  expect(() => nodeProperties(1, null, { config: authorizer }, null)).toThrow('all User:ANONYMOUS')
  nodeProperties(1, null, { config: { 'ssl.client.auth': 'required' } }, null)
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/ssl.client.auth.*only from the options/))
})
