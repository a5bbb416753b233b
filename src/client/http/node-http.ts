/**
 * Reads data that Kafka's protocol does not carry from the HTTP ports of Highwater nodes. The
 * client gets each port from the broker's `http.listener` with DescribeConfigs. The HTTP response
 * identifies the node that sent it.
 */
import { isLoopback } from '#foundation/io'
import type { FetchJson } from '#foundation/io'
import type { NodeEvent, NodeReport } from '#kafka/http-reports'
import { formatAddress } from '../address.ts'
import type { Broker } from '../admin/brokers.ts'
import { brokerSettings } from '../admin/effective-configs.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { isRetriable, KafkaError, UnreachableError } from '../errors.ts'
import { httpUrl } from './address.ts'
import type { HttpAddress } from './address.ts'

/** A node that was found over HTTP. */
export interface HttpNode {
  readonly address: HttpAddress
  readonly report: NodeReport
  /** The node's wall clock minus the local one, accurate to half the round-trip time. */
  readonly clockAheadMs: number
}

export interface HttpNodes {
  /** By node id. */
  readonly found: ReadonlyMap<number, HttpNode>
  /** Why a broker was not found, by its id. */
  readonly missing: ReadonlyMap<number, string>
}

/** An address to try, and the brokers that may listen there. */
interface HttpTarget {
  readonly address: HttpAddress
  readonly brokerIds: readonly number[]
}

const HTTP_LISTENER = 'http.listener'
const WILDCARDS: readonly string[] = ['', '0.0.0.0', '::']

/**
 * Returns the address of a broker's HTTP port, or null if the configuration does not reveal it.
 *
 * @param httpListener the broker's setting; null or empty if HTTP is off or it is not Highwater
 * @param brokerHost the broker's advertised host
 */
export function httpAddressOf(httpListener: string | null, brokerHost: string): HttpAddress | null {
  const match = /^(?:https?:\/\/)?(\[[^\]]+\]|[^:]*):(\d+)$/.exec(httpListener?.trim() ?? '')
  const port = Number(match?.[2] ?? 0)
  // Port 0 means any free port, and only the node knows which one it got.
  if (match === null || port === 0) return null
  const host = (match[1] ?? '').replace(/^\[|\]$/g, '')
  return {
    host: WILDCARDS.includes(host) ? brokerHost : host,
    port,
    ...(match[0].startsWith('https://') && { isTls: true }),
  }
}

/**
 * Requests `/api/node` at each address, and keeps the nodes that belong to this cluster.
 *
 * @param addresses null to use the `http.listener` of every broker that is not fenced
 */
export async function findHttpNodes(
  client: ClusterClient,
  clusterId: string | null,
  brokers: readonly Broker[],
  addresses: readonly HttpAddress[] | null,
  timeoutMs = client.timeoutMs,
): Promise<HttpNodes> {
  const missing = new Map<number, string>()
  const targets =
    addresses?.map((address) => ({ address, brokerIds: brokers.map(({ id }) => id) })) ??
    (await configuredTargets(client, brokers, missing))
  // The loopback address of a broker on another machine leads to whatever runs on this one.
  const mayBeStranger = ({ address, brokerIds }: HttpTarget): boolean =>
    addresses === null &&
    isLoopback(address.host) &&
    address.isTls !== true &&
    !brokers.some(({ id, host }) => brokerIds.includes(id) && isLoopback(host))
  const found = new Map<number, HttpNode>()
  await Promise.all(
    targets.map(async ({ address, brokerIds }) => {
      try {
        const startedMs = client.io.clock.wallMs()
        const report = (await getJson(
          client.io.fetchJson,
          address,
          '/api/node',
          timeoutMs,
          (answer) => !mayBeStranger({ address, brokerIds }) || namesCluster(answer, clusterId),
        )) as NodeReport
        const clockAheadMs = report.nowMs - (startedMs + client.io.clock.wallMs()) / 2
        if (report.clusterId === clusterId) {
          found.set(report.nodeId, { address, report, clockAheadMs })
        }
      } catch (error) {
        if (!(error instanceof UnreachableError)) throw error
        for (const id of brokerIds) if (!missing.has(id)) missing.set(id, error.message)
      }
    }),
  )
  const reason =
    addresses === null
      ? 'another server answers at its http.listener'
      : 'it answers at none of the given HTTP addresses'
  for (const { id } of brokers) {
    if (found.has(id)) missing.delete(id)
    else if (!missing.has(id)) missing.set(id, reason)
  }
  return { found, missing }
}

