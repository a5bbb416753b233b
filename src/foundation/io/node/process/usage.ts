/**
 * Measures this process's use of the machine, such as CPU time, memory and open files, for metrics.
 */
import { readdir } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import type { Usage } from '../../usage.ts'
import { timerDelays } from '../clock.ts'
import { openFilesMax } from './limits.ts'

/** Linux reports the bytes of /proc/self/io to getrusage in this unit. Other systems count calls. */
const BLOCK_BYTES = 512
/** The directory that has an entry for each open descriptor. */
const DESCRIPTORS: Partial<Record<NodeJS.Platform, string>> = {
  linux: '/proc/self/fd',
  darwin: '/dev/fd',
}

export const nodeUsage: Usage = {
  startedMs: Math.round(performance.timeOrigin),
  timerDelays,
  loopTimes() {
    const { active: busyMs, idle: idleMs } = performance.eventLoopUtilization()
    // Bun and Deno report only zeros.
    return busyMs + idleMs === 0 ? null : { busyMs, idleMs }
  },
  cpuMs() {
    const { user, system } = process.cpuUsage()
    return (user + system) / 1000
  },
  residentBytes() {
    try {
      return process.memoryUsage.rss()
    } catch {
      // It opens a file, which fails when no descriptor is left.
      return null
    }
  },
  heapUsedBytes: () => getHeapStatistics().used_heap_size,
  deviceBytes() {
    if (process.platform !== 'linux') return null
    const { fsRead, fsWrite } = process.resourceUsage()
    return { read: fsRead * BLOCK_BYTES, written: fsWrite * BLOCK_BYTES }
  },
  countOpenFiles,
  openFilesMax,
}

function countOpenFiles(): Promise<number | null> {
  const path = DESCRIPTORS[process.platform]
  if (path === undefined) return Promise.resolve(null)
  return new Promise((resolve) => {
    readdir(path, (error, names) => {
      // The listing itself takes a descriptor. If it gets none, all are in use.
      if (error) resolve(error.code === 'EMFILE' ? openFilesMax() : null)
      else resolve(names.length - 1)
    })
  })
}
