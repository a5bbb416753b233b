/** `broker list`: lists the registered brokers, including fenced brokers. */

import type { Command } from 'commander'
import { RpcError } from '#kafka/rpc'
import { ClusterClient, KafkaError, isRetriable, UnreachableError } from '#client'
import { describeLogDirs, isBrokerCordoned, listBrokers } from '#client/admin'
import type { Broker } from '#client/admin'
import { examples, printJson, printTable, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

/** The list must also come soon when a broker cannot be reached from here. */
const ASKING_MS_MAX = 2_000

interface Listed extends Broker {
  /** Both are null if the broker is fenced, cannot be reached, or does not tell this user. */
  readonly isCordoned: boolean | null
  readonly cordonedLogDirs: readonly string[] | null
}

export function register(broker: Command): void {
  withCommon(
    broker
      .command('list')
      .alias('ls')
      .description('List the registered brokers, also those that are fenced'),
  )
    .addHelpText(
      'after',
      examples(
        'highwater broker list',
        "highwater broker list --format json | jq '.brokers[] | select(.isFenced).id'",
      ),
    )
    .action((options: CommonOptions) => runCommand(options, (client) => list(client, options)))
}

async function list(client: ClusterClient, { format }: CommonOptions): Promise<void> {
  const registered = await listBrokers(client)
  const brokers = await Promise.all(registered.map((broker) => withCordon(client, broker)))
  if (format === 'json') return printJson({ brokers })
  const hasCordons = brokers.some((broker) => cordonText(broker) !== null)
  await printTable<Listed>(
    [
      { title: 'broker', align: 'right', cell: ({ id }) => id },
      { title: 'host', cell: ({ host }) => host },
      { title: 'port', align: 'right', cell: ({ port }) => port },
      { title: 'rack', cell: ({ rack }) => rack },
      { title: 'state', cell: ({ isFenced }) => (isFenced ? 'fenced' : 'up') },
      ...(hasCordons ? [{ title: 'cordoned', cell: cordonText }] : []),
    ],
    brokers,
  )
}

/** Only the broker itself tells clients of its cordon. */
async function withCordon(
  { io, security, timeoutMs }: ClusterClient,
  broker: Broker,
): Promise<Listed> {
  const unknown = { ...broker, isCordoned: null, cordonedLogDirs: null }
  if (broker.isFenced) return unknown
  const client = new ClusterClient(
    io,
    [broker],
    Math.min(timeoutMs, ASKING_MS_MAX),
    'highwater-cli',
    security,
  )
  try {
    const dirs = await describeLogDirs(client, broker.id, [])
    const cordonedLogDirs = dirs.filter(({ isCordoned }) => isCordoned).map(({ path }) => path)
    return { ...broker, isCordoned: isBrokerCordoned(dirs), cordonedLogDirs }
  } catch (error) {
    const isRefusal = [KafkaError, RpcError, UnreachableError].some((kind) => error instanceof kind)
    if (isRefusal || isRetriable(error)) return unknown
    throw error
  } finally {
    await client.close()
  }
}

function cordonText({ isCordoned, cordonedLogDirs }: Listed): string | null {
  return isCordoned === true ? 'all log dirs' : cordonedLogDirs?.join(', ') || null
}
