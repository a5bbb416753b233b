import type { Command } from 'commander'
import type { Problem, Verdict } from '../../../archive/index.ts'
import { formatSize, isoTime } from '../../../base/index.ts'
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
        'Read the archive and check every object; exit with 1 if one is damaged or missing',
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
  const progress = await Progress.start('%', 100, true)
  const hold = await reader.hold(note)
  let verdict: Verdict
  try {
    const { point, time: timeMs } = options
    const id = timeMs === undefined ? point : (await reader.choose({ timeMs })).point.id
    let shown = 0
    const onProgress = (doneBytes: number, totalBytes: number): void => {
      const percent = Math.floor((100 * doneBytes) / Math.max(totalBytes, 1))
      progress.add(percent - shown)
      shown = percent
    }
    verdict = await reader.verify({ id, onProgress })
  } finally {
    progress.stop()
    await hold.release()
  }
  if (verdict.problems.length > 0 || verdict.newestWhole === null) failPartly()
  if (options.format === 'json') printJson({ archiveId: reader.identity.id, ...verdict })
  else printText(linesOf(verdict).join('\n'))
}

function linesOf(verdict: Verdict): string[] {
  const { problems, pointCount, brokenPointCount, newestWhole, packCount, sizeBytes } = verdict
  const outcome =
    problems.length === 0
      ? 'nothing is damaged or missing'
      : `${brokenPointCount} of the points cannot be restored`
  return [
    ...problems.map(problemLine),
    `Checked ${pointCount} point(s) and ${packCount} pack(s), ${formatSize(sizeBytes)}: ${outcome}`,
    newestWhole === null
      ? 'None of them is whole and exact'
      : `The newest whole and exact point is ${newestWhole.id}, of ${isoTime(newestWhole.timeMs)}`,
  ]
}

function problemLine({ message, points }: Problem): string {
  if (points === null) return oneLine(message)
  const { count, first, last } = points
  return `${oneLine(message)}. Needed by ${count} point(s), from ${isoTime(first.timeMs)} to ${isoTime(last.timeMs)}`
}
