/** Looks at the segment files of a replica on this machine. It only reads, and the path comes from the broker, never from the request. */
import { execFile } from 'node:child_process'
import { open, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as v from 'valibot'
import type { Address } from '../../client/index.ts'
import { BATCH_HEADER_SIZE, codecOf, readBatchHeader } from '../../records/index.ts'
import type { Batch, LogFacts, LogFiles, Segment } from '../contract/index.ts'
import { askNode, TIMEOUT_MS } from '../core/cluster.ts'
import { int32, natural, rowLimit, topicName } from '../core/endpoint.ts'

export const filesQuery = v.object({
  topic: topicName,
  partition: int32,
  segment: v.nullable(natural),
  limit: rowLimit,
})

/** Null if the replica has no log yet. */
export async function readLogFiles(
  ownHttp: Address,
  { topic, partition, segment, limit }: v.InferOutput<typeof filesQuery>,
): Promise<LogFiles | null> {
  const path = `/console/node/log/${topic}/${partition}`
  const facts = await askNode<LogFacts | null>(ownHttp, path)
  if (facts === null) return null
  const { dir, logEnd } = facts
  const names = (await readdir(dir))
    .filter((name) => /^\d{20}\.log$/.test(name))
    .sort()
    .toReversed()
  const shown = names.slice(0, limit)
  const bases = shown.map((name) => Number.parseInt(name, 10))
  const cached = await cachedBytes(dir, shown)
  const describe = async (name: string, index: number): Promise<Segment> => {
    const sizeOf = (suffix: string): Promise<number> =>
      fileSize(join(dir, name.replace('.log', suffix)))
    const sizeBytes = await sizeOf('.log')
    const pages = cached.get(name)
    return {
      baseOffset: bases[index] ?? 0,
      offsetEnd: bases[index - 1] ?? logEnd,
      sizeBytes,
      indexBytes: await sizeOf('.index'),
      timeIndexBytes: await sizeOf('.timeindex'),
      // The kernel counts whole pages, which can be more than the file holds.
      cachedBytes: pages === undefined ? null : Math.min(pages, sizeBytes),
    }
  }
  const chosen = shown[bases.indexOf(segment ?? -1)]
  return {
    ...facts,
    segments: { rows: await Promise.all(shown.map(describe)), total: names.length },
    batches: chosen === undefined ? [] : await firstBatches(join(dir, chosen), limit),
  }
}

/** 0 for a missing file: an index is written later than its segment, and retention deletes at any time. */
async function fileSize(path: string): Promise<number> {
  try {
    return (await stat(path)).size
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
    throw error
  }
}

/** Bytes in the page cache, by file name. Node has no call for it, so this runs util-linux's `fincore`. Empty where that fails. */
async function cachedBytes(dir: string, names: readonly string[]): Promise<Map<string, number>> {
  try {
    const options = { cwd: dir, timeout: TIMEOUT_MS }
    const { stdout } = await promisify(execFile)(
      'fincore',
      ['--json', '--bytes', ...names],
      options,
    )
    const { fincore } = JSON.parse(stdout) as { fincore: Array<{ file: string; res: unknown }> }
    return new Map(fincore.map(({ file, res }) => [file, Number(res)]))
  } catch {
    return new Map()
  }
}

/** Reads batch headers, and stops at the first bytes that are no header. */
async function firstBatches(path: string, limit: number): Promise<Batch[]> {
  const file = await open(path, 'r')
  const buffer = Buffer.alloc(BATCH_HEADER_SIZE)
  const batches: Batch[] = []
  try {
    for (let position = 0; batches.length < limit;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, position)
      if (bytesRead < buffer.length) break
      const header = readBatchHeader(buffer, 0)
      const { magic, baseOffset, recordCount, sizeBytes, leaderEpoch, maxTimestamp } = header
      if (magic !== 2 || sizeBytes < BATCH_HEADER_SIZE) break
      const codec = codecOf(header) ?? 'unknown'
      batches.push({
        position,
        baseOffset,
        recordCount,
        sizeBytes,
        leaderEpoch,
        maxTimestamp,
        codec,
      })
      position += sizeBytes
    }
    return batches
  } finally {
    await file.close()
  }
}
