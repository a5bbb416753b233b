/** `highwater consume`: reads and prints the records of topics. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { FetchLoop, followingTopics, planReadable, withTopicIds } from '#client/consumer'
import type { FetchLoopOptions, PartitionPlan } from '#client/consumer'
import { partitionsOf } from '#client/offsets'
import type { Isolation } from '#client/offsets'
import {
  countArgument,
  examples,
  note,
  noteTimes,
  partitionsArgument,
  useClient,
  withCluster,
} from '../command-kit.ts'
import type { ClusterOptions } from '../command-kit.ts'
import { groupTypeOption } from '../group-type.ts'
import { guardOwners, withForce } from '../owner-guard.ts'
import type { ForceOptions } from '../owner-guard.ts'
import type { ChosenCluster } from '../profile.ts'
import { Progress } from '../progress.ts'
import { RecordPrinter } from '../record-printer.ts'
import { makeDecoder, withDecoding } from '../schemas/decoding.ts'
import type { DecodingOptions } from '../schemas/decoding.ts'
import { stopSignal } from '../stop-signal.ts'
import { OFFSET_HELP, parseOffsetRange } from '../text/offset-spec.ts'
import { FORMAT_HELP } from '../text/record-format.ts'
import { noteGaps } from './consume/gaps.ts'
import { checkGroupFlags, consumeInGroup } from './consume/in-group.ts'
import type { GroupFlags } from './consume/in-group.ts'
import {
  filterOf,
  narrowToTime,
  offsetsIn,
  search,
  SEARCH_HELP,
  withFilters,
} from './consume/search.ts'
import type { SearchFlags } from './consume/search.ts'
import { waitTeller } from './consume/waits.ts'

interface ConsumeOptions
  extends ClusterOptions, GroupFlags, SearchFlags, DecodingOptions, ForceOptions {
  readonly offset: string
  readonly format: string
  readonly null?: true
  readonly isolation: Isolation
}

export function register(program: Command): void {
  const command = withCluster(
    program
      .command('consume')
      .description('Read records of topics')
      .argument('<topic...>', 'topics to read'),
  )
    .option('-o, --offset <offset>', `${OFFSET_HELP}; ranges: from..to, from.., ..to`, 'start')
    .option('-p, --partitions <numbers>', 'such as 0,3,5-7; default: all', partitionsArgument)
    .option(
      '-G, --group <group>',
      'as a member of the group: shares partitions with the others, goes on at what is committed, commits',
    )
    .addOption(groupTypeOption('consumer is the protocol of Kafka 4, share is a queue'))
    .option('--assignor <name>', 'in a group of type consumer, such as uniform or range')
    .addOption(
      new Option(
        '--ack <verdict>',
        'in a queue, for each record once it is printed (default: accept)',
      ).choices(['accept', 'release', 'reject']),
    )
    .option('-e, --exit', 'stop at the end that the log has when the command starts')
    .option('-c, --count <records>', 'stop after so many', countArgument(0))
    .option('-f, --format <format>', 'text (values by line), json, or a format string', 'text')
    .option('-Z, --null', 'print NULL for a null key or value')
    .addOption(
      new Option('--isolation <level>', 'whether to see records of open and aborted transactions')
        .choices(['read_committed', 'read_uncommitted'])
        .default('read_committed'),
    )
  withForce(withDecoding(withFilters(command)))
    .addHelpText(
      'after',
      FORMAT_HELP +
        SEARCH_HELP +
        examples(
          'highwater consume orders',
          'highwater consume orders -o -10 -e                       the last ten of each partition',
          'highwater consume orders -o @2026-01-31T12:00:00Z.. -e    since then',
          'highwater consume orders -o 100..200 -p 0',
          "highwater consume orders -f '%t/%p@%o %k = %s\\n' -c 5",
          'highwater consume orders --key customer-7 --format json > found.jsonl',
          'highwater consume orders --field customer.id=7 --since yesterday --schema-registry http://registry:8081',
          'highwater consume orders payments -G billing --format json',
          'highwater consume orders -G billing --group-type consumer',
          'highwater consume jobs -G workers --group-type share -c 1   take one job from a queue',
        ),
    )
    .action((topics: string[], options: ConsumeOptions) => {
      const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli'
      return useClient(options, (client, cluster) =>
        consume(client, cluster, [...new Set(topics)], options, isGiven),
      )
    })
}

async function consume(
  client: ClusterClient,
  cluster: ChosenCluster,
  topics: readonly string[],
  options: ConsumeOptions,
  isGiven: (option: string) => boolean,
): Promise<void> {
  checkGroupFlags(options)
  const range = parseOffsetRange(options.offset, Date.now())
  noteTimes(options.offset, [range.from, range.to])
  const filter = filterOf(options, Date.now())
  const isForPeople = process.stdout.isTTY && options.format !== 'json'
  const decoder = await makeDecoder(options, client, cluster, isForPeople || filter !== null)
  const printer = new RecordPrinter(
    options.format,
    options.null ? 'NULL' : '',
    options.count ?? Infinity,
    decoder,
  )
  if (options.count === 0) return
  const common = {
    isolation: options.isolation,
    signal: stopSignal(),
    warn: note,
    onWait: waitTeller(note),
  }
  const take = printer.print.bind(printer)
  if (options.group !== undefined) {
    await guardOwners(client, options, [{ action: 'join', group: options.group }])
    const reading = { ...common, groupId: options.group, topics, range, printer, isGiven }
    return consumeInGroup(client, reading, options)
  }
  const numbers = options.partitions ?? null
  const partitions = await withTopicIds(client, await partitionsOf(client, topics, numbers))
  const stopsAtEnd = options.exit === true || (filter !== null && options.follow !== true)
  const { plans, ...gaps } = await planReadable(client, partitions, {
    ...common,
    range,
    stopsAtEnd,
  })
  if (plans.length === 0 && gaps.unreadable[0]) throw gaps.unreadable[0].error
  noteGaps(gaps, stopsAtEnd)
  const following = offsetsIn(plans) === null && {
    ...followingTopics(client, numbers, common),
    // A partition that was left out would be taken for a new one, and read from its start.
    ...(gaps.unreadable.length > 0 && { findsNewPartitions: false }),
  }
  if (filter !== null) {
    // The filter checks each record's time, so narrowing only saves reading.
    const narrowed = gaps.unconfirmed.length > 0 ? plans : await narrowToTime(client, plans, filter)
    return search(client, narrowed, { ...common, ...following, filter, decoder, printer })
  }
  await readWithProgress(client, plans, { ...common, ...following, take })
}

/** Shows a progress bar if stdout is redirected. A range has a known number of offsets, but not of records. */
async function readWithProgress(
  client: ClusterClient,
  plans: readonly PartitionPlan[],
  options: FetchLoopOptions,
): Promise<void> {
  const total = offsetsIn(plans)
  using progress = await Progress.start(
    total === null ? 'records' : 'offsets',
    total,
    !process.stdout.isTTY,
  )
  const reached = new Map(plans.map((plan) => [partitionName(plan), plan.from]))
  const take: FetchLoopOptions['take'] = (batch) => {
    const name = partitionName(batch.source)
    progress.add(total === null ? batch.records.length : batch.offsetEnd - (reached.get(name) ?? 0))
    reached.set(name, batch.offsetEnd)
    return options.take(batch)
  }
  await new FetchLoop(client, plans, progress.isShown ? { ...options, take } : options).run()
}
