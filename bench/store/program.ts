/** One wallet or store of the case `store`, in a process of its own. Its argument is the checkout. */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AnyStore } from '#libraries/embedded-log'
import type * as replicated from '#libraries/replicated-log/package'
import { msOf, peakBytesOf } from '../lib/figures.ts'
import { serveCommands } from '../lib/remote-commands.ts'
import { builtLibrary } from '../lib/stores.ts'
import { machine, transferAt } from '../lib/transfers.ts'
import type { Bank } from '../lib/transfers.ts'
import { sqliteWallet, walletIn } from './wallets.ts'
import type { Tables, Wallet } from './wallets.ts'

const OPTIONS = { tables: ['accounts'], sizeBytesMax: 2 ** 30 } as const
const ROWS_AT_ONCE = 5000
const { openStore } = await builtLibrary(process.argv[2])
let wallet: Wallet
let embedded: AnyStore<Tables>
let bank: Bank | undefined

const accountAt = (number: number): string => String(transferAt(number).from)

function transfer(number: number): Promise<unknown> {
  const { from, to, cents } = transferAt(number)
  return wallet.transfer({ from: String(from), to: String(to), cents })
}

const CALLS = {
  transfer,
  get: (number: number) => embedded.read((view) => view.get('accounts', accountAt(number))),
  list: (number: number) =>
    embedded.read((view) => view.list('accounts', { after: accountAt(number), limit: 20 })),
  'machine commit': (number: number) => bank?.commit(transferAt(number)),
}

async function transferUntil(callers: number, isDone: (count: number) => boolean) {
  let [count, longestMs] = [0, 0]
  const call = async (): Promise<void> => {
    while (!isDone(count)) {
      const startMs = performance.now()
      await transfer(++count)
      longestMs = Math.max(longestMs, performance.now() - startMs)
    }
  }
  const ms = await msOf(() => Promise.all(Array.from({ length: callers }, call)))
  if (wallet.gainedCents() !== 0) throw new Error('The transfers have changed the sum')
  return { count, ms, longestMs }
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

function heapBytes(): number {
  globalThis.gc?.()
  return process.memoryUsage().heapUsed
}

const commands = {
  async openStore(folder: string, keepIdsMs: number) {
    embedded = await openStore<Tables>(folder, { ...OPTIONS, keepIdsMs })
    wallet = walletIn(embedded)
  },
  async openMachine(folder: string) {
    bank = await machine({})(folder, process.argv[2])
  },
  async openSqlite(folder: string, idCount: number, areIdsAscending: boolean) {
    wallet = sqliteWallet(folder, idCount, areIdsAscending)
  },
  async openReplicated(brokers: readonly string[]) {
    const built = new URL('../../dist/log/replicated.js', import.meta.url).href
    const library = (await import(built)) as typeof replicated
    wallet = walletIn(await library.openStore<Tables>('wallet', { ...OPTIONS, brokers }))
  },
  fillIds: (idCount: number, callers: number) =>
    transferUntil(callers, (count) => count >= idCount),
  transferFor(callers: number, durationMs: number) {
    const endMs = performance.now() + durationMs
    return transferUntil(callers, () => performance.now() >= endMs)
  },
  /** The CPU time of one call. */
  async cpuMicrosOf(name: keyof typeof CALLS, callers: number, callCount: number) {
    const [startCpuMs, call] = [cpuMs(), CALLS[name]]
    let count = 0
    const repeat = async (): Promise<void> => {
      while (count < callCount) {
        const result = call(++count)
        if (result instanceof Promise) await result
      }
    }
    await Promise.all(Array.from({ length: callers }, repeat))
    return (1000 * (cpuMs() - startCpuMs)) / count
  },
  async close() {
    await bank?.close()
    await wallet.close()
  },

  /** It takes no snapshot. The keys come in no order. */
  async fillRows(folder: string, rowCount: number) {
    const store = await openStore<Tables>(folder, { ...OPTIONS, snapshotBytes: Infinity })
    for (let first = 0; first < rowCount; first += ROWS_AT_ONCE) {
      await store.transact((tx) => {
        for (let row = first; row < first + ROWS_AT_ONCE; row++)
          tx.set('accounts', `account-${Math.imul(row, 0x9e37_79b1) >>> 0}`, {
            cents: row,
            owner: `owner ${row}`,
          })
      })
    }
    await store.close()
  },

  /** Opens them, and takes a snapshot beside one caller. */
  async measureRows(folder: string) {
    const emptyBytes = heapBytes()
    const [startMs, startCpuMs] = [performance.now(), cpuMs()]
    const store = await openStore<Tables>(folder, { ...OPTIONS, snapshotBytes: Infinity })
    const opened = {
      openMs: performance.now() - startMs,
      openCpuMs: cpuMs() - startCpuMs,
      heapBytes: heapBytes() - emptyBytes,
      ...store.stats(),
    }
    const write = () => store.transact((tx) => tx.set('accounts', 'account-0', { cents: 0 }))
    await write()
    const delays = monitorEventLoopDelay({ resolution: 1 })
    delays.enable()
    await sleep(10)
    const snapshot = { isRunning: true, pauseMs: 0 }
    void store.snapshot().then(() => (snapshot.isRunning = false))
    while (snapshot.isRunning) snapshot.pauseMs = Math.max(snapshot.pauseMs, await msOf(write))
    delays.disable()
    await store.close()
    return {
      ...opened,
      pauseMs: snapshot.pauseMs,
      turnMs: delays.max / 1e6,
      peakBytes: peakBytesOf(process.pid),
    }
  },
}

export type Commands = typeof commands

await serveCommands(commands)
