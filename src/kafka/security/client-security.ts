/** Reads the TLS and SASL settings of a client or a node from Kafka's client configuration keys. */
import { securityProtocolIds } from '#kafka/metadata'
import type { KeyLookup } from '#kafka/metadata'
import type { ClientSecurity } from '#kafka/rpc'
import { SecurityConfigError } from './config-error.ts'
import { readClientSasl } from './sasl/client-settings.ts'
import type { LoginIo } from './sasl/client-settings.ts'
import { usesSasl } from './sasl/listener-settings.ts'
import { readClientTls, usesTls } from './tls/settings.ts'
import { StoreReader } from './tls/stores/store-reader.ts'

/** Throws {@link SecurityConfigError}. */
export function readClientSecurity(lookup: KeyLookup, io: LoginIo): ClientSecurity {
  const protocol = (lookup('security.protocol') ?? 'PLAINTEXT').trim().toUpperCase()
  const known = Object.keys(securityProtocolIds)
  if (!known.includes(protocol)) {
    throw new SecurityConfigError(
      `Cannot set security.protocol: found '${protocol}', wanted one of ${known.join(', ')}`,
    )
  }
  return {
    tls: usesTls(protocol) ? readClientTls(lookup, new StoreReader(io.disk)) : null,
    sasl: usesSasl(protocol) ? readClientSasl(lookup, io) : null,
  }
}
