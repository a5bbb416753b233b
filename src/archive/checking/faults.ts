/** Finds out whether the objects that a point needs are what was written. */
import { present } from '../../base/index.ts'
import type { Archive } from '../archive.ts'
import { isDamage } from '../errors.ts'
import { placeOfId } from '../format/names.ts'
import type { Point } from '../point.ts'
import { Catalog, readFloor } from '../reading/catalog.ts'
import { Replay } from '../reading/replay.ts'

/** A pack that no later point may use. */
export interface BadPack {
  /** A sentence that names it. */
  readonly message: string
  /** Whether some of its blocks may still be sound. */
  readonly isReadable: boolean
}

export interface ChainFault {
  readonly message: string
  /** Cleaning has taken the point, which is no damage if a newer one has taken its place. */
  readonly isCleaned: boolean
}

export function placeOfPoint({ id }: Point): string {
  return present(placeOfId(id), 'a point has a place')
}

/**
 * Null if the store lists the point, its base and the changes between.
 *
 * @param isRead they must also be readable
 */
export async function faultOfChain(
  archive: Archive,
  point: Point,
  isRead: boolean,
): Promise<ChainFault | null> {
  const { folder } = archive
  const place = placeOfPoint(point)
  const chain = (await (await Catalog.read(folder)).chainTo(place)) ?? []
  const [first, last] = [chain[0], chain.at(-1)]
  const isListed =
    first?.isBase === true &&
    first.run === last?.run &&
    chain.length === last.number - first.number + 1
  let message = `The archive ${archive.identity.id} has lost the point ${point.id}, or one on which it builds`
  try {
    if (isListed && isRead) await new Replay(archive).run(chain)
    if (isListed) return null
  } catch (error) {
    if (!isDamage(error)) throw error
    message = error.message
  }
  return { message, isCleaned: place < (await readFloor(folder)) }
}
