import type { Command } from 'commander'
import { counted, isoTime } from '#foundation/base'
import type { ClusterClient } from '#client'
import { bytesToJson } from '#client/decoding'
import { checkQueueExists, readDeadLetters } from '#libraries/queue'
import type { QueueLayout, StoredDeadLetter } from '#libraries/queue'
import { examples, note, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { printLines } from '../../print-lines.ts'
import { withQueue } from './arguments.ts'

export function register(queue: Command): void {
  const command = queue
    .command('dead')
    .description(
      'List the dead letters with their errors, a line each; JSON also has the stack and the value',
    )
  withCommon(withQueue(command))
    .addHelpText(
      'after',
      examples(
        'highwater queue dead mails',
        "highwater queue dead mails --format json | jq '.value | fromjson'",
      ),
    )
    .action((layout: QueueLayout, options: CommonOptions) =>
      runCommand(options, (client) => printLetters(client, layout, options)),
    )
}

async function printLetters(
  client: ClusterClient,
  layout: QueueLayout,
  { format }: CommonOptions,
): Promise<void> {
  await checkQueueExists(client, layout)
  const lineOf = format === 'json' ? jsonLine : textLine
  const hasAny = await printLines(readDeadLetters(client, layout), lineOf)
  if (!hasAny && format === 'text') note(`queue '${layout.name}' has no dead letters`)
}

function textLine({ job, timestampMs, error }: StoredDeadLetter): string {
  return oneLine([job.id, isoTime(timestampMs), counted(job.attempts, 'attempt'), error].join('  '))
}

function jsonLine({ job, timestampMs, error, stack }: StoredDeadLetter): string {
  const { id, attempts, key, value } = job
  const contents = { key: bytesToJson(key), value: bytesToJson(value) }
  return JSON.stringify({ id, timestampMs, attempts, error, stack, ...contents })
}
