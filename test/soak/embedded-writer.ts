/**
 * The program whose power `power-cut-embedded.ts` cuts. It commits until its disk fails, and prints
 * the end of the acknowledged records after each commit, and the new end before each truncation.
 *
 *     node test/soak/embedded-writer.ts LIBRARY FOLDER IN_FLIGHT default|blocking|truncating
 */
import { writeSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import type * as embedded from '#libraries/embedded-log'

/** The value of the record at `offset`. Most are small, and a few too large for the journal. */
export function valueAt(offset: number): string {
  return `${offset} `.padEnd(offset % 997 === 996 ? 140_000 : 20 + (offset % 400), 'x')
}

if (import.meta.main) {
  const [library = '', folder = '', inFlight, mode] = process.argv.slice(2)
  const { openLog } = (await import(pathToFileURL(library).href)) as typeof embedded
  // Small files, so that a short life sees a roll, and a journal that wraps around and grows.
  const sizes = { segmentBytes: 1024 * 1024, journalBytes: 1024 * 1024 }
  const log = await openLog(folder, { ...sizes, blockingFlush: mode === 'blocking' })
  let next = log.end
  const commit = async (): Promise<void> => {
    writeSync(1, `${(await log.commit(valueAt(next++))) + 1}\n`)
  }
  const commitForever = async (): Promise<void> => {
    for (;;) await commit()
  }
  const length = Number(inFlight)
  /** Most of its time goes into truncations inside a shared batch, so most power cuts hit one. */
  const truncateForever = async (): Promise<void> => {
    for (;;) {
      await Promise.all(Array.from({ length }, commit))
      next -= 1 + (next % (length >> 1))
      writeSync(1, `${next}\n`)
      await log.truncateFrom(next)
    }
  }
  if (mode === 'truncating') await truncateForever()
  else await Promise.all(Array.from({ length }, commitForever))
}
