/**
 * Checks on the backup, if it is turned on. Running without a backup is a valid choice, and causes
 * no finding. Pure.
 */
import { formatAgo, isoTime, partitionName } from '#foundation/base'
import { isNewFork } from '#kafka/http-reports'
import type { ArchiverReport, ReportedGap } from '#kafka/http-reports'
import type { Broker } from '#client/admin'
import type { Backup } from '../backup.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

interface BackupFacts {
  readonly backup: Backup
  readonly brokers: readonly Broker[]
  readonly nowMs: number
}

/** @param ageMsMax how old the newest point may be. Default: three intervals, and at least a minute. */
export function checkBackup({ backup, brokers, nowMs }: BackupFacts, ageMsMax?: number): Finding[] {
  if (backup.state === 'no archiver') {
    return findingOf(['no broker that has backup.url is alive'], {
      check: 'backup-no-archiver',
      severity: 'warning',
      problem: 'No broker archives: the backup gets older',
      advice: 'Start a broker that has backup.url, and give the setting to all brokers',
    })
  }
  if (backup.state !== 'on') return []
  const { archiver } = backup
  return [
    ...notRestorable(archiver),
    ...oldPoint(archiver, ageMsMax ?? Math.max(3 * archiver.intervalMs, TAKEOVER_MS)),
    ...otherLines(archiver, nowMs),
    ...holes(archiver),
    ...gaps(archiver, nowMs),
    ...overdueCheck(archiver, nowMs),
    ...sharedDisk(archiver),
    ...bystanders(archiver, brokers),
    ...unequalRetentions(archiver),
  ]
}

function notRestorable({ archiverId, condition, troubles }: ArchiverReport): Finding[] {
  if (condition === 'whole') return []
  const evidence = troubles.map((cause) => `broker ${archiverId}: ${cause}`)
  if (condition === 'unconfirmed') {
    return findingOf(evidence, {
      check: 'backup-unconfirmed',
      severity: 'warning',
      problem: 'The archiver cannot confirm that the newest point is still in the store',
      advice: 'Fix the cause; the archiver then looks again by itself',
    })
  }
  return findingOf(evidence, {
    check: 'backup-broken',
    severity: 'critical',
    problem: 'The newest point of the backup is damaged or gone',
    advice:
      "The archiver copies again what a damaged object held. 'highwater backup verify' names the points that are whole",
  })
}

/** Time enough for another broker to take over and write its first point. */
const TAKEOVER_MS = 60_000

function oldPoint(
  { archiverId, point, condition, ageMs, troubles }: ArchiverReport,
  ageMsMax: number,
): Finding[] {
  // A new archiver that cannot read the store does not know how old the backup is.
  const isBlind = point === null && troubles.length > 0 && condition !== 'broken'
  if (ageMs <= ageMsMax && !isBlind) return []
  const causes = troubles.length > 0 ? troubles : ['no error: it is still copying']
  return findingOf(
    causes.map((cause) => `broker ${archiverId}: ${cause}`),
    {
      check: 'backup-old',
      severity: 'warning',
      problem:
        point === null
          ? `The archiver knows no point to restore, after ${formatAgo(ageMs)}`
          : `The backup is ${formatAgo(ageMs)} old: the loss of all disks would take what was written since`,
      advice:
        "Fix the cause; the archiver then catches up by itself. 'highwater backup status' shows how far it is",
    },
  )
}

function otherLines({ line }: ArchiverReport, nowMs: number): Finding[] {
  if (line === undefined) return []
  const { id, createdMs, forkReason, others } = line
  const problem =
    forkReason === null
      ? `Other copies of this cluster have begun archives beside its own, ${id}`
      : `The cluster has left its backup at ${isoTime(createdMs)}, because ${forkReason}. It writes the archive ${id}, and what it has lost is only in these`
  return findingOf(
    others.map((other) => `archive ${other}`),
    {
      check: 'backup-forked',
      severity: isNewFork(line, nowMs) ? 'warning' : 'note',
      problem,
      advice:
        "'highwater backup list' shows what each holds, and 'highwater backup restore --archive ID' restores it (in containers, begin with --prepare). Nothing cleans them: delete their folders when you no longer need them",
    },
  )
}

