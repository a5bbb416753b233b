/** Reads the keys of Confluent's serializers (`SchemaRegistryClientConfig`) in the file of `--command-config`. */
import { nodeIo } from '#foundation/io'
import type { TlsClientOptions } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { readClientSecurity } from '#kafka/security'
import type { RegistryLogin } from '#client/registry'

export interface RegistryConfig {
  readonly url: string | undefined
  readonly login: RegistryLogin
  /** From the keys `schema.registry.ssl.*`. Null means the system's trust. */
  readonly tls: TlsClientOptions | null
}

const PREFIX = 'schema.registry.'

export function readRegistryConfig(lookup: KeyLookup, keys: readonly string[]): RegistryConfig {
  const either = (key: string): string | undefined => lookup(`${PREFIX}${key}`) || lookup(key)
  const ofTls: KeyLookup = (key) => (key === 'security.protocol' ? 'SSL' : lookup(PREFIX + key))
  const hasTls = keys.some((key) => key.startsWith(`${PREFIX}ssl.`))
  return {
    url: lookup(`${PREFIX}url`) || undefined,
    login: { userInfo: either('basic.auth.user.info'), token: either('bearer.auth.token') },
    tls: hasTls ? (readClientSecurity(ofTls, nodeIo()).tls ?? null) : null,
  }
}
