/**
 * Reads the `ssl.*` keys of a listener or a client (DefaultSslEngineFactory in Apache Kafka). The
 * functions throw {@link SecurityConfigError}.
 */
import { withoutSecrets } from '#foundation/base'
import type { TlsClientOptions, TlsOptions, TlsServerOptions } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { SecurityConfigError } from '../config-error.ts'
import { readCiphers } from './ciphers.ts'
import type { StoreReader, StoreSource } from './stores/store-reader.ts'

/** The keys that can hold each part. Java's come first, then librdkafka's. */
const SOURCE_KEYS = {
  key: ['ssl.keystore.location', 'ssl.keystore.key', 'ssl.key.location', 'ssl.key.pem'],
  chain: ['ssl.keystore.certificate.chain', 'ssl.certificate.location', 'ssl.certificate.pem'],
  trust: [
    'ssl.truststore.location',
    'ssl.truststore.certificates',
    'ssl.ca.location',
    'ssl.ca.pem',
  ],
} as const

/** Keys that we do not implement, each with the values that ask for nothing more than we do. */
const UNSUPPORTED: Readonly<Record<string, RegExp>> = {
  'ssl.engine.factory.class': /\.DefaultSslEngineFactory$/,
  'ssl.provider': /^SunJSSE$/,
  'ssl.keymanager.algorithm': /^((New)?SunX509|PKIX)$/i,
  'ssl.trustmanager.algorithm': /^(SunX509|PKIX)$/i,
  'security.providers': /^$/,
  'ssl.crl.location': /^$/,
  'enable.ssl.certificate.verification': /^true$/i,
  // KAFKA_TLS_CLIENT_AUTH of bitnami's image.
  'tls.client.auth': /^none$/i,
}

export function usesTls(protocol: string): boolean {
  return protocol === 'SSL' || protocol === 'SASL_SSL'
}

export function readServerTls(lookup: KeyLookup, stores: StoreReader): TlsServerOptions {
  const options = readTls(lookup, stores)
  const clientAuth = choice(lookup, 'ssl.client.auth', ['none', 'requested', 'required'])
  if (options.identity === null) {
    throw new SecurityConfigError(
      'Cannot serve TLS without a key: set ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain',
    )
  }
  if (clientAuth !== 'none' && options.trusted === null) {
    throw new SecurityConfigError(
      `Cannot set ssl.client.auth to ${clientAuth} without a trust store, because then every public CA could create users: set ssl.truststore.location or ssl.truststore.certificates`,
    )
  }
  return { ...options, clientAuth }
}

export function readClientTls(lookup: KeyLookup, stores: StoreReader): TlsClientOptions {
  const options = readTls(lookup, stores)
  const key = 'ssl.endpoint.identification.algorithm'
  const isOff = lookup(key)?.trim() === '' || choice(lookup, key, ['https', 'none']) === 'none'
  const newest = choice(lookup, 'ssl.protocol', ['TLSv1.3', 'TLSv1.2', 'TLS', 'SSL'])
  const isCapped = newest === 'TLSv1.2' && options.versions.includes(newest)
  return { ...options, versions: isCapped ? [newest] : options.versions, checksHostName: !isOff }
}

function readTls(lookup: KeyLookup, stores: StoreReader): TlsOptions {
  for (const [key, harmless] of Object.entries(UNSUPPORTED)) {
    const value = lookup(key)?.trim()
    if (!value || harmless.test(value)) continue
    throw new SecurityConfigError(
      `Cannot set ${key}: Highwater does not support '${withoutSecrets(value)}'`,
    )
  }
  const identity = readIdentity(lookup, stores)
  return { identity, trusted: readTrusted(lookup, stores), ...readCiphers(lookup) }
}

function readIdentity(lookup: KeyLookup, stores: StoreReader): TlsOptions['identity'] {
  const [key, chain] = [sourceOf(lookup, 'key'), sourceOf(lookup, 'chain')]
  const password = storePassword(lookup, key, 'ssl.keystore.password', 'ssl.keystore.type')
  if (key !== null) return stores.identity(key, chain, password, lookup('ssl.key.password')?.trim())
  if (chain === null) return null
  throw new SecurityConfigError(
    `Cannot set ${chain.key} without its private key: set ssl.keystore.key or ssl.key.location`,
  )
}

function readTrusted(lookup: KeyLookup, stores: StoreReader): TlsOptions['trusted'] {
  const source = sourceOf(lookup, 'trust')
  const password = storePassword(lookup, source, 'ssl.truststore.password', 'ssl.truststore.type')
  // 'probe' is librdkafka's word for the public CAs.
  if (source === null || (source.key === 'ssl.ca.location' && source.value === 'probe')) return null
  return stores.trusted(source, password)
}

function storePassword(
  lookup: KeyLookup,
  source: StoreSource | null,
  key: string,
  typeKey: string,
): string | undefined {
  const type = choice(lookup, typeKey, ['JKS', 'PKCS12', 'PEM'])
  const password = lookup(key)?.trim()
  if (!password || (source !== null && type !== 'PEM')) return password
  throw new SecurityConfigError(
    source === null
      ? `Cannot set ${key} without ${key.replace('password', 'location')}`
      : `Cannot set ${key}: a PEM store has no password. An encrypted key takes ssl.key.password`,
  )
}

/** The key that holds this part, with its value. An empty value counts as not set. */
export function sourceOf(lookup: KeyLookup, part: keyof typeof SOURCE_KEYS): StoreSource | null {
  const all = SOURCE_KEYS[part].map((key) => ({ key, value: lookup(key)?.trim() ?? '' }))
  const [first = null, second] = all.filter(({ value }) => value !== '')
  if (second === undefined) return first
  throw new SecurityConfigError(`Cannot set both ${first?.key} and ${second.key}: remove one`)
}

/** One of `allowed`, in any letter case. The first is the default. */
function choice<const T extends string>(lookup: KeyLookup, key: string, allowed: [T, ...T[]]): T {
  const value = lookup(key)?.trim() || allowed[0]
  const found = allowed.find((one) => one.toLowerCase() === value.toLowerCase())
  if (found !== undefined) return found
  throw new SecurityConfigError(
    `Cannot set ${key}: found '${withoutSecrets(value)}', wanted one of ${allowed.join(', ')}`,
  )
}
