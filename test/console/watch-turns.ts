/**
 * Preloaded into the node that `scale.ts` measures. It notes the CPU time that the broker's thread
 * uses in each turn of its event loop. At SIGUSR2 it prints one line and starts again.
 */
import { PerformanceObserver } from 'node:perf_hooks'
import { isMainThread } from 'node:worker_threads'

const LIMIT_MS = 10

interface Turn {
  readonly startMs: number
  readonly endMs: number
  readonly cpuMs: number
}

let turns: Turn[] = []
let collections: Array<{ startTime: number; duration: number }> = []
let reports = 0

function threadCpuMs(): number {
  // Linux updates a thread's CPU time only every few milliseconds. This call updates it now.
  process.cpuUsage()
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

/** An unreferenced immediate runs once in each turn, and does not wake an idle loop. */
function watchTurn(): void {
  const startMs = performance.now()
  const usedMs = threadCpuMs()
  setImmediate(() => {
    const cpuMs = threadCpuMs() - usedMs
    if (cpuMs > 1) turns.push({ startMs, endMs: performance.now(), cpuMs })
    watchTurn()
  }).unref()
}

/** Wall time, so it is too high on a busy machine. */
function collectingMs({ startMs, endMs }: Turn): number {
  return collections
    .filter(({ startTime }) => startTime >= startMs && startTime < endMs)
    .reduce((sum, { duration }) => sum + duration, 0)
}

function report(): void {
  const [worst = { startMs: 0, endMs: 0, cpuMs: 1 }] = turns.sort((a, b) => b.cpuMs - a.cpuMs)
  const figures = [
    `longest turn ${worst.cpuMs.toFixed(1)} ms (garbage collection ${collectingMs(worst).toFixed(1)})`,
    `${turns.filter(({ cpuMs }) => cpuMs > LIMIT_MS).length} over ${LIMIT_MS} ms`,
    `${Math.round(process.memoryUsage.rss() / 1e6)} MB`,
  ]
  console.log(`report ${++reports}: ${figures.join(', ')}`)
  turns = []
  collections = []
}

if (isMainThread) {
  new PerformanceObserver((list) => collections.push(...list.getEntries())).observe({ type: 'gc' })
  process.on('SIGUSR2', report)
  watchTurn()
}
