/** `broker describe`: shows brokers with their log dirs, replicas, sizes and free space. */

import type { Command } from 'commander'
import { InvalidArgumentError } from 'commander'
import { formatSize } from '#foundation/base'
import { formatAddress, isRetriable } from '#client'
import type { ClusterClient } from '#client'
import {
  brokersWith,
  describeLogDirs,
  describeTopics,
  isBrokerCordoned,
  listBrokers,
  rolesOn,
} from '#client/admin'
import type { Broker, BrokerRoles, LogDir } from '#client/admin'
import {
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

interface DescribeOptions extends CommonOptions {
  readonly replicas?: true
}

interface Described extends Broker {
  readonly roles: BrokerRoles
  /** Null if the broker is fenced or unreachable. */
  readonly logDirs: readonly LogDir[] | null
}

export function register(broker: Command): void {
  withCommon(
    broker
      .command('describe')
      .description(
        'Show brokers with their log directories: replicas, leaders, sizes, room that is left',
      )
      .argument('[broker...]', 'ids; default: all', idsArgument),
  )
    .option('--replicas', 'also each replica, with its size, its lag and its role')
    .addHelpText(
      'after',
      examples(
        'highwater broker describe',
        'highwater broker describe 1 --replicas',
        "highwater broker describe --format json | jq '.brokers[].logDirs[] | {path, usableBytes}'",
      ),
    )
    .action((ids: readonly number[], options: DescribeOptions) =>
      runCommand(options, (client) => describe(client, ids, options)),
    )
}

function idsArgument(text: string, previous: readonly number[]): readonly number[] {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('It must be the id of a broker.')
  return [...new Set([...(previous ?? []), Number(text)])]
}

async function describe(
  client: ClusterClient,
  ids: readonly number[],
  { format, replicas }: DescribeOptions,
): Promise<void> {
  const registered = await listBrokers(client)
  const chosen = ids.length === 0 ? registered : brokersWith(registered, ids)
  const partitions = (await describeTopics(client, null)).flatMap((topic) => topic.partitions)
  const brokers = await Promise.all(
    chosen.map(async (broker) => ({
      ...broker,
      roles: rolesOn(broker.id, partitions),
      logDirs: await logDirsOf(client, broker),
    })),
  )
  if (format === 'json') return printJson({ brokers: brokers.map((it) => toJson(it, replicas)) })
  for (const [index, broker] of brokers.entries()) {
    if (index > 0) printText('')
    await printBroker(broker, replicas === true)
  }
}

/** Skips a fenced broker. Reports an unreachable one without throwing, so the others still show. */
async function logDirsOf(client: ClusterClient, broker: Broker): Promise<LogDir[] | null> {
  if (broker.isFenced) return null
  try {
    return await describeLogDirs(client, broker.id)
  } catch (error) {
    if (!isRetriable(error)) throw error
    note((error as Error).message)
    failPartly()
    return null
  }
}

async function printBroker(broker: Described, showsReplicas: boolean): Promise<void> {
  const { id, rack, isFenced, logDirs, roles } = broker
  const where = `${formatAddress(broker)}, ${rack === null ? 'no rack' : `rack ${rack}`}`
  const cordon = isBrokerCordoned(logDirs ?? []) ? ', cordoned' : ''
  printText(`Broker ${id}, ${isFenced ? 'fenced' : 'up'}${cordon}, ${where}`)
  if (logDirs === null) return
  await printTable(
    [
      { title: 'log dir', cell: ({ path }) => path },
      {
        title: 'state',
        cell: ({ error, isCordoned }) => error ?? (isCordoned ? 'cordoned' : 'online'),
      },
      { title: 'replicas', align: 'right', cell: ({ replicas }) => replicas.length },
      { title: 'size', align: 'right', cell: (dir) => formatSize(sizeOf(dir)) },
      { title: 'free', align: 'right', cell: ({ usableBytes }) => sizeText(usableBytes) },
      { title: 'volume', align: 'right', cell: ({ totalBytes }) => sizeText(totalBytes) },
      { title: 'leads', align: 'right', cell: (dir) => leadsIn(dir, roles) },
    ],
    logDirs,
  )
  if (!showsReplicas) return
  const replicas = logDirs.flatMap(({ path, replicas: all }) => all.map((it) => ({ ...it, path })))
  printText('')
  await printTable(
    [
      { title: 'topic', cell: ({ topic }) => topic },
      { title: 'partition', align: 'right', cell: ({ partition }) => partition },
      { title: 'size', align: 'right', cell: ({ sizeBytes }) => formatSize(sizeBytes) },
      { title: 'lag', align: 'right', cell: ({ offsetLag }) => offsetLag },
      { title: 'log dir', cell: ({ path, isFuture }) => (isFuture ? `${path} (moving)` : path) },
      { title: 'role', cell: (replica) => roles.roleOf(replica) },
    ],
    replicas,
  )
}

function sizeOf({ replicas }: LogDir): number {
  return replicas.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}

function leadsIn({ replicas }: LogDir, roles: BrokerRoles): number {
  return replicas.filter((it) => !it.isFuture && roles.roleOf(it) === 'leader').length
}

function sizeText(sizeBytes: number | null): string | null {
  return sizeBytes === null ? null : formatSize(sizeBytes)
}

function toJson({ logDirs, roles, ...broker }: Described, showsReplicas = false): unknown {
  const dirs = logDirs?.map((dir) => {
    const { replicas, ...rest } = dir
    const counts = { ...rest, replicaCount: replicas.length, sizeBytes: sizeOf(dir) }
    const withRoles = replicas.map((it) => ({ ...it, role: roles.roleOf(it) }))
    return { ...counts, leads: leadsIn(dir, roles), ...(showsReplicas && { replicas: withRoles }) }
  })
  const isCordoned = logDirs && isBrokerCordoned(logDirs)
  const { leads, outOfSync } = roles
  return { ...broker, isCordoned, logDirs: dirs ?? null, leads, outOfSync }
}
