/** `group reset-offsets`: previews a move of a group's offsets, and makes it with `--execute`. */

import { Option } from 'commander'
import type { Command } from 'commander'
import type { ClusterClient, TopicSelection } from '#client'
import { findGroup } from '#client/admin'
import { commitMoves, planReset } from '#client/groups'
import type { Target } from '#client/groups'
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
import { askFirst, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { chooseKind, groupTypeOption } from '../../group-type.ts'
import type { GroupTypeOptions } from '../../group-type.ts'
import { guardOwners, noteOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { OFFSET_HELP, parseOffsetSpec } from '../../text/offset-spec.ts'
import { topicSelection } from '../../topic-selection.ts'
import { lossOf, MOVE_COLUMNS, mustBeEmpty, previewMoves, QUEUE_NOTE } from './moves.ts'

interface ResetOptions
  extends CommonOptions, GroupTypeOptions, Omit<ConfirmOptions, 'format'>, ForceOptions {
  readonly topic?: readonly TopicSelection[]
  readonly to?: string
  readonly shift?: number
  readonly execute?: true
}

export function register(group: Command): void {
  const command = withCommon(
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
  withForce(withConfirmation(command))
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

async function reset(client: ClusterClient, group: string, options: ResetOptions): Promise<void> {
  const target = targetOf(options)
  const executed = options.execute === true && !options.dryRun
  const found = await findGroup(client, group)
  const ref = { group, kind: chooseKind(found, options) }
  const planned = await planReset(client, found, options.topic ?? null, target, note)
  if (planned.length === 0) {
    throw new UsageError(
      `Cannot reset offsets: group '${group}' has committed none; name topics with --topic`,
    )
  }
  for (const { asked, offset, topic, partition } of planned) {
    if (asked === undefined) continue
    note(`offset ${asked} lies outside ${topic}-${partition}: the nearer end is ${offset}`)
  }
  const checkOwners = options.execute ? guardOwners : noteOwners
  await checkOwners(client, options, [{ action: 'change the offsets of', group, places: planned }])
  if (!executed) await previewMoves(client, group, found, planned, options)
  if (executed) {
    mustBeEmpty(found)
    await askFirst(options, () => ({
      question: 'Move the offsets?',
      lines: [lossOf(ref, planned)],
    }))
  }
  const moves = executed ? await commitMoves(client, ref, planned, note) : planned
  if (moves.some(({ error }) => error !== null)) failPartly()
  if (moves.some(({ offset }) => offset === null))
    note('Cannot shift a partition without a committed offset: move it with --topic and --to')
  if (options.format === 'json') return printJson({ group, executed, partitions: moves })
  await printTable(MOVE_COLUMNS, moves)
  if (ref.kind === 'share') note(QUEUE_NOTE)
  if (options.dryRun) note('nothing was changed (--dry-run)')
  else if (!executed) note('nothing was changed: add --execute to do it')
}

function targetOf({ to, shift }: ResetOptions): Target {
  if (to === undefined && shift !== undefined)
    return { kind: 'shift', count: shift, unit: 'records' }
  if (to === undefined || shift !== undefined)
    throw new UsageError('Cannot reset offsets: wanted either --to or --shift')
  const spec = parseOffsetSpec(to, Date.now())
  noteTimes(to, [spec])
  return spec
}
