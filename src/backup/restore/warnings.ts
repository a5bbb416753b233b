/** What somebody should know before starting a restored cluster. Pure. */
import { sizeOf } from '../../archive/index.ts'
import type { ArchivedLog, Point, PointSummary } from '../../archive/index.ts'
import { formatSize, isoTime, partitionName, someOf } from '../../base/index.ts'
import { OFFSETS_TOPIC, RESTORE_KEY, topicSettings } from '../../metadata/index.ts'
import type { BrokerSettings, MetadataImage, TopicImage } from '../../metadata/index.ts'
import { logNameOf, partitionOfLog } from '../names.ts'
import type { Layout } from './layout.ts'
import { RETENTION_SUSPENDED } from './metadata.ts'

const MINUTE_MS = 60_000

export function* pointWarnings(point: Point, newerInexact: PointSummary | null): Generator<string> {
  if (!point.isExact) {
    yield `The point is inexact, so it may hold half a transaction, or offsets ahead of their records: ${someOf(point.doubts, '; ')}`
  }
  if (newerInexact !== null) {
    yield `There is a newer point, of ${isoTime(newerInexact.timeMs)}, but it is inexact. --allow-inexact takes it`
  }
  const gaps = point.gaps.flatMap(({ log, offset, offsetEnd }) => {
    const which = partitionOfLog(log)
    if (which === null || !point.logs.has(log)) return []
    return `offsets ${offset} to ${offsetEnd - 1} of ${partitionName(which.topic, which.partition)}`
  })
  if (gaps.length > 0) {
    yield `The backup has gaps, because records were deleted or damaged before it could copy them: ${someOf(gaps)}`
  }
}

export function* layoutWarnings({ brokers, topics }: Layout): Generator<string> {
  const fewer = topics.filter(({ hasFewerReplicas }) => hasFewerReplicas)
  if (fewer.length === 0) return
  const names = someOf(fewer.map(({ topic }) => topic.name))
  yield `There are too few brokers, so the replication factor falls to ${brokers.length}, and min.insync.replicas to at most that: ${names}`
}

/** The archiver leaves out the records of a topic until its own restore has ended. */
export function* unfinishedWarnings({ topics, configs }: MetadataImage): Generator<string> {
  const names = [...topics].map(({ name }) => name)
  const marked = names.filter((name) => configs.ofTopic(name).has(RESTORE_KEY))
  if (marked.length === 0) return
  yield `These topics were being restored at the point, so they come back empty and hidden: ${someOf(marked)}. When the cluster runs, repeat their 'backup restore --topic', or delete them`
}

/** @param settings this node's, with those of the cluster */
export function* retentionWarnings(
  point: Point,
  image: MetadataImage,
  settings: BrokerSettings,
  nowMs: number,
): Generator<string> {
  if (settings.get(RETENTION_SUSPENDED)) return
  const remedy = `To keep them, restore with --suspend-retention, or start each broker with ${RETENTION_SUSPENDED}=true`
  const expired: string[] = []
  for (const topic of image.topics) {
    const { cleanupDelete, retentionMs } = topicSettings(
      image.configs.ofTopic(topic.name),
      settings,
    )
    if (!cleanupDelete || retentionMs < 0) continue
    const old = extentsOf(point, topic).filter(
      ({ newestMs }) => newestMs >= 0 && nowMs - newestMs > retentionMs,
    )
    const sizeBytes = sizeOf(old)
    if (sizeBytes > 0) expired.push(`${topic.name} (${formatSize(sizeBytes)})`)
  }
  if (expired.length > 0) {
    yield `Records are older than their retention.ms, and may be deleted as soon as the cluster starts: ${someOf(expired.sort())}. ${remedy}`
  }
  const keptSinceMs = nowMs - settings.get('offsets.retention.minutes') * MINUTE_MS
  const offsets = image.topics.byName(OFFSETS_TOPIC)
  const isOld = ({ oldestMs }: { oldestMs: number }) => oldestMs >= 0 && oldestMs < keptSinceMs
  if (offsets !== undefined && extentsOf(point, offsets).some(isOld)) {
    yield `Groups that have been idle since ${isoTime(keptSinceMs)} lose their offsets soon after the cluster starts (offsets.retention.minutes). ${remedy}`
  }
}

function extentsOf(point: Point, { name, id, partitions }: TopicImage): ArchivedLog['extents'] {
  return partitions.flatMap(({ index: partition }) => {
    return point.logs.get(logNameOf({ topic: name, topicId: id, partition }))?.extents ?? []
  })
}
