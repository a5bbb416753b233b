/** Implements `simulate`: runs a local cluster and a test's program in virtual time, from a seed. */
import { sleep } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import type {
  Simulation,
  SimulationClock,
  SimulationOptions,
  SimulationResult,
} from './api/simulation.ts'
import { anything, callable, check, checkFields, durationMs, integer } from './arguments.ts'
import { ClusterHandle } from './cluster-handle.ts'
import { messageOf, TestClusterError } from './errors.ts'
import { LocalCluster } from './local/local-cluster.ts'
import { SHARED_RULES } from './options.ts'

export async function runSimulation<T>(
  options: SimulationOptions,
  program: (simulation: Simulation) => T | Promise<T>,
): Promise<SimulationResult<T>> {
  checkFields('the options of simulate', options, {
    ...SHARED_RULES,
    seed: anything,
    limit: anything,
  })
  const { seed, limit = '10 minutes' } = options
  check('the seed', seed, integer(0, 2 ** 32 - 1))
  check('the program', program, callable)
  const limitMs = durationMs(limit)
  const local = new LocalCluster({ ...options, transport: 'memory' }, seed)
  const kafka = await ClusterHandle.open(local, options)
  const { world, lifetime } = local.stage
  const prng = world.prng('program')
  const clock = programClock(local.waitClock)
  local.waitClock.after(limitMs, () => {
    const message = `The program has not ended after ${limitMs / 1000} s of virtual time (limit). It may be waiting for a real timer, file or socket`
    lifetime.end(new TestClusterError('TIMED_OUT', message))
  })
  try {
    const value = await lifetime.guard(async () =>
      program({ kafka, clock, random: () => prng.float() }),
    )
    const trace = world.trace.hash
    await kafka.close()
    return { value, trace }
  } catch (cause) {
    await kafka.close().catch(() => {})
    const code = cause instanceof TestClusterError ? cause.code : 'FAILED'
    const message = `The simulation with seed ${seed} failed: ${messageOf(cause)}`
    throw new TestClusterError(code, message, { cause })
  }
}

function programClock(clock: Clock): SimulationClock {
  const timers = new Map<number | undefined, Timer>()
  let lastId = 0
  const arm = (id: number, callback: () => void, delayMs: number, repeats: boolean): number => {
    // As in Node.js, a delay below 1 ms, or NaN, means 1 ms.
    const timer = clock.after(delayMs >= 1 ? delayMs : 1, () => {
      if (repeats) arm(id, callback, delayMs, true)
      else timers.delete(id)
      callback()
    })
    timers.set(id, timer)
    return id
  }
  const clear = (id: number | undefined): void => {
    timers.get(id)?.cancel()
    timers.delete(id)
  }
  return {
    now: () => clock.wallMs(),
    sleep: (duration) => sleep(clock, durationMs(duration)),
    setTimeout: (callback, delayMs = 1) => arm(++lastId, callback, delayMs, false),
    setInterval: (callback, delayMs = 1) => arm(++lastId, callback, delayMs, true),
    clearTimeout: clear,
    clearInterval: clear,
  }
}
