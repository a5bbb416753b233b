/**
 * Emulates `kafka-consumer-groups --reset-offsets`. The output of `--export` is that of
 * ConsumerGroupCommand.
 */
import { byTopic } from '#foundation/base'
import type { ClusterClient, TopicSelection } from '#client'
import { findGroup, groupOffsets } from '#client/admin'
import type { GroupRef } from '#client/admin'
import { commitMoves, offsetsByGroup, planImport, planReset } from '#client/groups'
import type { Move, Target } from '#client/groups'
import { note, noteMissing } from '../command-kit.ts'
import { mustBeEmpty } from '../commands/group/moves.ts'
import { csvOf, readOffsetsFile } from '../commands/group/offsets-file.ts'
import { parseOffsetSpec } from '../text/offset-spec.ts'
import { topicSelection } from '../topic-selection.ts'
import { missing, unsupported } from './arguments.ts'
import type { Arguments } from './arguments.ts'
import { option } from './form.ts'
import type { Step, Task } from './form.ts'
import { groupNames, groupsOf } from './groups.ts'

type Plan = (client: ClusterClient, group: string, found: GroupRef | null) => Promise<Move[]>

export function resetOffsets(args: Arguments): Step {
  const executes = !args.has('--dry-run') && args.has('--execute')
  const file = args.value('--from-file')
  const topics = args.values('--topic')
  // A file is its own scope: Kafka's tool accepts these two beside it, and moves all of its lines.
  if (!args.has('--all-topics') && topics.length === 0 && file === undefined)
    missing('--topic or --all-topics')
  if (args.has('--export')) {
    const groups = args.has('--all-groups') ? null : groupsOf(args)
    return exporting(
      groups,
      file === undefined ? planOf(args, topics) : planOfFile(file, groups ?? []),
      executes,
    )
  }
  if (file !== undefined) {
    const groups = args.has('--all-groups') ? [] : groupsOf(args)
    const options = [...groups.map((it) => `--group=${it}`), ...(executes ? [] : ['--dry-run'])]
    return ['group', 'import-offsets', ...options, '--', file]
  }
  const group = args.required('--group')
  const target = targetOf(args)
  const options = [
    ...topics.map((topic) => `--topic=${topic}`),
    ...option(typeof target === 'number' ? '--shift' : '--to', target),
  ]
  return ['group', 'reset-offsets', ...options, ...(executes ? ['--execute'] : []), '--', group]
}

/** The value of our `--to`, or the count of a shift. */
function targetOf(args: Arguments): string | number {
  const time = args.value('--to-datetime')
  const offset = args.integer('--to-offset')
  // Ours would count from the end.
  if (offset !== undefined && offset < 0) unsupported('a negative --to-offset')
  const [target, second] = [
    args.has('--to-earliest') ? 'start' : undefined,
    args.has('--to-latest') ? 'end' : undefined,
    offset?.toString(),
    time && `@${time}`,
    args.integer('--shift-by'),
  ].filter((it) => it !== undefined)
  if (target === undefined || second !== undefined)
    missing('one of --to-earliest, --to-latest, --to-offset, --to-datetime and --shift-by')
  return target
}

function planOf(args: Arguments, topics: readonly string[]): Plan {
  const isCurrent = args.has('--to-current')
  const to = isCurrent ? 0 : targetOf(args)
  const target: Target =
    typeof to === 'number'
      ? { kind: 'shift', count: to, unit: 'offsets' }
      : parseOffsetSpec(to, Date.now())
  return async (client, _, found) => {
    const selections =
      topics.length > 0
        ? topics.flatMap((it) => topicSelection(it, []))
        : await committedBy(client, found)
    if (!isCurrent) return planReset(client, found, selections, target)
    // Without a commit, Kafka's `--to-current` means the end.
    const atEnd = await planReset(client, found, selections, { kind: 'end' })
    return atEnd.map((it) => ({ ...it, offset: it.current ?? it.offset }))
  }
}

/** What `--all-topics` means to Kafka's tool. */
async function committedBy(
  client: ClusterClient,
  group: GroupRef | null,
): Promise<TopicSelection[]> {
  return byTopic(group === null ? [] : await groupOffsets(client, group)).map(
    ({ topic, items }) => ({
      topic,
      partitions: items.map(({ partition }) => partition),
    }),
  )
}

function planOfFile(path: string, groups: readonly string[]): Plan {
  let lines: ReturnType<typeof readOffsetsFile> | undefined
  return async (client, group, found) => {
    const all = await (lines ??= readOffsetsFile(path))
    return planImport(client, found, offsetsByGroup(all, groups).get(group) ?? [])
  }
}

/** @param named null: all groups */
function exporting(named: readonly string[] | null, plan: Plan, executes: boolean): Task {
  return async (client) => {
    const plans = []
    for (const group of named ?? (await groupNames(client))) {
      const found = await findGroup(client, group)
      if (executes) mustBeEmpty(found)
      plans.push({ group, kind: found?.kind ?? 'classic', moves: await plan(client, group, found) })
    }
    const lines = []
    for (const { moves, ...ref } of plans) {
      const results =
        executes && moves.length > 0 ? await commitMoves(client, ref, moves, note) : moves
      for (const { topic, partition, offset, error } of results) {
        if (offset !== null && error === null)
          lines.push({ group: ref.group, topic, partition, offset })
        else noteMissing(new Error(`Cannot move '${ref.group}' in ${topic}-${partition}: ${error}`))
      }
    }
    // Kafka's tool ends with an empty line.
    return [csvOf(lines, named?.length !== 1), '']
  }
}
