import { Option } from 'commander'
import type { Command } from 'commander'
import { byTopic, comparePartitions, partitionName } from '../../../base/index.ts'
import type { TopicPartition } from '../../../base/index.ts'
import { findGroup, groupOffsets, setGroupOffsets } from '../../../client/admin/index.ts'
import type { GroupDescription, GroupRef } from '../../../client/admin/index.ts'
import type { ClusterClient, TopicSelection } from '../../../client/index.ts'
import { logEnds, partitionsOf, resolveOffsets } from '../../../client/offsets/index.ts'
import { errorName } from '../../../protocol/index.ts'
import {
  examples,
  failPartly,
  note,
  noteTimes,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { chooseKind, groupTypeOption } from '../../group-type.ts'
import type { GroupTypeOptions } from '../../group-type.ts'
import { OFFSET_HELP, parseOffsetSpec } from '../../text/offset-spec.ts'
import { topicSelection } from '../../topic-selection.ts'

interface ResetOptions extends CommonOptions, GroupTypeOptions {
  readonly topic?: readonly TopicSelection[]
  readonly to?: string
  readonly shift?: number
  readonly execute?: true
}

export function register(group: Command): void {
  withCommon(
    group
      .command('reset-offsets')
      .alias('seek')
      .description(
        'Move the offsets of a group or a queue; only shows what it would do, unless --execute',
      )
      .argument('<group>', 'the group whose offsets move'),
  )
    .option(
      '-t, --topic <topic[:partitions]>',
      'such as orders or orders:0,3; may be repeated; default: every partition of the topics in which the group has committed',
      topicSelection,
    )
    .option('-o, --to <offset>', OFFSET_HELP)
    .addOption(
      new Option('--shift <count>', 'by so many records, such as 100 or -100').argParser(
        shiftArgument,
      ),
    )
    .addOption(groupTypeOption('share, for a queue that does not exist yet'))
    .option('--execute', 'do it; the group must have no members')
    .addHelpText(
      'after',
      examples(
        'highwater group reset-offsets billing --to start',
        'highwater group reset-offsets billing -t orders:0,1 --to @2026-01-31T12:00:00Z --execute',
        'highwater group reset-offsets billing --shift -10 --execute',
        'highwater group reset-offsets workers --group-type share -t jobs --to start --execute',
      ),
    )
    .action((name: string, options: ResetOptions) =>
      runCommand(options, (client) => reset(client, name, options)),
    )
}

function shiftArgument(text: string): number {
  if (!/^[+-]?\d{1,15}$/.test(text))
    throw new UsageError(`Cannot shift by '${text}': wanted a whole number`)
  return Number(text)
}

interface Move extends TopicPartition {
  /** Null: nothing is committed. */
  readonly current: number | null
  /** Null: the partition is not moved. */
  readonly offset: number | null
  readonly error: string | null
}

/** The error of a partition that `--shift` cannot move, because it has no offset to start from. */
const NOT_COMMITTED = 'NO_COMMITTED_OFFSET'

async function reset(client: ClusterClient, group: string, options: ResetOptions): Promise<void> {
  if ((options.to === undefined) === (options.shift === undefined))
    throw new UsageError('Cannot reset offsets: wanted either --to or --shift')
  const found = await findGroup(client, group)
  const ref = { group, kind: chooseKind(found, options) }
  const planned = await plan(client, group, found, options)
  if (options.execute && found !== null) mustBeEmpty(found)
  const moves = options.execute ? await commit(client, ref, planned) : planned
  if (moves.some(({ error }) => error !== null)) failPartly()
  if (moves.some(({ error }) => error === NOT_COMMITTED))
    note('Cannot shift a partition without a committed offset: move it with --topic and --to')
  if (options.format === 'json') {
    return printJson({ group, executed: options.execute === true, partitions: moves })
  }
  await printTable(
    [
      { title: 'topic', cell: ({ topic }) => topic },
      { title: 'partition', align: 'right', cell: ({ partition }) => partition },
      { title: 'current', align: 'right', cell: ({ current }) => current },
      { title: 'new', align: 'right', cell: ({ offset }) => offset },
      { title: 'error', cell: ({ error }) => error },
    ],
    moves,
  )
  if (ref.kind === 'share')
    note('a queue delivers all records from the new offset on, also those that it had finished')
  if (!options.execute) note('nothing was changed: add --execute to do it')
}

/** Computes each partition's new offset, clamped to the start and end of its log. */
async function plan(
  client: ClusterClient,
  group: string,
  found: GroupRef | null,
  { topic: selections, to, shift }: ResetOptions,
): Promise<Move[]> {
  const committed = found === null ? [] : await groupOffsets(client, found)
  const current = new Map(committed.map((item) => [partitionName(item), item.offset]))
  const wholeTopics = byTopic(committed).map(({ topic }) => ({ topic, partitions: null }))
  const partitions = await selected(client, selections ?? wholeTopics)
  if (partitions.length === 0) {
    throw new UsageError(
      `Cannot reset offsets: group '${group}' has committed none; name topics with --topic`,
    )
  }
  const spec = to === undefined ? null : parseOffsetSpec(to, Date.now())
  if (to !== undefined) noteTimes(to, [spec])
  const ends = await logEnds(client, partitions)
  const targets = spec === null ? current : await resolveOffsets(client, partitions, spec, ends)
  return partitions.sort(comparePartitions).map((partition) => {
    const name = partitionName(partition)
    const { start, end } = ends.get(name) ?? { start: 0, end: 0 }
    if (!targets.has(name) && start < end) {
      return { ...partition, current: null, offset: null, error: NOT_COMMITTED }
    }
    const asked = (targets.get(name) ?? start) + (shift ?? 0)
    const offset = Math.min(Math.max(asked, start), end)
    return { ...partition, current: current.get(name) ?? null, offset, error: null }
  })
}

async function selected(
  client: ClusterClient,
  selections: readonly TopicSelection[],
): Promise<TopicPartition[]> {
  const found = new Map<string, TopicPartition>()
  for (const { topic, partitions } of selections) {
    for (const partition of await partitionsOf(client, [topic], partitions)) {
      found.set(partitionName(partition), partition)
    }
  }
  return [...found.values()]
}

/** Refuses a group with members, which would overwrite the offsets. */
function mustBeEmpty({ group, state, members, isServed }: GroupDescription): void {
  if (state === 'Empty') return
  const count = isServed ? ` with ${members.length} members` : ''
  throw new UsageError(
    `Cannot reset the offsets of group '${group}': it is ${state}${count}; stop them first`,
  )
}

async function commit(
  client: ClusterClient,
  group: GroupRef,
  moves: readonly Move[],
): Promise<Move[]> {
  const offsets = moves.flatMap(({ offset, ...move }) =>
    offset === null ? [] : [{ ...move, offset }],
  )
  const results = await setGroupOffsets(client, group, offsets)
  const errors = new Map(results.map((result) => [partitionName(result), result.errorCode]))
  return moves.map((move) => {
    const errorCode = errors.get(partitionName(move)) ?? 0
    return errorCode === 0 ? move : { ...move, error: errorName(errorCode) }
  })
}
