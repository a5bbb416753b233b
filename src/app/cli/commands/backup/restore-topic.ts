/**
 * `backup restore --topic`, `--log` and `--queue`: runs the restore, and prints its plan and
 * result.
 */
import { formatAgo, formatSize, isoTime } from '#foundation/base'
import { ArchiveError, completeUntilMsOf } from '#storage/archive'
import { ownerText } from '#client/admin'
import type { OwnerName } from '#client/admin'
import { restoreTopics, TopicRestoreError } from '#operations/backup/topic'
import type { RestoredTopic, RestoreStart } from '#operations/backup/topic'
import { note, printJson, printText, useClient } from '../../command-kit.ts'
import type { ClusterOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { Progress } from '../../progress.ts'
import type { ArchiveOptions, OpenArchive } from './open-archive.ts'
import { OFFER_TO_SKIP, printMissing, showSearch } from './restore-damage.ts'
import type { SkipOptions } from './restore-damage.ts'

export interface TopicRestoreOptions extends ArchiveOptions, ClusterOptions, SkipOptions {
  readonly topic: readonly string[]
  readonly owners: readonly OwnerName[]
  readonly as?: string
  readonly time?: number
  readonly point?: string
  readonly allowInexact?: true
  readonly dryRun?: true
  readonly suspendRetention?: true
}

const MIB = 1024 * 1024

export async function restoreNamedTopics(
  { io, reader }: OpenArchive,
  options: TopicRestoreOptions,
): Promise<void> {
  const {
    topic: topics,
    owners,
    as,
    time: timeMs,
    point: pointId,
    suspendRetention,
    dryRun = false,
  } = options
  const isText = options.format === 'text'
  const startedMs = io.clock.monotonicMs()
  const warnings: string[] = []
  let progress = null as Progress | null
  let shownMib = 0
  const restored = await useClient(options, (client) =>
    restoreTopics(client, reader, topics, {
      owners,
      as,
      timeMs,
      pointId,
      suspendRetention,
      dryRun,
      mayBeInexact: options.allowInexact,
      skipDamaged: options.skipDamaged,
      onSearch: showSearch(),
      async onStart(start) {
        progress?.stop()
        shownMib = 0
        if (isText) printStart(start, progress === null || owners.length === 0)
        if (isText) for (const line of readerLines(start)) printText(oneLine(line))
        progress = await Progress.start('MiB', Math.floor(start.plan.sizeBytes / MIB), !dryRun)
      },
      onProgress(doneBytes) {
        const moreMib = Math.max(0, Math.floor(doneBytes / MIB) - shownMib)
        progress?.add(moreMib)
        shownMib += moreMib
      },
      onWarning(message) {
        warnings.push(message)
        note(`warning: ${oneLine(message)}`)
      },
    }),
  ).catch((error: unknown) => {
    progress?.stop()
    if (progress !== null && !(error instanceof TopicRestoreError)) {
      note(
        `The restore is not finished, and clients do not see the topic${topics.length > 1 || owners.length > 0 ? 's' : ''}. Run the command again to go on.`,
      )
    }
    if (!(error instanceof ArchiveError) || error.object === null) throw error
    // No restore can do without the point and its metadata, which come before the search.
    const offer =
      progress === null && options.skipDamaged === true
        ? ''
        : `If that holds records, ${OFFER_TO_SKIP}. `
    const advice = `${offer}'highwater backup verify' names the newest point that is whole, for --point`
    throw new ArchiveError(error.code, `${error.message}. ${advice}`, error.object)
  })
  progress?.stop()
  if (!isText) {
    const all = restored.map(jsonOf)
    return printJson({ ...(all.length > 1 ? { topics: all } : all[0]), isDryRun: dryRun, warnings })
  }
  for (const { missing } of restored) printMissing(missing)
  if (dryRun) return printText('Nothing was changed (--dry-run)')
  for (const one of restored) printEnd(one, io.clock.monotonicMs() - startedMs, options)
  for (const owner of owners) printText(`Restored ${ownerText(owner)}. Start its programs now`)
}

function printStart(start: RestoreStart, showsPoint: boolean): void {
  const { name, plan, replicationFactor, groups } = start
  const { point, mark, partitions, sizeBytes } = plan
  const age = formatAgo(Math.max(Date.now() - point.timeMs, 0))
  if (showsPoint) printText(`Point ${point.id} of ${isoTime(point.timeMs)} (${age} ago)`)
  const renamed = name === mark.topic ? '' : ` as '${name}'`
  printText(
    oneLine(
      `Topic '${mark.topic}'${renamed}: ${partitions.length} partition(s), ${replicationFactor} replica(s), ${formatSize(sizeBytes)}, offsets of ${groups.length} group(s)`,
    ),
  )
  if (showsPoint)
    printText(`Records written after the point are not restored. ${sequelText(start)}`)
  const completeUntilMs = completeUntilMsOf(point)
  if (showsPoint && completeUntilMs !== null)
    printText(`Records acknowledged from ${isoTime(completeUntilMs)} on may be missing`)
  if (start.isResumed) printText('Going on with an interrupted restore')
}

function* readerLines({ name: topic, shareGroups, readers }: RestoreStart): Generator<string> {
  for (const { group, places } of shareGroups) {
    const offsets = places.map(({ partition, offset }) => `${partition} at ${offset}`).join(', ')
    const ids = group === topic ? '' : ', and generated job ids change'
    yield `Queue or share group '${group}' goes on in partition ${offsets}. What it has finished since the point runs again${ids}`
  }
  for (const { name, offset, lag, isLost } of readers) {
    const fate = isLost
      ? 'whose change was deleted before the point'
      : name.startsWith('queue:')
        ? 'and keeps the changes from there on for its queue'
        : `and reads ${lag} restored record(s) from there, even if it has had them before`
    yield `Reader '${name}' goes back to offset ${offset}, ${fate}`
  }
}

function sequelText({ sequel, plan }: RestoreStart): string {
  if (sequel.kind === 'unknown') return 'No later point tells what became of the topic.'
  const later = formatAgo(Math.max(sequel.nextMs - plan.point.timeMs, 0))
  return sequel.kind === 'deleted'
    ? `The topic was deleted at most ${later} after it.`
    : `The next point, ${later} later, has the topic too${sequel.isNextExact ? '' : ', but is inexact'}.`
}

function printEnd(
  { name, plan, markerCount }: RestoredTopic,
  tookMs: number,
  { suspendRetention }: TopicRestoreOptions,
): void {
  if (markerCount > 0) {
    printText(`Added ${markerCount} marker(s) to end the transactions that were open at the point`)
  }
  printText(`Restored topic '${name}' in ${formatAgo(tookMs)}`)
  if (!suspendRetention) return
  const commands = ['retention.ms', 'retention.bytes'].map((key) => {
    const value = plan.configs.get(key)?.trim()
    const change =
      value === undefined ? `delete topic ${name} ${key}` : `set topic ${name} ${key}=${value}`
    return `  highwater config ${change}`
  })
  printText(`Its retention is off. To turn it on again:\n${commands.join('\n')}`)
}

function jsonOf({ name, plan, ...rest }: RestoredTopic): object {
  const { id, timeMs, isExact } = plan.point
  return {
    topic: name,
    archivedTopic: plan.mark.topic,
    point: { id, timeMs, isExact, completeUntilMs: completeUntilMsOf(plan.point) },
    partitions: plan.partitions.map(({ start, end }, partition) => ({ partition, start, end })),
    sizeBytes: plan.sizeBytes,
    ...rest,
  }
}