function holes(archiver: ArchiverReport): Finding[] {
  return findingOf(archiver.gaps.filter(({ hole }) => hole !== undefined).map(gapText), {
    check: 'backup-hole',
    severity: 'warning',
    problem: 'These records are damaged in the cluster, so the backup lacks them',
    advice:
      "Start a replica that has them: the archiver asks again each minute. Or give them up with 'highwater topic trim'",
  })
}

/** Nothing closes such a gap. So that the next one is noticed, it is only a note after this time. */
const GAP_IS_NEW_MS = 24 * 3_600_000

function gaps(archiver: ArchiverReport, nowMs: number): Finding[] {
  const closed = archiver.gaps.filter(({ hole }) => hole === undefined)
  const isNew = closed.some(({ noticedMs }) => nowMs - noticedMs < GAP_IS_NEW_MS)
  return findingOf(closed.toReversed().map(gapText), {
    check: 'backup-gap',
    severity: isNew ? 'warning' : 'note',
    problem: 'These records were deleted before they were archived: no restore brings them back',
    advice:
      'Keep records (retention.ms, retention.bytes) for longer than an outage of the store can last',
  })
}

function gapText(gap: ReportedGap): string {
  return `${partitionName(gap)}: offsets ${gap.offset} to ${gap.offsetEnd - 1}, noticed ${isoTime(gap.noticedMs)}`
}

/** A check begins one interval after the last, and takes half of one. */
function overdueCheck({ check, intervalMs }: ArchiverReport, nowMs: number): Finding[] {
  const { checkedAtMs, intervalMs: everyMs } = check
  if (checkedAtMs === null || everyMs < 0) return []
  if (nowMs - checkedAtMs <= 2 * (everyMs + intervalMs) + TAKEOVER_MS) return []
  return findingOf([`it last came round from ${isoTime(checkedAtMs)} on`], {
    check: 'backup-unchecked',
    severity: 'note',
    problem: 'The check of the archive is late, so damage may have gone unnoticed',
    advice:
      "It goes on while an archiver runs. 'highwater backup verify --time now' checks at once",
  })
}

function sharedDisk({ sharesDisk, archiverId, url }: ArchiverReport): Finding[] {
  return findingOf(sharesDisk ? [`broker ${archiverId}: ${url}`] : [], {
    check: 'backup-same-disk',
    severity: 'note',
    problem: 'The backup lies on the same disk as the data: it helps only against mistakes',
    advice: 'Point backup.url at a bucket, or at a folder on another machine',
  })
}

function bystanders({ candidateIds }: ArchiverReport, brokers: readonly Broker[]): Finding[] {
  const lacking = brokers.filter(({ id, isFenced }) => !isFenced && !candidateIds.includes(id))
  return findingOf(
    lacking.map(({ id }) => `broker ${id}`),
    {
      check: 'backup-no-takeover',
      severity: 'note',
      problem: 'These brokers lack backup.url: they cannot take over when the archiver stops',
      advice: 'Give all brokers the same backup.* settings, and restart them one by one',
    },
  )
}

function unequalRetentions({ retentionMs, brokerRetentions = [] }: ArchiverReport): Finding[] {
  if (new Set(brokerRetentions.map((it) => it.retentionMs)).size < 2) return []
  const evidence = brokerRetentions.map(({ brokerId, retentionMs: ownMs }) => {
    const value = ownMs === null ? 'has not reported its value' : `backup.retention.ms=${ownMs}`
    return `broker ${brokerId}: ${value}${(ownMs ?? -1) === retentionMs ? ' (counts)' : ''}`
  })
  return findingOf(evidence, {
    check: 'backup-retention-differs',
    severity: 'note',
    problem: `The brokers disagree about the backup's retention. The longest counts, so points are kept for ${retentionMs < 0 ? 'ever' : formatAgo(retentionMs)}`,
    advice:
      "Give all brokers the same backup.retention.ms, and restart them one by one. A broker that is gone for good counts until 'highwater broker unregister <id>'",
  })
}
