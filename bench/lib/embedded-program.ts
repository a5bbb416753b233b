/**
 * The process that the embedded benchmark measures; prints one line of JSON.
 *
 *     append STORE FOLDER [CHECKOUT]              opens the store; for each line `IN_FLIGHT TOGETHER BYTES MS` of its input,
 *                                                 runs so many appends at a time, with so many records in each, and prints a line
 *     machine STORE FOLDER [CHECKOUT]             the same with a bank, for each line `IN_FLIGHT MS`
 *     history STORE FOLDER [CHECKOUT]             the line `write IN_FLIGHT COUNT` fills a ledger; `read` and `replay` go through it
 *     fill FOLDER BYTES                           a log of so many bytes, closed in order
 *     segments FOLDER COUNT                       a log of so many small segments, closed in order
 *     crash FOLDER                                opens the log, appends a record, makes it durable, and is gone
 *     open FOLDER                                 opens the log, and closes it
 */
import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { changeAt, ledgers } from './ledgers.ts'
import { openBuiltLog, ownStores, peerStores } from './stores.ts'
import { banks, transferAt } from './transfers.ts'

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
  machine,
  history,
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
  await measureEachLine(async (words) => {
    const [inFlight = 0, together = 0, bytes = 0, forMs = 0] = words.map(Number)
    const records = Array.from({ length: together }, () => Buffer.alloc(bytes, 'wal '))
    return together * (await repeat({ inFlight, forMs }, () => store.append(records)))
  })
  await store.close()
  return {}
}

async function machine([name = '', folder = '', checkout]: readonly string[]): Promise<object> {
  const bank = await banks[name]?.(folder, checkout)
  if (bank === undefined) throw new Error(`no such bank: ${name}`)
  await measureEachLine((words) => {
    const [inFlight = 0, forMs = 0] = words.map(Number)
    return repeat({ inFlight, forMs }, (index) => bank.commit(transferAt(index)))
  })
  await bank.close()
  return {}
}

async function history([name = '', folder = '', checkout]: readonly string[]): Promise<object> {
  const ledger = ledgers[name]?.(folder, checkout)
  if (ledger === undefined) throw new Error(`no such ledger: ${name}`)
  let count = 0
  await measureEachLine(async ([action, ...words]) => {
    if (action === 'read' || action === 'replay') {
      assert.equal(await ledger[action](), count)
      return count
    }
    const [inFlight = 0, countMax = 0] = words.map(Number)
    const writer = await ledger.open()
    count = await repeat({ inFlight, countMax }, (index) => writer.commit(changeAt(index)))
    await writer.close()
    return count
  })
  return {}
}

/** `run` returns its number of records. */
async function measureEachLine(run: (words: string[]) => Promise<number>): Promise<void> {
  for await (const line of createInterface(process.stdin)) {
    const startMs = performance.now()
    const cpu = process.cpuUsage()
    const records = await run(line.split(' '))
    const seconds = (performance.now() - startMs) / 1000
    const { user, system } = process.cpuUsage(cpu)
    const measured: Appended = { records, seconds, cpuSeconds: (user + system) / 1e6 }
    console.log(JSON.stringify(measured))
  }
}

/** Returns the number of calls. */
async function repeat(
  { inFlight = 1, forMs = Infinity, countMax = Infinity },
  call: (index: number) => Promise<unknown>,
): Promise<number> {
  const endMs = performance.now() + forMs
  let count = 0
  const loop = async (): Promise<void> => {
    while (count < countMax && performance.now() < endMs) await call(count++)
  }
  await Promise.all(Array.from({ length: inFlight }, loop))
  return count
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
