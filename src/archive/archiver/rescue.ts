/** Saves the sound blocks of a damaged pack, so that only the others must come from the source again. */
import type { Archive } from '../archive.ts'
import { isDamage } from '../errors.ts'
import type { Extent } from '../point.ts'
import { damagedBlocks, readBlocks } from '../reading/blocks.ts'
import type { CopyTools } from './range-copy.ts'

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
