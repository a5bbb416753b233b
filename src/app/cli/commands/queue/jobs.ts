import { Option } from 'commander'
import type { Command } from 'commander'
import { counted, isoTime } from '#foundation/base'
import { bytesToJson } from '#client/decoding'
import type { QueueLayout, StoredJob } from '#libraries/queue'
import { examples, note, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { printLines } from '../../print-lines.ts'
import { runOnQueue, withQueue } from './arguments.ts'

interface JobsOptions extends CommonOptions {
  readonly state: 'waiting' | 'delayed'
}

export function register(queue: Command): void {
  const command = queue
    .command('jobs')
    .description('List the jobs that wait, a line each; JSON also has the value and the headers')
  withCommon(withQueue(command))
    .addOption(
      new Option('--state <state>', 'waiting for a worker, or delayed until their time')
        .choices(['waiting', 'delayed'])
        .default('waiting'),
    )
    .addHelpText(
      'after',
      examples('highwater queue jobs mails', 'highwater queue jobs mails --state delayed'),
    )
    .action((layout: QueueLayout, options: JobsOptions) =>
      runOnQueue(options, layout, async (admin) => {
        const { state, format } = options
        const hasAny = await printLines(admin.jobs(state), format === 'json' ? jsonLine : textLine)
        if (!hasAny && format === 'text') note(`queue '${layout.name}' has no ${state} jobs`)
      }),
    )
}

function textLine({ job: { id, attempts, dueMs }, timestampMs }: StoredJob): string {
  const time = dueMs > 0 ? `due ${isoTime(dueMs)}` : `since ${isoTime(timestampMs)}`
  return oneLine([id, time, counted(attempts, 'attempt')].join('  '))
}

function jsonLine({ job, timestampMs }: StoredJob): string {
  const { id, attempts, dueMs, key, value } = job
  const headers = job.headers.flatMap((it) => [it.key, bytesToJson(it.value)])
  const contents = { key: bytesToJson(key), value: bytesToJson(value), headers }
  return JSON.stringify({ id, timestampMs, dueMs: dueMs > 0 ? dueMs : null, attempts, ...contents })
}
