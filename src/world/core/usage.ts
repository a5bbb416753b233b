import type { Usage } from '../../io/index.ts'
import type { DiskGate } from '../disk/disk-gate.ts'
import type { SimClock } from './clock.ts'

/** A process's Usage. Its timers and files are counted; its work takes no time and no memory. */
export function simUsage(clock: SimClock, gate: DiskGate): Usage {
  const startedMonotonicMs = clock.monotonicMs()
  const { openFilesMax } = gate.volume
  return {
    startedMs: clock.wallMs(),
    timerDelays: clock.timerDelays,
    loopTimes: () => ({ busyMs: 0, idleMs: clock.monotonicMs() - startedMonotonicMs }),
    cpuMs: () => 0,
    residentBytes: () => 0,
    heapUsedBytes: () => 0,
    deviceBytes: () => null,
    countOpenFiles: () => Promise.resolve(gate.openFiles),
    openFilesMax: () => (openFilesMax === Infinity ? null : openFilesMax),
  }
}
