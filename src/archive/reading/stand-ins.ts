/**
 * Lets a restore treat the holes that a point lists like extents that are lost: `Salvage` then fills
 * them, and ends the transactions whose markers they may hide.
 */
import { present } from '../../base/index.ts'
import { holesOf } from '../point.ts'
import type { Block, Extent, Point } from '../point.ts'

const NO_BLOCK: Block = { pack: '', position: 0, sizeBytes: 0, crc: 0 }

export function isStandIn({ pack }: Block): boolean {
  return pack === NO_BLOCK.pack
}

/** The point with an extent for each hole, which has no bytes. Read its logs only through `Salvage`. */
export function withStandIns(point: Point): Point {
  const logs = new Map(point.logs)
  for (const { log: name, offset, offsetEnd } of holesOf(point)) {
    const log = present(logs.get(name), 'A hole lies in a log')
    const index = log.extents.filter((it) => it.offset < offset).length
    const { mark = 0, newestMs = point.timeMs } = log.extents[index - 1] ?? log.extents[0] ?? {}
    const standIn: Extent = { ...NO_BLOCK, offset, offsetEnd, mark, oldestMs: newestMs, newestMs }
    logs.set(name, { ...log, extents: log.extents.toSpliced(index, 0, standIn) })
  }
  return { ...point, logs }
}
