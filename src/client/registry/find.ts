/**
 * Finds the registry that a Highwater cluster serves itself, by the brokers' `schema.registry.listener`.
 * It asks only the hosts of brokers, and logs in only over HTTPS or loopback.
 */
import { someOf } from '#foundation/base'
import { isLoopback, isPrivateUrl } from '#foundation/io'
import type { Address } from '../address.ts'
import { brokerSettings } from '../admin/effective-configs.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError, isRetriable } from '../errors.ts'
import { httpUrl } from '../http/address.ts'
import { httpAddressOf } from '../http/node-http.ts'
import { authorizationOf } from './access.ts'
import type { RegistryLogin } from './access.ts'
import { SchemaRegistry } from './registry.ts'
import { REFUSALS, RegistryError } from './requests.ts'
import type { RegistryOptions } from './requests.ts'

const LISTENER = 'schema.registry.listener'
const IS_OFF = `it is off, until a broker starts with --set ${LISTENER}=127.0.0.1:8081`

export interface Search extends Omit<RegistryOptions, 'access'> {
  /** The addresses by which the user has named the cluster. */
  readonly bootstrap: readonly Address[]
  /** If it is empty, the client's own login is used. */
  readonly login: RegistryLogin
}

type Place = { readonly url: string } | { readonly obstacle: string }

/** Resolves with the registry, or with the reason why there is none. Rejects if the cluster or the login fails. */
export async function findRegistry(
  client: ClusterClient,
  search: Search,
): Promise<SchemaRegistry | string> {
  const { brokers, clusterId } = await client.metadata([])
  const isHere = search.bootstrap.every(({ host }) => isLoopback(host))
  const places = await Promise.all(
    brokers.map(async ({ nodeId, host }) => {
      const listener = await listenerOf(client, nodeId)
      return typeof listener === 'string' ? placeOf(listener, host, isHere) : listener
    }),
  )
  const obstacles = new Set(places.flatMap((it) => ('obstacle' in it ? it.obstacle : [])))
  const login = authorizationOf(search.login) ?? client.security?.sasl?.httpAuthorization ?? null
  for (const url of new Set(places.flatMap((it) => ('url' in it ? it.url : [])))) {
    const clientWith = (authorization: typeof login): SchemaRegistry =>
      new SchemaRegistry({ ...search, access: [{ url, authorization }] })
    const registry = clientWith(isPrivateUrl(new URL(url)) ? login : null)
    try {
      if ((await clusterIdOf(clientWith(null), registry)) === clusterId) return registry
      obstacles.add(`${url} is the registry of another cluster`)
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      const reason = `${url}: ${error.message.replace(/^.*?: /, '')}`
      if (error.errorCode === REFUSALS.notLoggedIn || error.status === 403)
        throw new RegistryError(`Cannot use ${reason}`)
      obstacles.add(error.status === 401 ? `${url} belongs to another program` : reason)
    }
  }
  if (obstacles.size > 1) obstacles.delete(IS_OFF)
  return someOf([...obstacles], '; ')
}

/**
 * A container's port may not be published, and another program may have it on this machine. So the
 * login is sent only to one that asks for it as Highwater's registry does.
 */
async function clusterIdOf(anonymous: SchemaRegistry, loggedIn: SchemaRegistry) {
  try {
    return await anonymous.clusterId()
  } catch (error) {
    if (error instanceof RegistryError && error.errorCode === REFUSALS.notLoggedIn)
      return loggedIn.clusterId()
    throw error
  }
}

async function listenerOf(client: ClusterClient, id: number): Promise<string | Place> {
  try {
    // Its own connection, because a consumer's fetch may wait on the usual one.
    const setting = (await brokerSettings(await client.node(id, 'registry'), id, [LISTENER])).get(
      LISTENER,
    )
    if (setting !== undefined) return setting.value ?? ''
    return { obstacle: 'only brokers of Highwater have one built in' }
  } catch (error) {
    if (error instanceof KafkaError && error.code === 'CLUSTER_AUTHORIZATION_FAILED')
      return { obstacle: 'asking a broker for its address needs DESCRIBE_CONFIGS on the cluster' }
    if (error instanceof KafkaError || isRetriable(error))
      return { obstacle: (error as Error).message }
    throw error
  }
}

/**
 * Where a client finds a broker's listener. Pure.
 *
 * @param brokerHost as it is advertised. A listener's own host may mean another machine to the client.
 * @param isHere the user reaches the cluster over loopback
 */
export function placeOf(listener: string, brokerHost: string, isHere: boolean): Place {
  if (listener.trim() === '') return { obstacle: IS_OFF }
  const bound = httpAddressOf(listener, brokerHost)
  if (bound === null) return { obstacle: `${LISTENER}=${listener} leaves the port to chance` }
  if (!isLoopback(bound.host) || brokerHost === 'localhost')
    return { url: httpUrl({ ...bound, host: brokerHost }, '') }
  if (isHere || isLoopback(brokerHost)) return { url: httpUrl(bound, '') }
  return { obstacle: `${LISTENER}=${listener} serves only the machine ${brokerHost}` }
}
