/** `cluster events`: shows the events that the nodes have recorded since they started. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { isLoopback, nodeFetchJsonAs } from '#foundation/io'
import type { FetchJson } from '#foundation/io'
import { AuthenticationError, isRetriable, KafkaError, UnreachableError } from '#client'
import type { Address, ClusterClient } from '#client'
import { parseHttpAddresses, readEvents } from '#client/http'
import type { EventOfNode } from '#client/http'
import {
  dataOption,
  durationArgument,
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  tellingFailure,
  useClient,
  withFormat,
} from '../../command-kit.ts'
import type { FormatOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { chooseCluster, contextFiles, isNamed } from '../../profile.ts'
import type { ChosenCluster } from '../../profile.ts'
import { isBootstrapServer, isOnLoopback, reportAt, sourcesOf } from './event-sources.ts'
import type { EventSources } from './event-sources.ts'

interface EventsOptions extends FormatOptions {
  readonly http?: string
  readonly bootstrap?: string
  readonly data?: string
  readonly commandConfig?: string
  readonly context?: string
  readonly since?: number
  readonly timeout: number
}

/** Where a node of this machine listens by default. */
const LOCAL: Address = { host: '127.0.0.1', port: 9644 }
const TIMEOUT_DEFAULT_MS = 5_000

export function register(cluster: Command): void {
  withFormat(
    cluster
      .command('events')
      .description(
        'Show what happened on nodes since they started: who changed topics, settings, ACLs and users; elections, in-sync sets, fencing, truncations, damage and its repair, failed disks',
      ),
  )
    .option(
      '--http <host:port,...>',
      'the http.listener of each node to ask (default: the brokers of the cluster, and its node at 127.0.0.1:9644)',
    )
    .option(
      '-b, --bootstrap <host:port,...>',
      'servers of the cluster; else HIGHWATER_BOOTSTRAP, KAFKA_BOOTSTRAP_SERVERS, the current context, the node at 127.0.0.1:9644',
    )
    .addOption(dataOption().conflicts(['http']))
    .option('--command-config <file>', 'Kafka client properties with the login and the trust store')
    .option('--context <name>', 'the cluster and the command config of this context')
    .option('--since <duration>', 'only what is not older', durationArgument)
    .addOption(
      new Option('--timeout <duration>', 'for each node')
        .argParser(durationArgument)
        .default(TIMEOUT_DEFAULT_MS, '5s'),
    )
    .addHelpText(
      'after',
      examples(
        'highwater cluster events --since 1h',
        'highwater cluster events -b broker-1:9092 | grep change.topic',
        'highwater cluster events --http 127.0.0.1:9644,127.0.0.1:9645,127.0.0.1:9646',
        'highwater cluster events --format json | jq \'.events[] | select(.event == "log.truncated")\'',
      ),
    )
    .action((options: EventsOptions) => tellingFailure(options, () => events(options)))
}

async function events(options: EventsOptions): Promise<void> {
  const { addresses, fetchJson } = await (options.http === undefined
    ? useClient(options, async (client, cluster) => ({
        addresses: await addressesIn(client, cluster, options),
        fetchJson: client.io.fetchJson,
      }))
    : givenPorts(options.http, options))
  const sinceMs = options.since === undefined ? 0 : Date.now() - options.since
  const lists = await Promise.all(
    addresses.map((it) => eventsOf(fetchJson, it, addresses.length, options)),
  )
  const found = lists
    .flat()
    .filter(({ atMs }) => atMs >= sinceMs)
    .sort((a, b) => a.atMs - b.atMs)
  if (options.format === 'json') return printJson({ events: found })
  await printTable(
    [
      { title: 'time', cell: ({ atMs }) => new Date(atMs).toISOString() },
      { title: 'node', cell: ({ node }) => node },
      { title: 'event', cell: ({ event }) => event },
      { title: 'what', cell: textOf },
    ],
    found,
  )
}

/** The sentence of a change has all its fields. */
function textOf({ event, message, fields }: EventOfNode): string {
  return event.startsWith('change.') ? message : `${message} ${JSON.stringify(fields)}`
}

async function givenPorts(http: string, options: EventsOptions) {
  const addresses = addressesOf(http)
  // The current context is not used: its credentials belong to its servers, not to those of --http.
  const files = () =>
    options.context === undefined ? [] : contextFiles(process.cwd(), process.env)
  const env = { ...process.env, HIGHWATER_CONTEXT: undefined }
  const { security } = await chooseCluster(options, env, files)
  return { addresses, fetchJson: nodeFetchJsonAs(security) }
}

async function addressesIn(
  client: ClusterClient,
  cluster: ChosenCluster,
  options: EventsOptions,
): Promise<readonly Address[]> {
  const files = () => contextFiles(process.cwd(), process.env)
  const isByData = options.data !== undefined
  const { addresses, missing } = isByData
    ? await sourcesOf(client, null)
    : isNamed(cluster, options, process.env, files)
      ? await namedSources(client, cluster)
      : await localSources(client)
  for (const why of missing) note(oneLine(why))
  // On a broker's machine, the ports of the others are often out of reach. That is no failure.
  const isEnough = !isByData && addresses.some(({ host }) => isLoopback(host))
  if (missing.length > 0 && !isEnough) failPartly()
  if (addresses.length > 0 || isByData) return addresses
  throw new UnreachableError(
    `Cannot read the events of the cluster at ${cluster.bootstrap}: none of its nodes answers over HTTP. Name their ports with --http`,
  )
}

async function namedSources(
  client: ClusterClient,
  { bootstrap }: ChosenCluster,
): Promise<EventSources> {
  try {
    return await sourcesOf(client, LOCAL, isOnLoopback(bootstrap))
  } catch (error) {
    if (!isNoAnswer(error)) throw error
    if (await isBootstrapServer(client, bootstrap, LOCAL))
      return { addresses: [LOCAL], missing: [`Cannot look for other nodes: ${error.message}`] }
    error.message += '\nWith --http, a node is asked without its Kafka port.'
    throw error
  }
}

/** The user has named no cluster: it is that of the local node, or else of the default Kafka port. */
async function localSources(client: ClusterClient): Promise<EventSources> {
  try {
    const report = await reportAt(client, LOCAL, () => true)
    const isSame = report === null || (await client.metadata([])).clusterId === report.clusterId
    const sources = isSame ? await sourcesOf(client, LOCAL, true) : null
    if (sources !== null && sources.addresses.length > 0) return sources
  } catch (error) {
    if (!isNoAnswer(error)) throw error
  }
  return { addresses: [LOCAL], missing: [] }
}

function isNoAnswer(error: unknown): error is Error {
  const kinds = [UnreachableError, AuthenticationError, KafkaError]
  return isRetriable(error) || kinds.some((kind) => error instanceof kind)
}

/** With several nodes, reports an unreachable one without throwing, so the others still show. */
async function eventsOf(
  fetchJson: FetchJson,
  address: Address,
  count: number,
  { timeout }: EventsOptions,
): Promise<EventOfNode[]> {
  try {
    return await readEvents(fetchJson, address, timeout, ({ message }) =>
      note(oneLine(`${message}. Pass --command-config to see who changed what`)),
    )
  } catch (error) {
    if (count === 1) throw error
    note((error as Error).message)
    failPartly()
    return []
  }
}

function addressesOf(text: string): Address[] {
  try {
    return parseHttpAddresses(text)
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}
