/**
 * `group import-offsets`: sets the offsets of groups from a CSV file of `kafka-consumer-groups`.
 */

import type { Command } from 'commander'
import { partitionName, present } from '#foundation/base'
import type { ClusterClient } from '#client'
import { findGroup } from '#client/admin'
import type { GroupRef } from '#client/admin'
import { commitMoves, offsetsByGroup, planImport } from '#client/groups'
import type { Move } from '#client/groups'
import { collect } from '../../collect.ts'
import {
  askAboutEach,
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { askFirst, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { chooseKind, groupTypeOption } from '../../group-type.ts'
import type { GroupTypeOptions } from '../../group-type.ts'
import { oneLine } from '../../output.ts'
import { guardOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { lossOf, MOVE_COLUMNS, mustBeEmpty, previewMoves, QUEUE_NOTE } from './moves.ts'
import { readOffsetsFile } from './offsets-file.ts'

interface ImportOptions
  extends CommonOptions, GroupTypeOptions, Omit<ConfirmOptions, 'format'>, ForceOptions {
  readonly group?: readonly string[]
}

interface Plan extends GroupRef {
  readonly partitions: readonly Move[]
}

export function register(group: Command): void {
  const command = withCommon(
    group
      .command('import-offsets')
      .description(
        'Set the offsets of groups without members from a CSV file of kafka-consumer-groups',
      )
      .argument(
        '<file>',
        'lines of topic,partition,offset or group,topic,partition,offset; - for stdin',
      ),
  )
    .option(
      '-G, --group <group>',
      'the group of a file that names none; otherwise take only its lines, and may be repeated',
      collect,
    )
    .addOption(groupTypeOption('share, for a queue that does not exist yet'))
  withForce(withConfirmation(command))
    .addHelpText(
      'after',
      examples(
        'highwater group import-offsets billing.csv --group billing --dry-run',
        'highwater group import-offsets groups.csv',
      ),
    )
    .action((path: string, options: ImportOptions) =>
      runCommand(options, (client) => importOffsets(client, path, options)),
    )
}

async function importOffsets(
  client: ClusterClient,
  path: string,
  options: ImportOptions,
): Promise<void> {
  const executed = !options.dryRun
  // All groups are checked before the first is changed.
  const plans = new Map<string, Plan>()
  for (const [group, lines] of offsetsByGroup(await readOffsetsFile(path), options.group ?? [])) {
    await guardOwners(client, options, [{ action: 'change the offsets of', group, places: lines }])
    const found = await findGroup(client, group)
    if (executed) mustBeEmpty(found)
    else await previewMoves(client, group, found, lines, options)
    const kind = chooseKind(found, options)
    plans.set(group, { group, kind, partitions: await planImport(client, found, lines) })
  }
  const planned = [...plans.values()]
  for (const plan of planned) noteSurprises(plan)
  await askFirst(options, () => ({
    question: 'Move the offsets?',
    lines: planned.map((it) => lossOf(it, it.partitions)),
  }))
  const groups = !executed
    ? planned
    : await askAboutEach([...plans.keys()], async (group) => {
        const plan = present(plans.get(group), 'the plan of a group')
        return { ...plan, partitions: await commitMoves(client, plan, plan.partitions, note) }
      })
  const rows = groups.flatMap(({ group, partitions }) => partitions.map((it) => ({ ...it, group })))
  if (rows.some(({ error }) => error !== null)) failPartly()
  if (options.format === 'json') return printJson({ executed, groups })
  await printTable<(typeof rows)[number]>(
    [{ title: 'group', cell: ({ group }) => group }, ...MOVE_COLUMNS],
    rows,
  )
  if (!executed) note('nothing was changed (--dry-run)')
}

function noteSurprises({ group, kind, partitions }: Plan): void {
  if (kind === 'share') note(QUEUE_NOTE)
  for (const { asked, offset, ...place } of partitions) {
    if (asked === undefined) continue
    note(
      oneLine(
        `offset ${asked} lies outside ${partitionName(place)}: group '${group}' gets ${offset}`,
      ),
    )
  }
}
