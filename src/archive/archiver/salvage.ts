/** Saves the sound blocks of a damaged pack, so that only the others must come from the source again. */
import { crc32c } from '../../base/index.ts'
import type { Archive } from '../archive.ts'
import { PACKS } from '../format/names.ts'
import type { Extent } from '../point.ts'
import type { CopyTools } from './range-copy.ts'

/**
 * Adds those of `extents` to the archive again whose checksum is right, and maps each to its copy.
 *
 * @param extents all of them lie in `pack`
 */
export async function salvage(
  { folder, cipher }: Archive,
  { add }: Pick<CopyTools, 'add'>,
  pack: string,
  extents: readonly Extent[],
): Promise<Map<Extent, Extent>> {
  const key = PACKS + pack
  const sizeBytes = extents.reduce((end, it) => Math.max(end, it.position + it.sizeBytes), 1)
  const bytes = (await folder.get(key, { position: 0, sizeBytes })) ?? Buffer.alloc(0)
  const copies = new Map<Extent, Extent>()
  for (const extent of extents) {
    const stored = bytes.subarray(extent.position, extent.position + extent.sizeBytes)
    if (stored.length < extent.sizeBytes || crc32c(stored) !== extent.crc) continue
    const content = cipher === null ? stored : cipher.open(key, extent.position, stored)
    if (content !== null) copies.set(extent, { ...extent, ...(await add(content)) })
  }
  return copies
}
