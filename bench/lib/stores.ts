/**
 * What a Node program can take to make records durable: the embedded log, what any program must do at least, and the libraries it is compared with. Each is
 * set so that a record that was acknowledged survives a power cut, and otherwise as its makers set it.
 */
import { closeSync, fdatasync, fdatasyncSync, openSync, writevSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as embedded from '../../src/log/embedded/index.ts'
import { projectRoot } from '../../test/harness/processes.ts'
import { peersFolder } from './peers.ts'

export interface Store {
  /** Resolves when the records survive a power cut. */
  append(records: readonly Buffer[]): Promise<void>
  close(): Promise<void>
}

/** Opens the built `highwater/log`. */
export async function openBuiltLog(
  folder: string,
  options: embedded.OpenLogOptions = {},
): Promise<embedded.Log> {
  const built = pathToFileURL(join(projectRoot, 'dist', 'log', 'index.js')).href
  const { openLog } = (await import(built)) as typeof embedded
  return openLog(folder, options)
}

async function highwater(folder: string, options: embedded.OpenLogOptions = {}): Promise<Store> {
  const log = await openBuiltLog(folder, options)
  return {
    append: async (records) => void (await log.commitAll(records)),
    close: () => log.close(),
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

/** The least that a blocking commit can cost: it overwrites a file that was written in advance, and keeps no second copy. */
async function rawRing(folder: string): Promise<Store> {
  const file = openSync(join(folder, 'floor'), 'w')
  const zeros = Buffer.alloc(FILL_STEP_BYTES)
  for (let at = 0; at < RING_BYTES; at += zeros.length) writevSync(file, [zeros], at)
  fdatasyncSync(file)
  let position = 0
  let waiting: Buffer[] = []
  return gathered(
    (records) => void waiting.push(...records),
    async () => {
      const sizeBytes = waiting.reduce((sum, { length }) => sum + length, 0)
      if (position + sizeBytes > RING_BYTES) position = 0
      writevSync(file, waiting, position)
      waiting = []
      position += Math.ceil(sizeBytes / PAGE_BYTES) * PAGE_BYTES
      fdatasyncSync(file)
    },
    () => closeSync(file),
  )
}

/** A store whose appends are collected while its last commit runs; `write` is called with each append, `commit` for all that were written. */
function gathered(
  write: (records: readonly Buffer[]) => void,
  commit: () => Promise<void>,
  close: () => void,
): Store {
  let running: Promise<void> | null = null
  let next: Promise<void> | null = null
  const start = async (after: Promise<void>): Promise<void> => {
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
    close: async () => close(),
  }
}

/** What is used of better-sqlite3. */
interface Sqlite {
  pragma(text: string): unknown
  exec(text: string): unknown
  prepare(text: string): { run(...values: unknown[]): unknown }
  transaction<T>(work: (argument: T) => void): (argument: T) => void
  close(): void
}

function openSqlite(folder: string): { commit(records: readonly Buffer[]): void; close(): void } {
  const Database = requirePeer('better-sqlite3') as new (path: string) => Sqlite
  const database = new Database(join(folder, 'log.db'))
  database.pragma('journal_mode = WAL')
  database.pragma('synchronous = FULL')
  // On macOS only this empties the drive's cache, as Node's fdatasync does.
  database.pragma('fullfsync = ON')
  database.exec('CREATE TABLE log (id INTEGER PRIMARY KEY, value BLOB NOT NULL)')
  const insert = database.prepare('INSERT INTO log (value) VALUES (?)')
  const commit = database.transaction((records: readonly Buffer[]) => {
    for (const record of records) insert.run(record)
  })
  return { commit, close: () => database.close() }
}

/** Each append is a transaction. */
async function sqlite(folder: string): Promise<Store> {
  const database = openSqlite(folder)
  return {
    append: async (records) => database.commit(records),
    close: async () => database.close(),
  }
}

/** What is appended in one turn of the loop is one transaction, as a careful program would do it. */
async function sqliteGathered(folder: string): Promise<Store> {
  const database = openSqlite(folder)
  const waiting: Buffer[] = []
  return gathered(
    (records) => void waiting.push(...records),
    async () => database.commit(waiting.splice(0)),
    () => database.close(),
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

/** Like better-sqlite3, it waits for the disk on the event loop. */
export const BLOCKING_STORE = 'highwater/log, blockingFlush'

/** By name. */
export const ownStores: Readonly<Record<string, (folder: string) => Promise<Store>>> = {
  'highwater/log': highwater,
  [BLOCKING_STORE]: (folder) => highwater(folder, { blockingFlush: true }),
  'floor: write, fdatasync': rawFile,
  'floor: overwrite, blocking fdatasync': rawRing,
}

export const peerStores: Readonly<Record<string, (folder: string) => Promise<Store>>> = {
  'better-sqlite3, WAL, FULL': sqlite,
  'better-sqlite3, a transaction a turn': sqliteGathered,
  'classic-level, sync': level,
  'classic-level, sync, gathered': levelGathered,
  lmdb,
}
