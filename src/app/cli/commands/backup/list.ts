/** `backup list`: lists the points that can be restored. */

import type { Command } from 'commander'
import { formatAgo, isoTime } from '#foundation/base'
import type { PointSummary } from '#storage/archive'
import { examples, printJson, printTable, printText, tellingFailure } from '../../command-kit.ts'
import { timeOption, useArchive, withArchive } from './open-archive.ts'
import type { ArchiveOptions, OpenArchive } from './open-archive.ts'

interface ListOptions extends ArchiveOptions {
  readonly time?: number
  readonly all?: true
}

/** A week has 60,000 points. */
const SHOWN_COUNT = 10

export function register(backup: Command): void {
  withArchive(
    backup.command('list').alias('ls').description('List the points that can be restored'),
  )
    .addOption(timeOption('only the points up to this time'))
    .option('--all', `every point, instead of each day and the newest ${SHOWN_COUNT}`)
    .addHelpText(
      'after',
      examples(
        'highwater backup list --from file:///backups',
        'highwater backup list --config server.properties --time 2027-01-31T12:00Z',
      ),
    )
    .action((options: ListOptions) =>
      tellingFailure(options, () => useArchive(options, (archive) => list(archive, options))),
    )
}

async function list({ reader, url }: OpenArchive, options: ListOptions): Promise<void> {
  const { time = Infinity } = options
  const { id, createdMs, isEncrypted } = reader.identity
  const points = (await reader.points()).filter(({ timeMs }) => timeMs <= time)
  if (options.format === 'json') {
    return printJson({ url, archive: { id, createdMs, isEncrypted }, points })
  }
  const count = `${points.length} ${points.length === 1 ? 'point' : 'points'}`
  const until = time === Infinity ? '' : ` up to ${isoTime(time)}`
  printText(`Archive ${id} at ${url}${isEncrypted ? ', encrypted' : ''}: ${count}${until}`)
  if (points.length === 0) return
  const shown = options.all ? points : points.slice(-SHOWN_COUNT)
  if (shown.length < points.length) {
    printText('')
    await printDays(points)
    printText(`\nThe newest ${SHOWN_COUNT} (--time shows others, --all shows all):`)
  } else printText('')
  printPoints(shown)
}

function printDays(points: readonly PointSummary[]): Promise<void> {
  const days = Map.groupBy(
    points.toSorted((a, b) => a.timeMs - b.timeMs),
    ({ timeMs }) => isoTime(timeMs).slice(0, 10),
  )
  const clockOf = (point: PointSummary | undefined) => isoTime(point?.timeMs ?? -1).slice(11, 19)
  return printTable<[string, PointSummary[]]>(
    [
      { title: 'day (UTC)', cell: ([day]) => day },
      { title: 'first', cell: ([, all]) => clockOf(all[0]) },
      { title: 'last', cell: ([, all]) => clockOf(all.at(-1)) },
      { title: 'points', align: 'right', cell: ([, all]) => all.length },
      {
        title: 'inexact',
        align: 'right',
        cell: ([, all]) => all.filter((it) => !it.isExact).length,
      },
    ],
    [...days],
  )
}

/** Plain lines, because a table of a week's points would take minutes to lay out. */
function printPoints(points: readonly PointSummary[]): void {
  const nowMs = Date.now()
  const lines = points.map(({ id, timeMs, isExact }) => {
    const ago = formatAgo(Math.max(nowMs - timeMs, 0)).padStart(7)
    return `${isoTime(timeMs)}  ${ago} ago  ${id}${isExact ? '' : '  inexact'}`
  })
  printText(lines.join('\n'))
}
