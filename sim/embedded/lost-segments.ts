/** A closed log loses its `*.log` files, as by a careless cleanup. It must not give out their offsets again. */
import type { Prng } from '#foundation/base'
import type { SimProcess } from '#foundation/simulated'
import { LogError, openLog } from '#libraries/embedded-log'
import { fail } from './shadow.ts'
import { PATH } from './trouble.ts'

const FOLDER = `${PATH}/log-0`

/**
 * Removes or empties the segments. Each opening must then be refused, unless a snapshot or the name
 * of a segment lets the log go on at its end.
 */
export async function checkLostSegments(
  { io }: SimProcess,
  prng: Prng,
  end: number,
): Promise<void> {
  const { disk } = io
  const empties = prng.chance(0.5)
  for (const { name } of disk.list(FOLDER).filter((it) => it.name.endsWith('.log'))) {
    if (empties) disk.writeFile(`${FOLDER}/${name}`, Buffer.alloc(0))
    else disk.removeFile(`${FOLDER}/${name}`)
  }
  for (let tries = 0; tries < 2; tries++) {
    const log = await openLog(PATH, { io, onEvent() {} }).catch((error: unknown) => {
      if (!(error instanceof LogError && error.code === 'CORRUPT')) throw error
    })
    if (!log) continue
    if (log.end !== end)
      fail('offsets again', `a log without segments opens at offset ${log.end} of ${end}`)
    await log.close()
  }
}
