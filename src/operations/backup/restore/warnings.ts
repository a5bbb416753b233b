/** Builds the warnings that an operator should read before starting a restored cluster. Pure. */
import { isoTime, partitionName, someOf } from '#foundation/base'
import { RESTORE_KEY } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import type { Point, PointSummary } from '#storage/archive'
import { partitionOfLog } from '../names.ts'
import type { Layout } from './layout.ts'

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