/** True if a node's answer, which may be a request for a login, says that it belongs to the cluster. */
export function namesCluster(answer: unknown, clusterId: string | null): boolean {
  return clusterId !== null && (answer as Partial<NodeReport> | null)?.clusterId === clusterId
}

/** The addresses in the brokers' `http.listener`. Adds the brokers that have none to `missing`. */
async function configuredTargets(
  client: ClusterClient,
  brokers: readonly Broker[],
  missing: Map<number, string>,
): Promise<HttpTarget[]> {
  const configured = await Promise.all(
    brokers.map(async ({ id, host, isFenced }) => ({
      id,
      address: isFenced ? 'it does not serve' : await configuredAddress(client, id, host),
    })),
  )
  // Brokers on different hosts may have the same loopback address. Ask it only once.
  const byAddress = new Map<string, HttpTarget>()
  for (const { id, address } of configured) {
    if (typeof address === 'string') {
      missing.set(id, address)
      continue
    }
    const key = formatAddress(address)
    byAddress.set(key, { address, brokerIds: [...(byAddress.get(key)?.brokerIds ?? []), id] })
  }
  return [...byAddress.values()]
}

/** Returns the broker's HTTP address, or a text that explains why there is none. */
async function configuredAddress(
  client: ClusterClient,
  id: number,
  host: string,
): Promise<HttpAddress | string> {
  try {
    const settings = await brokerSettings(await client.node(id), id, [HTTP_LISTENER])
    const setting = settings.get(HTTP_LISTENER)
    if (setting === undefined)
      return 'it has no http.listener, so it is not a node of Highwater, or HTTP is off'
    return httpAddressOf(setting.value, host) ?? `its http.listener is '${setting.value}'`
  } catch (error) {
    const isDenied = error instanceof KafkaError && error.code === 'CLUSTER_AUTHORIZATION_FAILED'
    if (isRetriable(error) || isDenied) return (error as Error).message
    throw error
  }
}

export interface EventOfNode extends NodeEvent {
  /** The node's HTTP address, as host:port. */
  readonly node: string
}

interface EventList {
  readonly events: readonly NodeEvent[]
  readonly changesHidden?: boolean
}

/**
 * A node's recent events, oldest first. Throws UnreachableError.
 *
 * @param onChangesHidden if given, it logs in where only the changes need that, and is called if it cannot
 */
export async function readEvents(
  fetchJson: FetchJson,
  address: HttpAddress,
  timeoutMs: number,
  onChangesHidden?: (error: Error) => void,
): Promise<EventOfNode[]> {
  const node = formatAddress(address)
  const read = async (query: string) =>
    (await getJson(fetchJson, address, `/api/events${query}`, timeoutMs)) as EventList
  let list = await read('')
  if (list.changesHidden === true && onChangesHidden !== undefined) {
    try {
      list = await read('?login=true')
    } catch (error) {
      if (!(error instanceof UnreachableError)) throw error
      onChangesHidden(error)
    }
  }
  return list.events.map((event) => ({ ...event, node }))
}

/** Throws UnreachableError. */
export async function getJson(
  fetchJson: FetchJson,
  address: HttpAddress,
  path: string,
  timeoutMs: number,
  mayLogIn?: (answer: unknown) => boolean,
): Promise<unknown> {
  const url = httpUrl(address, path)
  try {
    return await fetchJson(url, timeoutMs, 'GET', 'follow', {}, undefined, mayLogIn)
  } catch (error) {
    throw new UnreachableError(`Cannot read ${url}: ${(error as Error).message}`, { cause: error })
  }
}
