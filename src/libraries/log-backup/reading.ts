/**
 * Lists the archives of embedded logs and their restore points, and verifies an archive. All
 * functions reject with BackupError.
 */
import { nodeClock, nodeEntropy } from '#foundation/io'
import type { ObjectStore } from '#foundation/io'
import { snapshotOffsetOf } from '#libraries/embedded-log/directory'
import { ArchiveReader, findArchives, ReadRetries, warningOfLines } from '#storage/archive'
import type { PointSummary, Verdict } from '#storage/archive'
import { call, keyOf, openBackupStore, warn } from './calls.ts'
import type { ArchiveInfo, ArchiveOptions, StoreOptions, VerifyOptions } from './contracts.ts'
import { invalid } from './errors.ts'
import { checkOptionsOf } from './options.ts'

const DEPS = { clock: nodeClock, entropy: nodeEntropy }

/** The archives of logs in a store, oldest first. */
export function listArchives(options: StoreOptions): Promise<ArchiveInfo[]> {
  checkOptionsOf('listArchives', options)
  return withStore(options, async (store) =>
    (await findArchives(DEPS, store))
      .filter(({ kind }) => kind === 'log')
      .map(({ id, createdMs, isEncrypted }) => ({ id, createdMs, isEncrypted })),
  )
}

/** An archive's points, oldest first. */
export function listPoints(options: ArchiveOptions): Promise<PointSummary[]> {
  checkOptionsOf('listPoints', options)
  return withStore(options, async (store) => {
    const readRetries = options.waitMs === undefined ? undefined : readRetriesOf(options)
    return (await openReader(store, options, readRetries)).points()
  })
}

/**
 * Reads and checks an archive. The result's `problems` name damaged and missing objects, and the
 * records that points lack. Truncated records are not lacking in a point that has a snapshot.
 */
export function verifyArchive(options: VerifyOptions): Promise<Verdict> {
  checkOptionsOf('verifyArchive', options)
  const { point, onProgress } = options
  const isSnapshot = (name: string): boolean => snapshotOffsetOf(name) !== null
  return withHeldArchive(options, (reader) => reader.verify({ id: point, onProgress, isSnapshot }))
}

/** The archive's retention removes nothing while `work` runs. */
export function withHeldArchive<T>(
  options: ArchiveOptions,
  work: (reader: ArchiveReader) => Promise<T>,
): Promise<T> {
  return withStore(options, async (store) => {
    const reader = await openReader(store, options, readRetriesOf(options))
    const hold = await reader.hold((message) => warn(options, message))
    try {
      return await work(reader)
    } finally {
      await hold.release()
    }
  })
}

function readRetriesOf(options: ArchiveOptions): ReadRetries {
  const { waitMs } = options
  if (waitMs !== undefined && !(typeof waitMs === 'number' && waitMs >= 0)) {
    throw invalid('waitMs', waitMs, 'a number of at least 0')
  }
  return new ReadRetries((message) => warn(options, message), waitMs)
}

async function openReader(
  store: ObjectStore,
  options: ArchiveOptions,
  readRetries: ReadRetries | undefined,
): Promise<ArchiveReader> {
  const deps = { ...DEPS, readRetries }
  const reader = await ArchiveReader.open(deps, store, {
    id: options.archive,
    kind: 'log',
    key: keyOf(options),
  })
  const message = await warningOfLines(deps, store, reader.identity)
  if (message !== null) warn(options, message)
  return reader
}

function withStore<T>(options: StoreOptions, work: (store: ObjectStore) => Promise<T>): Promise<T> {
  return call(async () => {
    const store = await openBackupStore(options)
    try {
      return await work(store)
    } finally {
      store.close()
    }
  })
}
