import type { Io } from '#foundation/io'
import type { Actor } from './timeline.ts'

const TAKE_CHANCE = 0.7
const LOSS_CHANCE = 0.05
/** Most jobs are quick. A few are so slow that leaders, settings and connections change meanwhile. */
const SLOW_CHANCE = 0.03
const DELAY_MS_MAX = { quick: 3, slow: 400 }

/**
 * The pools of a process. The seed decides which jobs they take, whatever their size and the load,
 * how long each lasts, and which are lost as with a thread that dies.
 */
export function simJobPools(process: Actor): NonNullable<Io['openJobPool']> {
  const { world } = process.machine
  const prng = world.prng(`jobs ${process.name}`)
  const label = `job ${process.name}`
  return ({ job }) => {
    let isClosed = false
    return {
      offer(bytes, done) {
        if (isClosed || !prng.chance(TAKE_CHANCE)) return false
        const copy = Buffer.from(bytes)
        const isLost = prng.chance(LOSS_CHANCE)
        const delayMs = prng.float() * DELAY_MS_MAX[prng.chance(SLOW_CHANCE) ? 'slow' : 'quick']
        const end = (): void => done(isLost || isClosed ? null : job(copy), delayMs)
        world.schedule(delayMs, label, end, process)
        return true
      },
      close: () => void (isClosed = true),
    }
  }
}
