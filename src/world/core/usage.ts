import type { Usage } from '../../io/index.ts'
import type { DiskGate } from '../disk/disk-gate.ts'
import type { SimClock } from './clock.ts'

/** A process's Usage. Its timers, its files and the time of its work are counted, but not its memory. */
export function simUsage(clock: SimClock, gate: DiskGate): Usage {
  const startedMonotonicMs = clock.monotonicMs()
  const { openFilesMax } = gate.volume
  const { loop } = gate.process
  return {
    startedMs: clock.wallMs(),
    timerDelays: clock.timerDelays,
    loopTimes: () => ({
      busyMs: loop.busyMs,
      idleMs: Math.max(0, clock.monotonicMs() - startedMonotonicMs - loop.busyMs),
    }),
    cpuMs: () => loop.busyMs,
    residentBytes: () => 0,
    heapUsedBytes: () => 0,
    deviceBytes: () => null,
    countOpenFiles: () => Promise.resolve(gate.openFiles),
    openFilesMax: () => (openFilesMax === Infinity ? null : openFilesMax),
  }
}
