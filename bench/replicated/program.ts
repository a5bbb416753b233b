/** The client of the case `replicated`, which `Remote` drives. It needs `--expose-gc`. */
import { quantile } from '../lib/figures.ts'
import { serveCommands } from '../lib/remote-commands.ts'
import { STORES } from './stores.ts'
import type { Entry, Place, Store } from './stores.ts'

/** Commits overwrite these keys, so that the state stays small while the log grows. */
const KEY_COUNT = 1_000
const VALUE = 'v'.repeat(100)
const LARGE_VALUE_BYTES = 1_000
/** etcd takes up to 128 in a transaction. */
const FILL_ENTRIES = 100

let store: Store
let commitCount = 0

/** Each caller commits one entry after the other. Returns the time that each commit took. */
async function commitWhile(callers: number, goesOn: () => boolean): Promise<number[]> {
  const timesMs: number[] = []
  const caller = async (): Promise<void> => {
    while (goesOn()) {
      const startMs = performance.now()
      await store.put([[`key ${commitCount++ % KEY_COUNT}`, VALUE]])
      timesMs.push(performance.now() - startMs)
    }
  }
  await Promise.all(Array.from({ length: callers }, caller))
  return timesMs
}

const commands = {
  /** The time excludes loading the library. */
  async open(place: Place) {
    const connect = STORES[place.kind](place.folder)
    const startMs = performance.now()
    store = await connect(place)
    const { size } = await store.load()
    return { size, ms: performance.now() - startMs }
  },
  close: () => store.close(),

  async commitFor(callers: number, durationMs: number) {
    const startMs = performance.now()
    const timesMs = await commitWhile(callers, () => performance.now() - startMs < durationMs)
    const perSecond = (1000 * timesMs.length) / (performance.now() - startMs)
    return { perSecond, p99Ms: quantile(timesMs, 0.99) }
  },

  /** Returns the bytes that this process then still uses. */
  async commitUpTo(callers: number, count: number) {
    await commitWhile(callers, () => commitCount < count)
    await store.compact?.()
    globalThis.gc?.()
    const { heapUsed, external } = process.memoryUsage()
    return heapUsed + external
  },

  /** Returns the number of entries. */
  async fill(sizeBytes: number) {
    let count = 0
    const entry = (): Entry => [`key ${count++}`, String(count).padEnd(LARGE_VALUE_BYTES, '.')]
    for (let bytes = 0; bytes < sizeBytes; bytes += FILL_ENTRIES * LARGE_VALUE_BYTES) {
      await store.put(Array.from({ length: FILL_ENTRIES }, entry))
    }
    return count
  },
}

export type Commands = typeof commands

await serveCommands(commands)
