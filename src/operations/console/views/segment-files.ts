/**
 * Reads the segment files of a replica on this machine, to describe its segments and batches. It
 * never writes, and the path comes from the broker, never from the request.
 */
import { join } from 'node:path'
import * as v from 'valibot'
import type { Disk } from '#foundation/io'
import { bytesInPageCache } from '#foundation/io/node/host'
import { BATCH_HEADER_SIZE, codecOf, isControl, readBatchHeader } from '#kafka/records'
import type { LogFacts } from '#broker/http'
import type { Batch, LogFiles, Segment } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import { inOrder, int32, listQuery, natural, rowLimit, topicName } from '../core/endpoint.ts'

export const filesQuery = v.object({
  topic: topicName,
  partition: int32,
  segment: v.nullable(natural),
  limit: rowLimit,
  order: listQuery.order,
})

/** Null if the replica has no log yet. */
export async function readLogFiles(
  cluster: Cluster,
  { topic, partition, segment, limit, order }: v.InferOutput<typeof filesQuery>,
): Promise<LogFiles | null> {
  const path = `/console/node/log/${topic}/${partition}`
  const facts = await cluster.askNode<LogFacts | null>(cluster.setup.http, path)
  if (facts === null) return null
  const { dir, logEnd } = facts
  const { disk } = cluster.io
  const names = disk
    .list(dir)
    .map(({ name }) => name)
    .filter((name) => /^\d{20}\.log$/.test(name))
    .sort()
    .toReversed()
  const files = names.map((name, index) => ({
    name,
    baseOffset: Number.parseInt(name, 10),
    offsetEnd: index === 0 ? logEnd : Number.parseInt(names[index - 1] ?? '', 10),
  }))
  // A file can be missing: an index is written after its segment, and retention deletes at any time.
  const sizeOf = (name: string, suffix: string): number =>
    disk.stat(join(dir, name.replace('.log', suffix)))?.sizeBytes ?? 0
  const ordered = inOrder(files, order, {
    file: (it) => it.baseOffset,
    offsets: (it) => it.offsetEnd - it.baseOffset,
    size: (it) => sizeOf(it.name, '.log'),
  })
  // The sizes come first, or bytes that are appended meanwhile would count as not cached.
  const shown = ordered.slice(0, limit).map((it) => ({ ...it, sizeBytes: sizeOf(it.name, '.log') }))
  const cached = await bytesInPageCache(
    dir,
    shown.map(({ name }) => name),
  )
  const describe = ({ name, ...figures }: (typeof shown)[number]): Segment => {
    const pages = cached.get(name)
    return {
      ...figures,
      indexBytes: sizeOf(name, '.index'),
      timeIndexBytes: sizeOf(name, '.timeindex'),
      // The kernel counts whole pages, which can be more than the file holds.
      cachedBytes: pages === undefined ? null : Math.min(pages, figures.sizeBytes),
    }
  }
  const chosen = files.find(({ baseOffset }) => baseOffset === segment)?.name
  return {
    ...facts,
    segments: { rows: shown.map(describe), total: names.length },
    batches: chosen === undefined ? [] : await firstBatches(disk, join(dir, chosen), limit),
  }
}

/** Reads batch headers, and stops at the first bytes that are no header. */
async function firstBatches(disk: Disk, path: string, limit: number): Promise<Batch[]> {
  const file = await disk.openAsync(path, 'read')
  const buffer = Buffer.alloc(BATCH_HEADER_SIZE)
  const batches: Batch[] = []
  try {
    for (let position = 0; batches.length < limit;) {
      const bytesRead = await file.readAsync(buffer, position)
      if (bytesRead < buffer.length) break
      const header = readBatchHeader(buffer, 0)
      const { magic, baseOffset, recordCount, sizeBytes, leaderEpoch, maxTimestamp } = header
      if (magic !== 2 || sizeBytes < BATCH_HEADER_SIZE) break
      const codec = codecOf(header) ?? 'unknown'
      batches.push({
        position,
        baseOffset,
        recordCount,
        isMarker: isControl(header),
        sizeBytes,
        leaderEpoch,
        maxTimestamp,
        codec,
      })
      position += sizeBytes
    }
    return batches
  } finally {
    file.close()
  }
}
