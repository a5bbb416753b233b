/** `backup status`: shows the backup's age, and what the loss of all disks would destroy now. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { formatAgo, formatSize, isoTime } from '#foundation/base'
import type { ArchiverReport } from '#kafka/http-reports'
import type { ClusterClient } from '#client'
import { listBrokers } from '#client/admin'
import { allDisksLost, checkBackup, gatherBackup, restorableOf } from '#operations/doctor'
import {
  durationArgument,
  examples,
  failPartly,
  httpOption,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { allDisksLostText, findingText } from '../../text/findings.ts'

interface StatusOptions extends CommonOptions, HttpOptions {
  readonly maxAge?: number
}

const EXIT_CODE = `
It exits with 0 only if the archiver reports a point that is new enough and not known to be damaged, and has within the last day neither noticed a gap
nor had to begin a new archive. So it exits with 1 also if the backup is off, or if the archiver cannot be asked. It asks the nodes, and does not read the store.
`

export function register(backup: Command): void {
  withCommon(
    backup
      .command('status')
      .description(
        'Show how old the backup is, and what the loss of all disks would take now; exit with 1 unless it is up to date',
      ),
  )
    .addOption(new Option('--json', 'the same as --format json').implies({ format: 'json' }))
    .option(
      '--max-age <duration>',
      'how old the backup may be (default: three times backup.interval.ms, and at least 1m)',
      durationArgument,
    )
    .addOption(httpOption())
    .addHelpText('after', EXIT_CODE)
    .addHelpText(
      'after',
      examples(
        'highwater backup status',
        'highwater backup status --max-age 5m > /dev/null || echo "look at the backup"',
        "highwater backup status --json | jq '.allDisksLost.records'",
      ),
    )
    .action((options: StatusOptions) => runCommand(options, (client) => show(client, options)))
}

async function show(client: ClusterClient, { http, maxAge, format }: StatusOptions): Promise<void> {
  const brokers = await listBrokers(client)
  const { backup, unarchived } = await gatherBackup(client, null, http ?? null)
  const loss = allDisksLost(backup, unarchived)
  const findings = checkBackup({ backup, brokers, nowMs: client.io.clock.wallMs() }, maxAge)
  const isRestorable = !('verdict' in restorableOf(backup))
  const isUpToDate = isRestorable && findings.every(({ severity }) => severity === 'note')
  if (!isUpToDate) failPartly()
  const archiver = backup.state === 'on' ? backup.archiver : null
  if (format === 'json') {
    const plain = archiver && withoutEnds(archiver)
    return printJson({
      state: backup.state,
      isUpToDate,
      archiver: plain,
      unarchivedRecords: isRestorable ? unarchived.reduce((sum, it) => sum + it.records, 0) : null,
      allDisksLost: loss,
      findings,
    })
  }
  if (archiver !== null) printText(linesOf(archiver).map(oneLine).join('\n'))
  printText(allDisksLostText(loss))
  for (const finding of findings) printText(findingText(finding))
}

function linesOf(archiver: ArchiverReport): string[] {
  const { archiverId, url, isEncrypted, intervalMs, retentionMs, line, point, troubles } = archiver
  const others = archiver.candidateIds.filter((id) => id !== archiverId)
  return [
    `Archive:       ${url}, ${isEncrypted ? 'encrypted' : 'not encrypted'}`,
    ...(line ? [`Archive id:    ${line.id}`] : []),
    `Archiver:      broker ${archiverId}${others.length > 0 ? `; ${others.join(', ')} can take over` : ''}`,
    `Points:        every ${formatAgo(intervalMs)}, kept for ${retentionMs < 0 ? 'ever' : formatAgo(retentionMs)}`,
    `Newest point:  ${point === null ? 'none known' : `${point.id} of ${isoTime(point.timeMs)}, ${formatSize(point.sizeBytes)}`}`,
    ...(archiver.check ? [`Checked:       ${checkText(archiver.check)}`] : []),
    ...troubles.map((trouble) => `Trouble:       ${trouble}`),
  ]
}

function checkText({ intervalMs, checkedAtMs }: NonNullable<ArchiverReport['check']>): string {
  if (intervalMs < 0) return 'only by listing, since backup.check.interval.ms is -1'
  const last =
    checkedAtMs === null ? 'not yet' : `all was written or read since ${isoTime(checkedAtMs)}`
  return `${last}; it is read every ${formatAgo(intervalMs)}`
}

function withoutEnds({ point, ...rest }: ArchiverReport): ArchiverReport {
  if (point === null) return { ...rest, point }
  return { ...rest, point: { id: point.id, timeMs: point.timeMs, sizeBytes: point.sizeBytes } }
}
