/**
 * The process that the embedded benchmark measures; prints one line of JSON.
 *
 *     append STORE FOLDER [CHECKOUT]              opens the store; for each line `IN_FLIGHT TOGETHER BYTES MS` of its input,
 *                                                 runs so many appends at a time, with so many records in each, and prints a line
 *     fill FOLDER BYTES                           a log of so many bytes, closed in order
 *     segments FOLDER COUNT                       a log of so many small segments, closed in order
 *     crash FOLDER                                opens the log, appends a record, makes it durable, and is gone
 *     open FOLDER                                 opens the log, and closes it
 */
import { createInterface } from 'node:readline'
import { openBuiltLog, ownStores, peerStores } from './stores.ts'
import type { Store } from './stores.ts'

const RECORD_BYTES = 1024
const FILL_TOGETHER = 512

export interface Appended {
  readonly records: number
  readonly seconds: number
  readonly cpuSeconds: number
}

export interface Opened {
  readonly ms: number
  readonly verifiedBytes: number
  readonly segments: number
}

const [command = '', ...args] = process.argv.slice(2)
const commands: Readonly<Record<string, (args: readonly string[]) => Promise<object>>> = {
  append,
  fill,
  segments,
  crash,
  open,
}
const work = commands[command]
if (work === undefined) throw new Error(`no such command: ${command}`)
console.log(JSON.stringify(await work(args)))
process.exit(0)

async function append([name = '', folder = '', checkout]: readonly string[]): Promise<object> {
  const open = { ...ownStores, ...peerStores }[name]
  if (open === undefined) throw new Error(`no such store: ${name}`)
  const store = await open(folder, checkout)
  for await (const line of createInterface(process.stdin)) {
    console.log(JSON.stringify(await appendFor(store, line.split(' ').map(Number))))
  }
  await store.close()
  return {}
}

async function appendFor(store: Store, load: readonly number[]): Promise<Appended> {
  const [inFlight = 0, together = 0, bytes = 0, forMs = 0] = load
  const records = Array.from({ length: together }, () => Buffer.alloc(bytes, 'wal '))
  const startMs = performance.now()
  const cpu = process.cpuUsage()
  let count = 0
  const loop = async (): Promise<void> => {
    while (performance.now() < startMs + forMs) {
      await store.append(records)
      count += together
    }
  }
  await Promise.all(Array.from({ length: inFlight }, loop))
  const seconds = (performance.now() - startMs) / 1000
  const { user, system } = process.cpuUsage(cpu)
  return { records: count, seconds, cpuSeconds: (user + system) / 1e6 }
}

async function fill([folder = '', bytes]: readonly string[]): Promise<object> {
  const log = await openBuiltLog(folder)
  const records = Array.from({ length: FILL_TOGETHER }, () => Buffer.alloc(RECORD_BYTES, 'wal '))
  while (log.stats().sizeBytes < Number(bytes)) {
    log.appendAll(records)
    if (log.stats().dirtyBytes > 32 * 1024 * 1024) await log.flush()
  }
  await log.close()
  return {}
}

/** Segments of one record each. */
async function segments([folder = '', count]: readonly string[]): Promise<object> {
  const log = await openBuiltLog(folder)
  for (let index = 0; index < Number(count); index++) {
    log.append('a segment')
    log.roll()
  }
  await log.close()
  return {}
}

async function crash([folder = '']: readonly string[]): Promise<object> {
  const log = await openBuiltLog(folder)
  await log.append('one more').durable
  return {}
}

async function open([folder = '']: readonly string[]): Promise<Opened> {
  const startMs = performance.now()
  const log = await openBuiltLog(folder)
  const ms = performance.now() - startMs
  const { verifiedBytes } = log.recovery
  const { segments } = log.stats()
  await log.close()
  return { ms, verifiedBytes, segments }
}
