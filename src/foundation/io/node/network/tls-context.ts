/**
 * Translates the TLS options of the network interface for `node:tls`, which loads at its first use.
 */
import type { ConnectionOptions, SecureContext, SecureContextOptions } from 'node:tls'
import type { TlsClientOptions, TlsOptions } from '../../tls.ts'

export function secureContextOptions(options: TlsOptions): SecureContextOptions {
  const { identity, trusted, versions, ciphers } = options
  return {
    ...(identity === null ? {} : { key: identity.key, cert: identity.chain.join('\n') }),
    ...(trusted === null ? {} : { ca: [...trusted] }),
    ...(ciphers.length === 0 ? {} : { ciphers: ciphers.join(':'), dhparam: 'auto' }),
    minVersion: versions.includes('TLSv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: versions.includes('TLSv1.3') ? 'TLSv1.3' : 'TLSv1.2',
    honorCipherOrder: true,
    // As in Java, every certificate of a trust store is trusted, even if it is not a root.
    allowPartialTrustChain: true,
    // A resumed session skips the check of the certificate, and saves almost no time.
    secureOptions: process.getBuiltinModule('node:crypto').constants.SSL_OP_NO_TICKET,
  }
}

const contexts = new WeakMap<TlsClientOptions, SecureContext>()

/** Throws if OpenSSL refuses the options, for example a key that is too short. */
function clientContextOf(options: TlsClientOptions): SecureContext {
  const context =
    contexts.get(options) ??
    process.getBuiltinModule('node:tls').createSecureContext(secureContextOptions(options))
  contexts.set(options, context)
  return context
}

export function connectionOptions(options: TlsClientOptions): ConnectionOptions {
  return {
    secureContext: clientContextOf(options),
    // Set explicitly, so that NODE_TLS_REJECT_UNAUTHORIZED has no effect.
    rejectUnauthorized: true,
    ...(options.checksHostName ? {} : { checkServerIdentity: () => undefined }),
  }
}
