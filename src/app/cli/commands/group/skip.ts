/** `group skip`: moves a group that has no members past the next record of one partition. */

import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import { isoTime, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { ClusterClient } from '#client'
import { planSkip, readCommand, skipRecord } from '#client/groups'
import type { Skip } from '#client/groups'
import { examples, note, printJson, printText, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { guardOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { previewPermissions } from '../../preview.ts'
import { connectionOf } from './diagnosis-text.ts'

interface SkipOptions extends CommonOptions, Omit<ConfirmOptions, 'format'>, ForceOptions {
  readonly topic: TopicPartition
  readonly offset?: number
}

const NO_OFFSET =
  'the group had no offset there; after a skip it reads all later records, whatever its auto.offset.reset says'

export function register(group: Command): void {
  const command = withCommon(
    group
      .command('skip')
      .description('Move a group without members past the next record of one partition')
      .argument('<group>', 'the group that cannot process the record'),
  )
    .requiredOption('-t, --topic <topic:partition>', 'such as orders:3', placeArgument)
    .option(
      '-o, --offset <offset>',
      'only if the group stands there, so that a repetition skips no more',
      offsetArgument,
    )
  withForce(withConfirmation(command))
    .addHelpText(
      'after',
      examples(
        'highwater group skip billing -t orders:3 --dry-run',
        'highwater group skip billing -t orders:3 --offset 1500',
      ),
    )
    .action((name: string, options: SkipOptions) =>
      runCommand(options, (client) => skip(client, name, options)),
    )
}

function placeArgument(text: string, previous: TopicPartition | undefined): TopicPartition {
  const [, topic, partition] = /^([^:]+):(\d{1,9})$/.exec(text) ?? []
  if (topic === undefined || previous !== undefined)
    throw new InvalidArgumentError('It must be one partition, such as orders:3.')
  return { topic, partition: Number(partition) }
}

function offsetArgument(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('It must be an offset, such as 1500.')
}

async function skip(client: ClusterClient, group: string, options: SkipOptions): Promise<void> {
  await guardOwners(client, options, [
    { action: 'change the offsets of', group, places: [options.topic] },
  ])
  const plan = await planSkip(client, group, options.topic, options.offset ?? null)
  const { obstacle, ...record } = plan
  const name = nameOf(plan)
  const reading = oneLine(`to read the record: ${readCommand(plan, connectionOf(options))}`)
  if (obstacle !== null && !options.dryRun)
    throw new UsageError(oneLine(`Cannot skip ${name}: ${obstacle}`))
  if (options.dryRun) await previewPermissions(client, 'skip', { group: [group, 'READ'] })
  const loss = {
    question: 'Skip it?',
    lines: [`Group '${group}' would skip ${name}`],
    details: record,
  }
  if (await confirmed(options, () => loss)) {
    await skipRecord(client, plan, note)
    if (options.format === 'json') printJson({ executed: true, ...record })
    else printText(oneLine(`Group '${group}' has skipped ${name}`))
  }
  if (plan.current === null && options.format === 'text') note(NO_OFFSET)
  if (obstacle !== null) note(oneLine(obstacle))
  if (options.format === 'text') note(reading)
}

function nameOf({ offset, key, timestampMs, ...place }: Skip): string {
  const facts = [key === null ? 'no key' : `key '${key}'`, isoTime(timestampMs)].filter(Boolean)
  return `the record at offset ${offset} of ${partitionName(place)} (${facts.join(', ')})`
}
