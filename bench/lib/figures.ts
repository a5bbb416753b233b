/** What the kernel says of a process: the same for our node, for the floor program and for Apache Kafka. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'

const TICKS_PER_SECOND = 100

export const MIB = 1024 * 1024

export interface ProcessFigures {
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly openFiles: number
}

export function figuresOf(pid: number): ProcessFigures {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const residentKib = Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0)
  return {
    cpuSeconds: cpuSecondsOf([pid]),
    residentBytes: residentKib * 1024,
    openFiles: readdirSync(`/proc/${pid}/fd`).length,
  }
}

/**
 * The kernel rounds the time of a process down to ticks. The times of its threads are exact, but leave
 * out those that have ended. Neither is too large, so the larger one is nearer the truth.
 */
export function cpuSecondsOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + Math.max(tickedSecondsOf(pid), threadSecondsOf(pid)), 0)
}

function tickedSecondsOf(pid: number): number {
  // Fields after the command name, which may hold spaces: utime and stime are the 14th and 15th of proc_pid_stat(5).
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? []
  return (Number(stat[11]) + Number(stat[12])) / TICKS_PER_SECOND
}

/** Of the threads in which these JVMs compile. The kernel keeps 15 characters of a thread's name. */
export function compilerSecondsOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + threadSecondsOf(pid, /^C[12] CompilerThre/), 0)
}

function threadSecondsOf(pid: number, name?: RegExp): number {
  let nanos = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const read = (file: string) => readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8')
    try {
      if (name?.test(read('comm')) !== false) nanos += parseInt(read('schedstat'))
    } catch (error) {
      // The thread has just ended, or the kernel keeps no such figures.
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT' && code !== 'ESRCH') throw error
    }
  }
  return nanos / 1e9
}

/** Returns a function that tells which share of the cores' time a virtual machine's host has taken since this call. */
export function watchSteal(): () => number {
  // The first eight figures of proc_stat(5) add up to all time, and the last of them is `steal`.
  const read = () => readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number)
  const before = read()
  return () => {
    const ticks = read().map((count, index) => count - (before[index] ?? 0))
    return (ticks.at(-1) ?? 0) / ticks.reduce((sum, count) => sum + count)
  }
}

/** Of all children of this process that have ended: cutime and cstime of proc_pid_stat(5). */
export function childrenCpuSeconds(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? []
  return (Number(stat[13]) + Number(stat[14])) / TICKS_PER_SECOND
}

export function residentBytesOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + figuresOf(pid).residentBytes, 0)
}

/** The largest resident set that the process has had. */
export function peakBytesOf(pid: number): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024
}

/** Lets {@link peakBytesOf} begin anew at the present size: see proc_pid_clear_refs(5). */
export function resetPeakOf(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5')
}

/** As {@link residentBytesOf}, but what processes share (the program, above all) is counted once. */
export function ownBytesOf(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => {
    const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8')
    return sum + Number(/^Pss:\s+(\d+)/m.exec(rollup)?.[1] ?? 0) * 1024
  }, 0)
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b)
  const middle = sorted.length >> 1
  const high = sorted[middle] ?? NaN
  return sorted.length % 2 === 1 ? high : ((sorted[middle - 1] ?? NaN) + high) / 2
}

export function geometricMean(values: readonly number[]): number {
  return Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length)
}

/** The value that this share of the values does not exceed. */
export function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? NaN
}

/** The median, and the largest value in brackets. */
export function medianAndWorst(values: readonly number[]): string {
  return `${median(values).toFixed(1)} (${Math.max(...values).toFixed(1)})`
}

export function mebibytes(bytes: number): string {
  return (bytes / MIB).toFixed(0)
}

/** How long the work takes. */
export async function msOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}
