/** `backup verify`: reads the archive, and checks every object. */

import type { Command } from 'commander'
import { formatSize, isoTime, partitionName } from '#foundation/base'
import { describeGap } from '#storage/archive'
import type { Problem, Verdict } from '#storage/archive'
import { partitionOfLog } from '#operations/backup'
import {
  examples,
  failPartly,
  note,
  printJson,
  printText,
  tellingFailure,
} from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { Progress } from '../../progress.ts'
import { timeOption, useArchive, withArchive } from './open-archive.ts'
import type { ArchiveOptions, OpenArchive } from './open-archive.ts'
import { waitOption } from './waiting.ts'

interface VerifyOptions extends ArchiveOptions {
  readonly point?: string
  readonly time?: number
}

export function register(backup: Command): void {
  withArchive(
    backup
      .command('verify')
      .description(
        'Read the archive and check every object; exit with 1 if one is damaged or missing, or if a point lacks records',
      ),
  )
    .option('--point <id>', 'only what this point needs (default: all points)')
    .addOption(timeOption('only what a restore at this time needs').conflicts('point'))
    .addOption(waitOption())
    .addHelpText(
      'after',
      examples(
        'highwater backup verify --from file:///backups',
        'highwater backup verify --config server.properties --time now   # only the newest point',
      ),
    )
    .action((options: VerifyOptions) =>
      tellingFailure(options, () => useArchive(options, (archive) => verify(archive, options))),
    )
}

async function verify({ reader }: OpenArchive, options: VerifyOptions): Promise<void> {
  const verdict = await check(reader, options)
  if (verdict.problems.length > 0 || verdict.newestWhole === null) failPartly()
  if (options.format === 'json') printJson({ archiveId: reader.identity.id, ...verdict })
  else printText(linesOf(verdict).join('\n'))
}

async function check(reader: OpenArchive['reader'], options: VerifyOptions): Promise<Verdict> {
  await using _hold = await reader.hold(note)
  using progress = await Progress.start('%', 100, true)
  const { point, time: timeMs } = options
  const id = timeMs === undefined ? point : (await reader.choose({ timeMs })).point.id
  let shown = 0
  const onProgress = (doneBytes: number, totalBytes: number): void => {
    const percent = Math.floor((100 * doneBytes) / Math.max(totalBytes, 1))
    progress.add(percent - shown)
    shown = percent
  }
  return await reader.verify({ id, onProgress })
}

function linesOf(verdict: Verdict): string[] {
  const { problems, pointCount, brokenPointCount, newestWhole, packCount, sizeBytes } = verdict
  const gapCount = problems.filter(({ code }) => code === 'GAP').length
  const faults = [
    ...(gapCount < problems.length ? [`${brokenPointCount} of the points cannot be restored`] : []),
    ...(gapCount > 0 ? [`the backup has ${gapCount} gap(s)`] : []),
  ]
  const outcome = faults.join(', and ') || 'nothing is damaged or missing'
  return [
    ...problems.map(problemLine),
    `Checked ${pointCount} point(s) and ${packCount} pack(s), ${formatSize(sizeBytes)}: ${outcome}`,
    newestWhole === null
      ? 'None of them is whole and exact'
      : `The newest whole and exact point is ${newestWhole.id}, of ${isoTime(newestWhole.timeMs)}`,
  ]
}

function problemLine(problem: Problem): string {
  const message = oneLine(messageOf(problem))
  if (problem.points === null) return message
  const { count, first, last } = problem.points
  const relation = problem.gap === undefined ? 'Needed by' : 'That affects'
  return `${message}. ${relation} ${count} point(s), from ${isoTime(first.timeMs)} to ${isoTime(last.timeMs)}`
}

/** Names the partition of a gap as the other commands do, in place of its log in the archive. */
function messageOf({ code, message, gap }: Problem): string {
  const partition = gap && partitionOfLog(gap.log)
  return partition ? describeGap(gap, code === 'HOLE', partitionName(partition)) : message
}
