/**
 * The process that adds jobs, or the one that works: `program.ts LIBRARY`. It reads one command from
 * each line of stdin, and answers with one line. It lives through all turns, so that it stays warm.
 */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { serveCommands } from '../lib/remote-commands.ts'
import { LIBRARIES } from './libraries.ts'
import type { Mail, OpenQueue, Place } from './libraries.ts'

/** With it a job has about 200 bytes of JSON. */
const TEXT = 'Your order has left our store, and should reach you within three days. '.repeat(2)
const BULK_JOBS = 1_000

let queue: OpenQueue
/** Of each job since `work`: when its handler began, and how long after its `add`. */
let startsMs: number[] = []
let delaysMs: number[] = []

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6
const mail = (): Mail => ({ to: 'user@example.com', text: TEXT, addedMs: nowMs() })

/** Runs so many loops side by side, each for as long as `goesOn`. */
async function inFlight(count: number, goesOn: () => boolean, step: () => Promise<unknown>) {
  const loop = async (): Promise<void> => {
    while (goesOn()) await step()
  }
  await Promise.all(Array.from({ length: count }, loop))
}

const commands = {
  async open(place: Place) {
    queue = await LIBRARIES[process.argv[2] as keyof typeof LIBRARIES](place)
  },
  close: () => queue.close(),
  tidy: async () => queue.tidy?.(),
  unfinished: () => queue.unfinished(),

  /** Adds a backlog. */
  async fill(count: number) {
    let left = count
    await inFlight(
      2,
      () => left > 0,
      () => {
        const length = Math.min(left, BULK_JOBS)
        left -= length
        return queue.addAll(Array.from({ length }, mail))
      },
    )
  },

  /** Adds single jobs. Each loop makes a pause after each, if one is given. */
  async add(loops: number, durationMs: number, pauseMs: number, hasIds = false) {
    const startMs = nowMs()
    let count = 0
    await inFlight(
      loops,
      () => nowMs() - startMs < durationMs,
      async () => {
        await queue.add(mail(), hasIds ? randomUUID() : undefined)
        count += 1
        if (pauseMs > 0) await sleep(pauseMs)
      },
    )
    return { count, perSecond: (1000 * count) / (nowMs() - startMs) }
  },

  /** Starts a worker whose jobs take so long. */
  async work(concurrency: number, jobMs: number) {
    startsMs = []
    delaysMs = []
    await queue.work(async ({ addedMs }) => {
      const startMs = nowMs()
      startsMs.push(startMs)
      delaysMs.push(startMs - addedMs)
      if (jobMs > 0) await sleep(jobMs)
    }, concurrency)
  },

  workOnOthers: (count: number) =>
    queue.workOnOthers(Array.from({ length: count }, (_, index) => `idle-${index}`)),

  async untilStarted(count: number) {
    while (startsMs.length < count) await sleep(20)
  },
  started: async () => startsMs.length,
  delaysMs: async () => delaysMs,

  /** Jobs a second between the starts of two of them. */
  async rate(firstIndex: number, lastIndex: number) {
    const ms = (startsMs[lastIndex] ?? NaN) - (startsMs[firstIndex] ?? NaN)
    return (1000 * (lastIndex - firstIndex)) / ms
  },
}

export type Commands = typeof commands

await serveCommands(commands)
// The workers of idle queues would keep it alive.
process.exit()
