import { Option } from 'commander'
import type { Command } from 'commander'
import { listBrokers } from '../../../client/admin/index.ts'
import { findHttpNodes, parseHttpAddresses, readEvents } from '../../../client/http/index.ts'
import type { EventOfNode } from '../../../client/http/index.ts'
import type { Address, ClusterClient } from '../../../client/index.ts'
import { nodeFetchJsonAs } from '../../../io/index.ts'
import type { FetchJson } from '../../../io/index.ts'
import {
  dataOption,
  durationArgument,
  examples,
  failPartly,
  note,
  noteMissing,
  printJson,
  printTable,
  tellingFailure,
  useClient,
  withFormat,
} from '../../command-kit.ts'
import type { FormatOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { chooseCluster, contextFiles } from '../../profile.ts'

interface EventsOptions extends FormatOptions {
  readonly http: string
  readonly data?: string
  readonly commandConfig?: string
  readonly context?: string
  readonly since?: number
  readonly timeout: number
}

const HTTP_DEFAULT = '127.0.0.1:9644'
const TIMEOUT_DEFAULT_MS = 5_000

export function register(cluster: Command): void {
  withFormat(
    cluster
      .command('events')
      .description(
        'Show what happened on nodes since they started: elections, in-sync sets, fencing, truncations, damage and its repair, failed disks',
      ),
  )
    .option('--http <host:port,...>', 'the http.listener of each node to ask', HTTP_DEFAULT)
    .addOption(dataOption().conflicts('http'))
    .option('--command-config <file>', 'Kafka client properties with the login and the trust store')
    .option('--context <name>', 'use the command config of this context')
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
        'highwater cluster events --http 127.0.0.1:9644,127.0.0.1:9645,127.0.0.1:9646',
        'highwater cluster events --format json | jq \'.events[] | select(.event == "log.truncated")\'',
      ),
    )
    .action((options: EventsOptions) => tellingFailure(options, () => events(options)))
}

async function events(options: EventsOptions): Promise<void> {
  const addresses =
    options.data === undefined ? addressesOf(options.http) : await useClient(options, httpPortsOf)
  const sinceMs = options.since === undefined ? 0 : Date.now() - options.since
  // The current context is not used: its credentials belong to its servers, not to those of --http.
  const files = () =>
    options.context === undefined ? [] : contextFiles(process.cwd(), process.env)
  const env = { ...process.env, HIGHWATER_CONTEXT: undefined }
  const fetchJson = nodeFetchJsonAs((await chooseCluster(options, env, files)).security)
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
      { title: 'what', cell: ({ message, fields }) => `${message} ${JSON.stringify(fields)}` },
    ],
    found,
  )
}

async function httpPortsOf(client: ClusterClient): Promise<Address[]> {
  const { clusterId } = await client.metadata([])
  const { found, missing } = await findHttpNodes(client, clusterId, await listBrokers(client), null)
  for (const [id, why] of missing) noteMissing(new Error(`Cannot ask node ${id}: ${why}`))
  return [...found.values()].map(({ address }) => address)
}

/** With several nodes, reports an unreachable one without throwing, so the others still show. */
async function eventsOf(
  fetchJson: FetchJson,
  address: Address,
  count: number,
  { timeout }: EventsOptions,
): Promise<EventOfNode[]> {
  try {
    return await readEvents(fetchJson, address, timeout)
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
