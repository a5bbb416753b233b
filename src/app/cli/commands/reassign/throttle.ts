/** `reassign throttle`: changes the rate at which moving replicas are copied. */

import type { Command } from 'commander'
import { formatSize, partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import {
  clearThrottles,
  listLogDirMoves,
  setLogDirThrottle,
  throttleReassignments,
} from '#client/admin'
import {
  examples,
  note,
  noteMissing,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { rateArgument } from './rate-argument.ts'

const NONE = 'none'

interface ThrottleOptions extends CommonOptions {
  readonly logDirs?: true
}

export function register(reassign: Command): void {
  withCommon(
    reassign
      .command('throttle')
      .description('Change how fast the replicas that are moving are copied')
      .argument(
        '<rate>',
        `bytes per second for each broker, such as 50MB; ${NONE}: take every throttle away, whoever set it`,
        (text) => (text === NONE ? null : rateArgument(text)),
      ),
  )
    .option('--log-dirs', 'the rate is for moves between log dirs, not between brokers')
    .addHelpText(
      'after',
      examples(
        'highwater reassign throttle 100MB',
        'highwater reassign throttle 200MB --log-dirs',
        'highwater reassign throttle none',
      ),
    )
    .action((rate: number | null, options: ThrottleOptions) =>
      runCommand(options, (client) =>
        rate === null ? clear(client, options) : set(client, rate, options),
      ),
    )
}

async function set(client: ClusterClient, rate: number, options: ThrottleOptions): Promise<void> {
  const partitions = await (options.logDirs ? throttleLogDirs : throttleReplication)(client, rate)
  if (options.format === 'json') return printJson({ bytesPerSecond: rate, partitions })
  if (partitions === 0) return printText('Nothing is moving')
  printText(`${partitions} partitions are copied with at most ${formatSize(rate)}/s`)
}

/** Returns how many partitions are moving. */
function throttleReplication(client: ClusterClient, rate: number): Promise<number> {
  return throttleReassignments(client, rate, ({ message }) => note(oneLine(message)))
}

/** Returns how many partitions are moving. */
async function throttleLogDirs(client: ClusterClient, rate: number): Promise<number> {
  const moves = await listLogDirMoves(client, null, null, noteMissing)
  const brokers = moves.map(({ broker }) => broker)
  await setLogDirThrottle(client, brokers, rate)
  return new Set(moves.map(partitionName)).size
}

async function clear(client: ClusterClient, { format, logDirs }: ThrottleOptions): Promise<void> {
  if (logDirs)
    throw new UsageError(`Cannot use --log-dirs with ${NONE}, which takes every throttle away`)
  const { topics, brokers } = await clearThrottles(client)
  if (format === 'json') return printJson({ bytesPerSecond: null, topics, brokers })
  printText(`Took the throttle from ${topics.length} topics and ${brokers.length} brokers`)
}
