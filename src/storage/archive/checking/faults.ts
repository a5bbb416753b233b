/**
 * Checks that the objects which a point needs exist, and still have the content that was written.
 */
import { present } from '#foundation/base'
import type { Archive } from '../archive.ts'
import { damaged, isDamage } from '../errors.ts'
import type { Folder } from '../folder.ts'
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
 * Says that an object was cut short or has grown, or returns null. A read of its last byte confirms
 * that, because a store that lists other sizes must not make the archiver copy everything for ever.
 */
export async function faultOfSize(
  folder: Folder,
  key: string,
  listedBytes: number,
  writtenBytes: number,
): Promise<string | null> {
  if (listedBytes === writtenBytes) return null
  const end = await folder.get(key, { position: writtenBytes - 1, sizeBytes: 2 })
  if (end?.length === 1) return null
  return damaged(folder.pathOf(key), `it has ${listedBytes} bytes, wanted ${writtenBytes}`).message
}

/**
 * Null if the store lists the point, its base and the changes between.
 *
 * @param writtenSizes by place. An earlier writer's points lack one, but were read when this one began
 * @param isRead they must also be readable
 */
export async function faultOfChain(
  archive: Archive,
  point: Point,
  writtenSizes: ReadonlyMap<string, number>,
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
  let message = isListed
    ? null
    : `The archive ${archive.identity.id} has lost the point ${point.id}, or one on which it builds`
  for (const { key, place, sizeBytes } of chain) {
    message ??= await faultOfSize(folder, key, sizeBytes, writtenSizes.get(place) ?? sizeBytes)
  }
  try {
    if (message === null && isRead) await new Replay(archive).run(chain)
  } catch (error) {
    if (!isDamage(error)) throw error
    message = error.message
  }
  if (message === null) return null
  return { message, isCleaned: place < (await readFloor(folder)) }
}
