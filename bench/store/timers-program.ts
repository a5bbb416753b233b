/** A store on a cluster whose timers are all due in a day or later. */
import { setTimeout as sleep } from 'node:timers/promises'
import type * as replicated from '#libraries/replicated-log/package'
import { serveCommands } from '../lib/remote-commands.ts'

type Tables = { expiries: replicated.Outbox<string> }

const DAY_MS = 86_400_000
const TIMERS_AT_ONCE = 2000
const built = new URL('../../dist/log/replicated.js', import.meta.url).href
const { openStore } = (await import(built)) as typeof replicated
let store: replicated.Store<Tables>

const commands = {
  async open(brokers: readonly string[], name: string) {
    const done = (): never => process.exit(1)
    store = await openStore<Tables>(name, {
      brokers,
      tables: [],
      outboxes: { expiries: { done } },
      sizeBytesMax: 2 ** 29,
    })
  },
  /** Their times come in no order, and each value has 12 bytes of JSON. */
  async fill(count: number) {
    const firstMs = Date.now() + DAY_MS
    for (let first = 0; first < count; first += TIMERS_AT_ONCE) {
      await store.transact((tx) => {
        for (let timer = first; timer < Math.min(count, first + TIMERS_AT_ONCE); timer++) {
          const at = firstMs + ((Math.imul(timer, 0x9e37_79b1) >>> 0) % DAY_MS)
          tx.send('expiries', String(timer).padStart(10, '0'), { at })
        }
      })
    }
    await store.snapshot()
  },
  async wait(durationMs: number) {
    const start = process.cpuUsage()
    await sleep(durationMs)
    const { user, system } = process.cpuUsage(start)
    return {
      cpuShare: (user + system) / 1000 / durationMs,
      residentBytes: process.memoryUsage.rss(),
      sizeBytes: store.stats().sizeBytes,
    }
  },
  close: () => store.close(),
}

export type Commands = typeof commands

await serveCommands(commands)
