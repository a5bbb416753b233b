/** The commands that list a queue's schedules, and that create, change, run or remove a schedule. */
import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import { isoTime } from '#foundation/base'
import { bytesToJson } from '#client/decoding'
import { QueueError } from '#libraries/queue'
import type { QueueLayout, QueueAdmin, ScheduleEntry, Timing } from '#libraries/queue'
import {
  durationArgument,
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  printText,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'
import { runOnQueue, withQueue } from './arguments.ts'

interface ScheduleOptions extends CommonOptions {
  readonly cron?: string
  readonly timeZone?: string
  readonly every?: number
  readonly value: string
  readonly overlap: boolean
}

export function register(queue: Command): void {
  const listing = queue
    .command('schedules')
    .description("List a queue's schedules with their due times; JSON also has the value")
  withCommon(withQueue(listing))
    .addHelpText('after', examples('highwater queue schedules reports'))
    .action((layout: QueueLayout, options: CommonOptions) =>
      runOnQueue(options, layout, (admin) => list(admin, layout, options)),
    )

  const setting = queue
    .command('schedule')
    .description('Create or change a schedule, which adds a job at each due time')
  withCommon(withQueue(setting))
    .argument('<name>', 'the name of the schedule')
    .option('--cron <pattern>', 'five fields, or six with the seconds first')
    .option('--time-zone <zone>', 'of --cron (default: UTC)')
    .option('--every <duration>', 'instead of --cron, such as 5m', durationArgument)
    .option('--no-overlap', 'a due time waits until the last job has ended')
    .option('--value <json>', "the jobs' value", jsonArgument, '{}')
    .addHelpText(
      'after',
      examples(
        "highwater queue schedule reports nightly --cron '0 3 * * *' --time-zone Asia/Tokyo",
      ),
    )
    .action((layout: QueueLayout, name: string, options: ScheduleOptions) =>
      runOnQueue(options, layout, (admin) => set(admin, layout, name, options)),
    )

  withCommon(withQueue(queue.command('run-schedule').description("Add a schedule's job now")))
    .argument('<name>', 'the name of the schedule')
    .addHelpText('after', examples('highwater queue run-schedule reports nightly'))
    .action((layout: QueueLayout, name: string, options: CommonOptions) =>
      runOnQueue(options, layout, (admin) => runNow(admin, layout, name, options)),
    )

  const removing = queue
    .command('remove-schedule')
    .description('Remove a schedule; the jobs that it has added stay')
  withConfirmation(withCommon(withQueue(removing)))
    .argument('<name>', 'the name of the schedule')
    .addHelpText('after', examples('highwater queue remove-schedule reports nightly'))
    .action((layout: QueueLayout, name: string, options: CommonOptions & ConfirmOptions) =>
      runOnQueue(options, layout, (admin) => remove(admin, layout, name, options)),
    )
}

const timeText = (timeMs: number | null): string => (timeMs === null ? 'never' : isoTime(timeMs))

const COLUMNS: readonly Column<ScheduleEntry>[] = [
  { title: 'schedule', cell: ({ name }) => name },
  {
    title: 'timing',
    cell: (it) =>
      it.cron === null ? `every ${it.everyMs / 1000}s` : `${it.cron} (${it.timeZone})`,
  },
  { title: 'last', cell: ({ lastDueMs }) => timeText(lastDueMs) },
  { title: 'next', cell: ({ nextDueMs }) => timeText(nextDueMs) },
]

async function list(
  admin: QueueAdmin,
  layout: QueueLayout,
  { format }: CommonOptions,
): Promise<void> {
  const schedules = await admin.schedules()
  if (format === 'text') return printTable(COLUMNS, schedules)
  const shown = schedules.map((it) => ({ ...it, value: bytesToJson(it.value) }))
  printJson({ queue: layout.name, schedules: shown })
}

async function set(
  admin: QueueAdmin,
  { name: queue }: QueueLayout,
  name: string,
  { cron, timeZone, every: everyMs, overlap, value, format }: ScheduleOptions,
): Promise<void> {
  try {
    await admin.schedule(name, { cron, timeZone, everyMs, overlap } as Timing, Buffer.from(value))
  } catch (error) {
    const isUsage = error instanceof QueueError && error.code === 'INVALID_ARGUMENT'
    throw isUsage ? new UsageError(error.message) : error
  }
  const nextDueMs = (await admin.schedules()).find((it) => it.name === name)?.nextDueMs ?? null
  if (format === 'json') printJson({ queue, schedule: name, nextDueMs })
  else printText(oneLine(`Schedule '${name}' of queue '${queue}' is due at ${timeText(nextDueMs)}`))
}

async function runNow(
  admin: QueueAdmin,
  { name: queue }: QueueLayout,
  name: string,
  { format }: CommonOptions,
): Promise<void> {
  const id = await admin.runSchedule(name)
  if (format === 'json') printJson({ queue, schedule: name, id })
  else if (id !== null) printText(oneLine(`Added job '${id}' to queue '${queue}'`))
  if (id !== null) return
  note(
    oneLine(`Cannot run schedule '${name}': it allows no overlap, and its last job has not ended`),
  )
  failPartly()
}

async function remove(
  admin: QueueAdmin,
  { name: queue }: QueueLayout,
  name: string,
  options: CommonOptions & ConfirmOptions,
): Promise<void> {
  const what = `schedule '${name}' of queue '${queue}'`
  let exists = (await admin.schedules()).some((it) => it.name === name)
  const loss: Destruction = {
    question: 'Remove it?',
    lines: exists ? [`Would remove ${what}`] : [],
  }
  if (await confirmed(options, () => loss)) {
    exists &&= await admin.removeSchedule(name)
    if (options.format === 'json') printJson({ queue, schedule: name, isRemoved: exists })
    else if (exists) printText(oneLine(`Removed ${what}`))
  }
  if (exists) return
  note(oneLine(`Cannot find ${what}`))
  failPartly()
}

function jsonArgument(text: string): string {
  try {
    JSON.parse(text)
    return text
  } catch (error) {
    throw new InvalidArgumentError(`Wanted JSON: ${(error as Error).message}.`)
  }
}
