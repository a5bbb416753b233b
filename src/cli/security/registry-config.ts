/** Reads the keys of Confluent's serializers (`SchemaRegistryClientConfig`) in the file of `--command-config`. */
import type { RegistryLogin } from '../../client/registry/index.ts'
import { nodeIo } from '../../io/index.ts'
import type { TlsClientOptions } from '../../io/index.ts'
import type { KeyLookup } from '../../metadata/index.ts'
import { readClientSecurity } from '../../security/index.ts'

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
