/** `cluster exposure`: counts the committed records that are on no disk or on too few disks. */

import type { Command } from 'commander'
import { partitionName, someOf } from '#foundation/base'
import type { ClusterClient } from '#client'
import { allDisksLost, EVERYTHING, gatherExposure, measureBackup, sumOf } from '#operations/doctor'
import type { ClusterExposure, RecordLoss, PartitionExposure } from '#operations/doctor'
import { collect } from '../../collect.ts'
import {
  countArgument,
  examples,
  failPartly,
  httpOption,
  mayBeMisspelt,
  note,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../../command-kit.ts'
import { allDisksLostText } from '../../text/findings.ts'

interface ExposureOptions extends CommonOptions, HttpOptions {
  readonly topic?: readonly string[]
  readonly disks?: number
  readonly all?: true
}

const MEANING = `
Committed records are those that consumers see. "Lost with" a rack counts what is gone if all its nodes lose power now: the
first number if the copy that has the most on disk leads afterwards, the second, where it differs, if the one with the least
does. A node that does not answer counts as one that has nothing on its disk. Brokers without a rack count as one rack.
`

export function register(cluster: Command): void {
  withCommon(
    cluster
      .command('exposure')
      .description(
        'Show how many committed records are on no disk, on too few, and what a power cut of each rack or the loss of all disks would take now',
      ),
  )
    .option('-t, --topic <name>', 'only this one; may be repeated', collect)
    .option(
      '--disks <count>',
      'count records on fewer disks than that (default: min.insync.replicas of each topic)',
      countArgument(1),
    )
    .option('-a, --all', 'also partitions of which nothing is exposed')
    .addOption(httpOption())
    .addHelpText('after', MEANING)
    .addHelpText(
      'after',
      examples(
        'highwater cluster exposure',
        'highwater cluster exposure --topic orders --all',
        "highwater cluster exposure --format json | jq '.cluster.onNoDisk'",
      ),
    )
    .action((options: ExposureOptions) => runCommand(options, (client) => show(client, options)))
}

async function show(client: ClusterClient, options: ExposureOptions): Promise<void> {
  const { topic: topics = null, disks = null, http = null, format } = options
  const { partitions, unknown, missing, nodes } = await gatherExposure(client, {
    topics,
    disks,
    http,
  })
  for (const topic of topics ?? []) {
    if (!partitions.some((it) => it.topic === topic)) mayBeMisspelt(topic)
  }
  const cluster = sumOf(partitions)
  const { backup, unarchived } = await measureBackup(client, nodes, topics)
  const loss = allDisksLost(backup, unarchived)
  const isExposed = ({ onNoDisk, onFewerDisks }: PartitionExposure): boolean =>
    onNoDisk > 0 || onFewerDisks > 0
  const shown = options.all ? partitions : partitions.filter(isExposed)
  if (unknown.length > 0) failPartly()
  if (format === 'json') {
    return printJson({
      cluster: plain(cluster),
      partitions: shown.map(plain),
      unknown,
      missing: Object.fromEntries(missing),
      allDisksLost: loss,
    })
  }
  for (const [id, why] of missing) note(`broker ${id} does not say what is on its disk: ${why}`)
  if (unknown.length > 0)
    note(`nothing is known of ${unknown.length} partitions: ${someOf(unknown)}`)
  printText(summaryOf(cluster))
  printText(allDisksLostText(loss))
  if (shown.length === 0) return
  const domains = [...(shown[0]?.lostWith.keys() ?? [])]
  await printTable<PartitionExposure>(
    [
      { title: 'partition', cell: partitionName },
      { title: 'leader', align: 'right', cell: ({ leader }) => leader },
      { title: 'in sync', cell: ({ isr }) => isr.join(',') },
      { title: 'high watermark', align: 'right', cell: ({ highWatermark }) => highWatermark },
      { title: 'on no disk', align: 'right', cell: ({ onNoDisk }) => onNoDisk },
      { title: 'disks wanted', align: 'right', cell: ({ disks: count }) => count },
      { title: 'on too few disks', align: 'right', cell: ({ onFewerDisks }) => onFewerDisks },
      ...domains.map((domain) => ({
        title: `lost with ${domainText(domain)}`,
        align: 'right' as const,
        cell: ({ lostWith }: PartitionExposure) => lossText(lostWith.get(domain)),
      })),
    ],
    shown,
  )
}

function summaryOf({ partitions, onNoDisk, onFewerDisks, lostWith }: ClusterExposure): string {
  const losses = Array.from(
    lostWith,
    ([domain, loss]) => `${domainText(domain)}: ${lossText(loss)}`,
  )
  const isRange = [...lostWith.values()].some(({ records, atWorst }) => records !== atWorst)
  return [
    `Committed records of ${partitions} partitions on no disk: ${onNoDisk}; on too few disks: ${onFewerDisks}`,
    `Records lost by a power cut now: ${losses.join(', ') || 'none'}`,
    ...(isRange
      ? ['Where two numbers are given, the loss depends on which replica leads afterwards.']
      : []),
    ...(onFewerDisks > 0 ? ["'highwater cluster flush' puts them on disk now."] : []),
  ].join('\n')
}

function domainText(domain: string): string {
  return domain === EVERYTHING ? 'all nodes' : domain
}

function lossText(loss: RecordLoss | undefined): string {
  if (loss === undefined) return '0'
  const { records, atWorst } = loss
  return records === atWorst ? String(records) : `${records} to ${atWorst}`
}

function plain(exposure: Pick<ClusterExposure, 'lostWith'>): unknown {
  return { ...exposure, lostWith: Object.fromEntries(exposure.lostWith) }
}
