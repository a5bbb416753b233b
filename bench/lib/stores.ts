/**
 * What a Node program can take to make records durable: the embedded log, what any program must do at least, and the libraries it is compared with. Each is
 * set so that a record that was acknowledged survives a power cut, and otherwise as its makers set it.
 */
import { once } from 'node:events'
import { closeSync, fdatasync, openSync, writevSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { nodeDisk } from '#foundation/io'
import type * as embedded from '#libraries/embedded-log'
import { projectRoot } from '../../test/harness/processes.ts'
import { peersFolder } from './peers.ts'

export type Value = Buffer | string

export interface Store<V = Buffer> {
  /** Resolves when the records survive a power cut. */
  append(records: readonly V[]): Promise<unknown>
  close(): Promise<void>
}

/** `checkout` has the build of `highwater/log` to measure. The other stores ignore it. */
type OpenStore = (folder: string, checkout?: string) => Promise<Store>

/** `highwater/log` as it is built in this checkout, or in another one. */
export function builtLibrary(checkout = projectRoot): Promise<typeof embedded> {
  const built = pathToFileURL(join(checkout, 'dist', 'log', 'index.js')).href
  return import(built) as Promise<typeof embedded>
}

export async function openBuiltLog(
  folder: string,
  options: embedded.OpenLogOptions = {},
  checkout = projectRoot,
): Promise<embedded.Log> {
  return (await builtLibrary(checkout)).openLog(folder, options)
}

function highwater(options: embedded.OpenLogOptions): OpenStore {
  return async (folder, checkout) => {
    const log = await openBuiltLog(folder, options, checkout)
    return { append: (records) => log.commitAll(records), close: () => log.close() }
  }
}

/** Appends to a file, then fdatasync; those who come while one runs share the next. No checksum, no offsets, no index. */
async function rawFile(folder: string): Promise<Store> {
  const file = openSync(join(folder, 'floor'), 'w')
  let position = 0
  const sync = (): Promise<void> =>
    new Promise((resolve, reject) => {
      fdatasync(file, (error) => (error === null ? resolve() : reject(error)))
    })
  return gathered(
    (records) => {
      position += writevSync(file, records, position)
    },
    sync,
    () => closeSync(file),
  )
}

const PAGE_BYTES = 4096
const RING_BYTES = 4 * 1024 * 1024
const FILL_STEP_BYTES = 32 * 1024

/**
 * The least that a commit can cost: it overwrites a file that was written in advance, with a direct write where the disk has one, and keeps no second copy.
 * Like `highwater/log`, it lets the event loop turn once for each commit.
 */
function rawRing(isBlocking: boolean): OpenStore {
  return async (folder) => {
    const file = nodeDisk.open(join(folder, 'floor'), 'create')
    const zeros = Buffer.alloc(FILL_STEP_BYTES)
    for (let at = 0; at < RING_BYTES; at += zeros.length) file.write([zeros], at)
    file.syncNow()
    const direct = (await file.openDirect?.()) ?? null
    let end = 0
    const waiting: Buffer[] = []
    const commit = async (): Promise<void> => {
      const bytes = Buffer.concat(waiting.splice(0))
      const position = end + bytes.length > RING_BYTES ? 0 : end
      end = position + Math.ceil(bytes.length / PAGE_BYTES) * PAGE_BYTES
      if (direct !== null) {
        return isBlocking ? direct.write(bytes, position) : direct.writeAsync(bytes, position)
      }
      file.write([bytes], position)
      return isBlocking ? file.syncNow() : file.sync()
    }
    const close = (): void => {
      direct?.close()
      file.close()
    }
    return gathered((records) => void waiting.push(...records), commit, close)
  }
}

/** A store whose appends are collected while its last commit runs; `write` is called with each append, `commit` for all that were written. */
export function gathered<V = Buffer>(
  write: (records: readonly V[]) => void,
  commit: () => Promise<unknown>,
  close: () => unknown,
): Store<V> {
  let running: Promise<unknown> | null = null
  let next: Promise<void> | null = null
  const start = async (after: Promise<unknown>): Promise<void> => {
    await after
    next = null
    running = commit()
    await running
  }
  return {
    append(records) {
      write(records)
      next ??= start(running ?? new Promise<void>((resolve) => setImmediate(resolve)))
      return next
    },
    close: async () => {
      await close()
    },
  }
}

/** What is used of better-sqlite3 and of `node:sqlite`. */
interface Sqlite {
  exec(text: string): unknown
  prepare(text: string): { run(...values: unknown[]): unknown; iterate(): Iterable<unknown> }
  close(): void
}

type SqliteClass = new (path: string) => Sqlite

const betterSqlite = (): SqliteClass => requirePeer('better-sqlite3') as SqliteClass
export const nodeSqlite = (): SqliteClass => process.getBuiltinModule('node:sqlite').DatabaseSync

/** A database with the table `log`, whose transactions survive a power cut. */
export function connectSqlite(Database: SqliteClass, folder: string): Sqlite {
  const database = new Database(join(folder, 'log.db'))
  database.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL')
  // On macOS only this empties the drive's cache, as Node's fdatasync does.
  database.exec('PRAGMA fullfsync = ON')
  database.exec('CREATE TABLE IF NOT EXISTS log (id INTEGER PRIMARY KEY, value BLOB NOT NULL)')
  return database
}

export function openSqlite(
  Database: SqliteClass,
  folder: string,
): { commit(records: readonly Value[]): void; rows(): Iterable<{ value: Value }>; close(): void } {
  const database = connectSqlite(Database, folder)
  const insert = database.prepare('INSERT INTO log (value) VALUES (?)')
  const [begin, end] = [database.prepare('BEGIN'), database.prepare('COMMIT')]
  const commit = (records: readonly Value[]): void => {
    // A single statement is a transaction by itself.
    if (records.length > 1) begin.run()
    for (const record of records) insert.run(record)
    if (records.length > 1) end.run()
  }
  const select = database.prepare('SELECT id, value FROM log ORDER BY id')
  const rows = () => select.iterate() as Iterable<{ value: Value }>
  return { commit, rows, close: () => database.close() }
}

/** Each append is a transaction. */
function sqlite(load: () => SqliteClass): OpenStore {
  return async (folder) => {
    const database = openSqlite(load(), folder)
    return {
      append: async (records) => database.commit(records),
      close: async () => database.close(),
    }
  }
}

/** What is appended in one turn of the loop is one transaction, as a careful program would do it. */
export function sqliteGathered(load: () => SqliteClass) {
  return async (folder: string): Promise<Store<Value>> => {
    const database = openSqlite(load(), folder)
    const waiting: Value[] = []
    return gathered<Value>(
      (records) => void waiting.push(...records),
      async () => database.commit(waiting.splice(0)),
      () => database.close(),
    )
  }
}

/** The same in a worker thread. Like `highwater/log` by default, it leaves the event loop free. */
export async function sqliteInThread(folder: string): Promise<Store<Value>> {
  const thread = new Worker(new URL('sqlite-thread.ts', import.meta.url), { workerData: folder })
  const waiting: Value[] = []
  const commit = (): Promise<unknown> => {
    thread.postMessage(waiting.splice(0), [])
    return once(thread, 'message')
  }
  await commit()
  return gathered<Value>(
    (records) => void waiting.push(...records),
    commit,
    () => thread.terminate(),
  )
}

/** What is used of classic-level. */
interface Level {
  open(): Promise<void>
  batch(operations: readonly LevelPut[], options: { readonly sync: boolean }): Promise<void>
  close(): Promise<void>
}

interface LevelPut {
  readonly type: 'put'
  readonly key: string
  readonly value: Buffer
}

async function level(folder: string): Promise<Store> {
  const { ClassicLevel } = requirePeer('classic-level') as {
    ClassicLevel: new (path: string, options: object) => Level
  }
  const database = new ClassicLevel(join(folder, 'level'), { valueEncoding: 'buffer' })
  await database.open()
  let count = 0
  return {
    append: (records) =>
      database.batch(
        records.map((value) => ({ type: 'put', key: keyOf(count++), value })),
        { sync: true },
      ),
    close: () => database.close(),
  }
}

/** The same, with what is appended while a write runs in the next one. */
async function levelGathered(folder: string): Promise<Store> {
  const inner = await level(folder)
  let waiting: Buffer[] = []
  const store = gathered(
    (records) => void waiting.push(...records),
    () => {
      const all = waiting
      waiting = []
      return inner.append(all)
    },
    () => undefined,
  )
  return { append: (records) => store.append(records), close: () => inner.close() }
}

/** What is used of lmdb. */
interface Lmdb {
  put(key: number, value: Buffer): Promise<boolean>
  close(): Promise<void>
}

/** It gathers by itself. `overlappingSync` would acknowledge before the flush. */
async function lmdb(folder: string): Promise<Store> {
  const library = requirePeer('lmdb') as { open(options: object): Lmdb }
  const database = library.open({
    path: join(folder, 'lmdb'),
    encoding: 'binary',
    keyEncoding: 'uint32',
    overlappingSync: false,
    mapSize: 8 * 1024 ** 3,
  })
  let count = 0
  return {
    async append(records) {
      await Promise.all(records.map((record) => database.put(count++, record)))
    },
    close: () => database.close(),
  }
}

function keyOf(index: number): string {
  return String(index).padStart(12, '0')
}

/** Throws where it is not installed. */
function requirePeer(name: string): unknown {
  return createRequire(join(peersFolder, 'package.json'))(name)
}

export const DEFAULT_STORE = 'highwater/log'
/** Like SQLite, it waits for the disk on the event loop. */
export const BLOCKING_STORE = 'highwater/log, blockingFlush'
export const ZSTD_STORE = 'highwater/log, zstd'
export const SQLITE_STORE = 'node:sqlite, a transaction a turn'
export const THREAD_STORE = 'node:sqlite, in a thread'

/** By name. These need nothing but Node. */
export const ownStores: Readonly<Record<string, OpenStore>> = {
  [DEFAULT_STORE]: highwater({}),
  [BLOCKING_STORE]: highwater({ blockingFlush: true }),
  'node:sqlite, WAL, FULL': sqlite(nodeSqlite),
  [SQLITE_STORE]: sqliteGathered(nodeSqlite),
  [THREAD_STORE]: sqliteInThread,
  'floor: append, fdatasync': rawFile,
  'floor: overwrite': rawRing(false),
  'floor: overwrite, blocking': rawRing(true),
}

export const peerStores: Readonly<Record<string, OpenStore>> = {
  'better-sqlite3, WAL, FULL': sqlite(betterSqlite),
  'better-sqlite3, a transaction a turn': sqliteGathered(betterSqlite),
  'classic-level, sync': level,
  'classic-level, sync, gathered': levelGathered,
  lmdb,
}
