/** A large store in a process of its own, whose heap has a cap. bench/README.md has the method. */
import { randomUUID } from 'node:crypto'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AnyStore } from '#libraries/embedded-log'
import type * as replicated from '#libraries/replicated-log/package'
import { msOf, peakBytesOf } from '../lib/figures.ts'
import { serveCommands } from '../lib/remote-commands.ts'
import { builtLibrary } from '../lib/stores.ts'

/** A directory, or the brokers of a cluster. */
export type Place = string | readonly string[]
type Tables = { notes: string }

const OPTIONS = { tables: ['notes'], sizeBytesMax: 2 ** 30, snapshotBytes: Infinity } as const
/** As the store counts a row. Its text lies whole in a page, so that a snapshot makes writers copy the most. */
const ROW_BYTES = 512
const ROWS_AT_ONCE = 500
const UPDATES = { callers: 8, rowsAtOnce: 16 }
const REQUESTS = { count: 2000, bytes: 50_000 }
const SAMPLED_ID_COUNT = 2000
/** The ids of a day stay for up to two hundredths longer. */
const KEPT_SECONDS = 86_400 * 1.02

const keyOf = (row: number): string => `note-${String(row).padStart(8, '0')}`
/** The curly quote would double a string's bytes in the heap. */
const noteOf = (version: number): string => `’${String(version).padEnd(ROW_BYTES - 82, '.')}`

async function open(place: Place): Promise<AnyStore<Tables>> {
  if (typeof place === 'string') return (await builtLibrary()).openStore<Tables>(place, OPTIONS)
  const built = new URL('../../dist/log/replicated.js', import.meta.url).href
  const library = (await import(built)) as typeof replicated
  return library.openStore<Tables>('notes', { ...OPTIONS, brokers: place })
}

function heldBytes(): number {
  globalThis.gc?.()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

/** Unlike the clock, it does not count what other processes take. */
function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

/** Callers update scattered rows until `work` is done. */
async function updateDuring(store: AnyStore<Tables>, work: () => Promise<void>) {
  const { rowCount } = store.stats()
  const found = { updateCount: 0, longestMs: 0, isDone: false }
  const update = () =>
    store.transact((tx) => {
      for (let index = 0; index < UPDATES.rowsAtOnce; index++) {
        const row = (Math.imul(++found.updateCount, 0x9e37_79b1) >>> 0) % rowCount
        tx.set('notes', keyOf(row), noteOf(found.updateCount))
      }
    })
  const call = async (): Promise<void> => {
    while (!found.isDone) {
      const ms = await msOf(update)
      found.longestMs = Math.max(found.longestMs, ms)
    }
  }
  const delays = monitorEventLoopDelay({ resolution: 1 })
  delays.enable()
  const turns = { lastMs: threadCpuMs(), cpuMs: 0 }
  const timer = setInterval(() => {
    const nowMs = threadCpuMs()
    Object.assign(turns, { lastMs: nowMs, cpuMs: Math.max(turns.cpuMs, nowMs - turns.lastMs) })
  }, 1)
  const calls = Array.from({ length: UPDATES.callers }, call)
  const ms = await msOf(work)
  found.isDone = true
  await Promise.all(calls)
  delays.disable()
  clearInterval(timer)
  return { ...found, ms, turnMs: delays.max / 1e6, turnCpuMs: turns.cpuMs }
}

const commands = {
  async fill(place: Place, sizeBytes: number) {
    const store = await open(place)
    const rowCount = Math.floor(sizeBytes / ROW_BYTES)
    for (let first = 0; first < rowCount; first += ROWS_AT_ONCE) {
      await store.transact((tx) => {
        for (let row = first; row < Math.min(rowCount, first + ROWS_AT_ONCE); row++)
          tx.set('notes', keyOf(row), noteOf(0))
      })
    }
    await store.snapshot()
    await store.close()
    return { peakBytes: peakBytesOf(process.pid) }
  },

  /** Opens it, and updates it: beside snapshots, and then for as long without. */
  async measure(place: Place, warmMs: number, snapshotCount: number) {
    const startMs = performance.now()
    const store = await open(place)
    const openMs = performance.now() - startMs
    await updateDuring(store, () => sleep(warmMs))
    const beside = await updateDuring(store, async () => {
      for (let count = 0; count < snapshotCount; count++) await store.snapshot()
    })
    const alone = await updateDuring(store, () => sleep(beside.ms))
    globalThis.gc?.()
    const found = { ...store.stats(), heapBytes: process.memoryUsage().heapUsed }
    await store.close()
    return { ...found, openMs, alone, beside, peakBytes: peakBytesOf(process.pid) }
  },

  /** A string that a regular expression has cut from a request refers to the whole request. */
  async storeCutKeys(folder: string) {
    const store = await open(folder)
    await store.transact((tx) => tx.set('notes', '', ''))
    const emptyBytes = heldBytes()
    for (let index = 0; index < REQUESTS.count; index++) {
      const request = Buffer.from(`id=${randomUUID()}`.padEnd(REQUESTS.bytes)).toString()
      const [, key = ''] = /^id=(\S+)/.exec(request) ?? []
      await store.transact((tx) => tx.set('notes', key, ''))
    }
    const found = { ...store.stats(), heldBytes: heldBytes() - emptyBytes }
    await store.close()
    return found
  },

  /** How many ids a second the default size remembers for a day, with answers of 40 bytes. */
  async lastingIdRate(folder: string) {
    const store = await (await builtLibrary()).openStore<Tables>(folder, { tables: ['notes'] })
    const answer = () => store.transact(() => '.'.repeat(38), { id: randomUUID(), request: null })
    await Promise.all(Array.from({ length: SAMPLED_ID_COUNT }, answer))
    const { sizeBytes, sizeBytesMax, idCount } = store.stats()
    await store.close()
    return sizeBytesMax / (sizeBytes / idCount) / KEPT_SECONDS
  },
}

export type Commands = typeof commands

await serveCommands(commands)
