/** Creates the client of a library (job queue or replicated log) from the user's options. */
import type { nodeClientIo } from '#foundation/io'
import { parseBootstrap } from '../address.ts'
import { ClusterClient } from '../cluster-client.ts'
import { ConnectionPool } from '../connection-pool.ts'
import { securityOf } from './security.ts'
import { TEST_CLOCK } from './test-clock.ts'
import type { ConnectionOptions } from './types.ts'

const pools = new Map<string, ConnectionPool>()

interface ClientSettings {
  readonly io: ReturnType<typeof nodeClientIo>
  readonly clientId: string
  readonly timeoutMs: number
  /** It lives in a simulated world, whose addresses and connections no other client can use. */
  readonly isSimulated?: boolean
}

/**
 * A client that shares its connections with all others of the process that have the same brokers,
 * credentials and settings. It connects at its first request. Throws if the options are invalid.
 *
 * @param action follows "Cannot"
 */
export function sharedClient(
  action: string,
  options: ConnectionOptions,
  { io, clientId, timeoutMs, isSimulated }: ClientSettings,
): ClusterClient {
  const { brokers, tls, sasl, properties } = options
  const addresses = parseBootstrap([brokers].flat().join(','))
  const security = securityOf(action, options, io)
  if (isSimulated) return new ClusterClient(io, addresses, timeoutMs, clientId, security)
  // Build the key from the individual fields. If the objects were stringified whole, a getter or a
  // `toJSON` could give different credentials the same key.
  const pems = typeof tls === 'object' ? [tls.ca, tls.cert, tls.key] : tls
  const login = [sasl?.mechanism, sasl?.username, sasl?.password, Object.entries(properties ?? {})]
  const key = JSON.stringify([addresses, pems, login, clientId, timeoutMs, TEST_CLOCK in options])
  const pool = pools.getOrInsertComputed(key, () => new ConnectionPool(() => pools.delete(key)))
  return new ClusterClient(io, addresses, timeoutMs, clientId, security, pool)
}
