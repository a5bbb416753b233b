/**
 * Restricts the default ports of an embedded node to the operating system user who runs it, because
 * the data directory is closed to other users too. A port that the program has configured, or that
 * requires a login, stays open to all users.
 */
import { LogLimiter, serveHttp } from '#foundation/io'
import type { Io, ListenOptions, Network } from '#foundation/io'
import { demandsLogin } from '#kafka/security/node'
import { readNodeConfig } from '../config/node-config.ts'
import { withProvidedValues } from '../config/provided.ts'
import type { PropertySource } from '../config/server-properties.ts'

type Restrict = <T extends ListenOptions>(options: T) => T

/**
 * Throws ConfigError.
 *
 * @param defaults the keys that the program has left to the node
 */
export function forOwnUser(
  io: Io,
  sources: readonly PropertySource[],
  defaults: PropertySource,
): Io {
  const { settings, listeners: plan } = readNodeConfig(withProvidedValues(sources, io))
  if (plan.listeners.every((listener) => demandsLogin(listener, settings))) return io
  const limiter = new LogLimiter(io.telemetry, io.clock)
  const restrict =
    (key: string): Restrict =>
    (options) => ({
      ...options,
      onOtherUser(reason: string) {
        const message = `Closed a connection, because ${reason}. Only this program's user and root may connect, unless the program sets ${key}`
        limiter.log('warn', 'connection.other_user', message)
      },
    })
  const isDefault = (key: string): boolean => defaults.properties.has(key)
  return {
    ...io,
    ...(isDefault('listeners') && { network: restricted(io.network, restrict('listeners')) }),
    ...(isDefault('http.listener') && {
      serveHttp: (address, load) => serveHttp(restrict('http.listener')(address), load),
    }),
  }
}

function restricted(network: Network, restrict: Restrict): Network {
  const { tls } = network
  return {
    ...network,
    listen: (options, accept) => network.listen(restrict(options), accept),
    ...(tls && {
      tls: { ...tls, listen: (options, accept) => tls.listen(restrict(options), accept) },
    }),
  }
}
