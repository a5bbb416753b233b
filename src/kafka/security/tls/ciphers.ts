/** Reads the TLS versions and cipher suites of a configuration. */
import { withoutSecrets } from '#foundation/base'
import type { TlsOptions, TlsVersion } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { SecurityConfigError } from '../config-error.ts'

const VERSIONS: readonly TlsVersion[] = ['TLSv1.2', 'TLSv1.3']
/** Many configurations still list these. They are never offered, as in today's Java. */
const OLD_VERSIONS = ['TLSv1', 'TLSv1.1', 'SSLv3', 'SSLv2Hello']
/** Java and OpenSSL use the same names for the suites of TLS 1.3. */
const SUITE_OF_1_3 = /^TLS_(AES_128_GCM_SHA256|AES_256_GCM_SHA384|CHACHA20_POLY1305_SHA256)$/
const SUITE_OF_1_2 =
  /^(ECDHE-ECDSA-|ECDHE-RSA-|DHE-RSA-)?(AES(128|256)(-GCM)?-SHA(256|384)?|CHACHA20-POLY1305)$/

/** Throws {@link SecurityConfigError}. */
export function readCiphers(lookup: KeyLookup): Pick<TlsOptions, 'versions' | 'ciphers'> {
  const listOf = (key: string): string[] => lookup(key)?.match(/[^\s,:]+/g) ?? []
  const named = listOf('ssl.enabled.protocols')
  const enabled = VERSIONS.filter((version) => named.length === 0 || named.includes(version))
  const isKnown = (name: string): boolean => [...VERSIONS, ...OLD_VERSIONS].includes(name)
  if (enabled.length === 0 || !named.every(isKnown)) {
    throw new SecurityConfigError(
      `Cannot set ssl.enabled.protocols: found '${withoutSecrets(named.join())}', wanted TLSv1.2, TLSv1.3 or both`,
    )
  }
  const ciphers = listOf('ssl.cipher.suites').map(openSslName)
  // As in Java, a version is off if the list has no suite for it.
  const covered = ciphers.map((name) => (SUITE_OF_1_3.test(name) ? 'TLSv1.3' : 'TLSv1.2'))
  const versions = enabled.filter((version) => ciphers.length === 0 || covered.includes(version))
  if (versions.length === 0) {
    throw new SecurityConfigError(
      `Cannot set ssl.cipher.suites: found no suite for ${enabled.join()} (ssl.enabled.protocols)`,
    )
  }
  return { versions, ciphers }
}

/** Node accepts Java's names of TLS 1.2 suites without an error, but then no handshake works. */
function openSslName(suite: string): string {
  if (SUITE_OF_1_3.test(suite)) return suite
  const name = suite
    .replaceAll(/^TLS_(RSA_)?|WITH_|CBC_|(?<=AES)_|(?<=POLY1305)_SHA256$/g, '')
    .replaceAll('_', '-')
  if (SUITE_OF_1_2.test(name)) return name
  throw new SecurityConfigError(
    `Cannot set ssl.cipher.suites: found '${withoutSecrets(suite)}', wanted a suite with AES or ChaCha20, such as TLS_AES_256_GCM_SHA384 or TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384`,
  )
}
