import type { Command } from 'commander'
import { counted, isoTime } from '#foundation/base'
import type { HistoryEntry, JobStatus, QueueLayout } from '#libraries/queue'
import { examples, failPartly, note, printJson, printText, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { runOnQueue, withQueue } from './arguments.ts'

export function register(queue: Command): void {
  const command = queue.command('job').description('Show the state of a job, and its history')
  withCommon(withQueue(command))
    .argument('<id>', "the job's id")
    .addHelpText('after', examples('highwater queue job mails order-42'))
    .action((layout: QueueLayout, id: string, options: CommonOptions) =>
      runOnQueue(options, layout, async (admin) => {
        const { status, others, history, notes } = await admin.describeJob(id)
        const lines = [
          ...(status === null ? [] : [statusLine(status)]),
          ...Object.entries(others).flatMap(([state, count]) =>
            count === 0 ? [] : `Also ${state}: ${counted(count, 'other job')} with this id`,
          ),
          ...history.map(entryLine),
        ]
        if (options.format === 'json')
          printJson({ queue: layout.name, id, status, others, history })
        else for (const line of lines) printText(oneLine(line))
        for (const text of notes) note(oneLine(text))
        if (lines.length > 0) return
        note(
          oneLine(
            `Cannot find job '${id}' of queue '${layout.name}'. A job with a generated id that runs or has ended is only in the history`,
          ),
        )
        failPartly()
      }),
    )
}

function statusLine({ id, state, attempts, sinceMs, dueMs }: JobStatus): string {
  const time = dueMs === null ? `since ${isoTime(sinceMs)}` : `until ${isoTime(dueMs)}`
  const failures = attempts === 0 ? '' : `, after ${counted(attempts, 'failed attempt')}`
  return `Job '${id}' is ${state} ${time}${failures}`
}

function entryLine(entry: HistoryEntry): string {
  const { outcome, attempt, startedMs, endedMs, error, result, isResultOmitted } = entry
  const run = startedMs !== null && `attempt ${attempt}, ${endedMs - startedMs} ms`
  const value = isResultOmitted ? '(result omitted)' : result !== null && JSON.stringify(result)
  return [isoTime(endedMs), outcome, run, error, value].filter(Boolean).join('  ')
}
