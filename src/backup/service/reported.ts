/** A line, a point and a gap in the words of a cluster, for reports. */
import { clauseOf } from '../../archive/index.ts'
import type { Gap, Line, Point } from '../../archive/index.ts'
import type { ReportedGap, ReportedLine, ReportedPoint } from '../../http/index.ts'
import { partitionOfLog } from '../names.ts'

export function reportedLine({ identity, others }: Line): ReportedLine {
  const { id, createdMs, forkCause } = identity
  return { id, createdMs, forkReason: forkCause === undefined ? null : clauseOf(forkCause), others }
}

export function reportedPoint({ id, timeMs, logs }: Point, withEnds: boolean): ReportedPoint {
  let sizeBytes = 0
  const topics = new Map<string, { topic: string; topicId: string; ends: number[] }>()
  for (const [log, { extents, end }] of logs) {
    for (const extent of extents) sizeBytes += extent.sizeBytes
    const which = withEnds ? partitionOfLog(log) : null
    if (which === null) continue
    const { topic, topicId, partition } = which
    const known = topics.get(topicId) ?? { topic, topicId, ends: [] }
    known.ends[partition] = end
    topics.set(topicId, known)
  }
  return { id, timeMs, sizeBytes, ...(withEnds && { topics: [...topics.values()] }) }
}

export function reportedGap(gap: Gap, isHole: boolean): ReportedGap {
  const { log, offset, offsetEnd, noticedMs } = gap
  const { topic = log, topicId = '', partition = -1 } = partitionOfLog(log) ?? {}
  return { topic, partition, offset, offsetEnd, noticedMs, ...(isHole && { hole: { topicId } }) }
}
