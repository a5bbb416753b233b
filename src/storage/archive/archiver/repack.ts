/** Copies extents into new packs from the archive's own bytes, without asking the source. */
import { ObjectStoreError } from '#foundation/io'
import type { Archive } from '../archive.ts'
import { isDamage } from '../errors.ts'
import type { Extent } from '../point.ts'
import { damagedBlocks, readBlocks } from '../reading/blocks.ts'
import type { CopyTools } from './range-copy.ts'
import type { Span } from './rules.ts'

const MOVE_BYTES_ENOUGH = 8 * 1024 * 1024

/**
 * Joins the extents of `span`, or its first few megabytes, into one. That loses no record,
 * whatever the source has done. Returns all of the log's extents and the bytes moved.
 * Null if the store does not give them back, which the check will look into.
 */
export async function move(
  archive: Archive,
  { add }: Pick<CopyTools, 'add'>,
  extents: readonly Extent[],
  { index, indexEnd }: Span,
): Promise<{ extents: Extent[]; sizeBytes: number } | null> {
  const old: Extent[] = []
  let sizeBytes = 0
  for (const extent of extents.slice(index, indexEnd)) {
    old.push(extent)
    if ((sizeBytes += extent.sizeBytes) >= MOVE_BYTES_ENOUGH) break
  }
  const parts: Buffer[] = []
  try {
    for await (const { bytes } of readBlocks(archive, old)) parts.push(bytes)
  } catch (error) {
    if (isDamage(error) || error instanceof ObjectStoreError) return null
    throw error
  }
  const joined = old.reduce((sum, { offsetEnd, mark, oldestMs, newestMs }) => ({
    ...sum,
    offsetEnd,
    mark,
    oldestMs: Math.min(sum.oldestMs, oldestMs),
    newestMs: Math.max(sum.newestMs, newestMs),
  }))
  const block = await add(Buffer.concat(parts))
  return { extents: extents.toSpliced(index, old.length, { ...joined, ...block }), sizeBytes }
}

// Saves the sound blocks of a damaged pack, so that only the others must come from the source again.

/** Adds those of `extents` to the archive again that can be read, and maps each to its copy. */
export async function rescue(
  archive: Archive,
  { add }: Pick<CopyTools, 'add'>,
  extents: readonly Extent[],
): Promise<Map<Extent, Extent>> {
  const inOrder = extents.toSorted((a, b) => a.position - b.position)
  const lost = new Set(await damagedBlocks(archive, inOrder))
  const copies = new Map<Extent, Extent>()
  try {
    const sound = inOrder.filter((extent) => !lost.has(extent))
    for await (const { block, bytes } of readBlocks(archive, sound)) {
      copies.set(block, { ...block, ...(await add(bytes)) })
    }
  } catch (error) {
    // The pack has got worse since, so the rest comes from the source.
    if (!isDamage(error)) throw error
  }
  return copies
}
