/**
 * Stores an embedded log's {@link RetentionTable} in the file `readers`, which is replaced whenever
 * the table changes. The file has the format of a snapshot at offset 0, whose data is a JSON array
 * of entries.
 */
import { DiskError, replaceAtomically } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { LogError } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import { RetentionTable } from '#libraries/state-machine'
import type { Entry, LogEvent, LogIo, RetentionStorage } from '#libraries/state-machine'
import { READERS_FILE } from './directory/internals.ts'
import { confirmStart } from './losses/confirm-start.ts'
import type { Reserve } from './reserve.ts'
import { decodeSnapshot, encodeSnapshot } from './snapshot-file.ts'
import { asLogError } from './snapshot-store.ts'
import type { SnapshotStore } from './snapshot-store.ts'

interface Parts {
  readonly path: string
  readonly io: LogIo
  readonly partition: PartitionLog
  readonly snapshots: SnapshotStore
  readonly reserve: Reserve
}

/** Throws LogError CORRUPT, FAILED. */
export function retentionFile(
  { path, io, partition, snapshots, reserve }: Parts,
  report: (event: LogEvent) => void,
): RetentionStorage {
  let table = readTable(io.disk, path)
  /** After a failed write, the file may hold either table. */
  let isInDoubt = false
  const append = async (entries: readonly Entry[]): Promise<void> => {
    // This throws once the log is closed, when another process may own the directory.
    // oxlint-disable-next-line typescript/no-meaningless-void-operator -- the getter is the check
    void partition.logStart
    const next = new RetentionTable([...table.entries, ...entries])
    const bytes = encodeReaders(next.entries)
    try {
      await replaceAtomically(io.disk, `${path}/${READERS_FILE}`, bytes)
      isInDoubt = true
      await io.disk.syncDirectory(path)
    } catch (error) {
      // A full disk leaves the old file, and must not stop the trim that frees it.
      isInDoubt ||= !(error instanceof DiskError && error.code === 'NO_SPACE')
      throw asLogError(error)
    }
    isInDoubt = false
    table = next
  }
  return {
    label: path,
    io,
    report,
    append,
    get table() {
      return table
    },
    refresh: async () => (isInDoubt ? append([]) : undefined),
    bounds: async () => ({ start: partition.logStart, end: partition.durableEnd }),
    async offsetAt(timeMs) {
      const { durableEnd } = partition
      return Math.min(durableEnd, (await partition.offsetForTimestamp(timeMs))?.offset ?? Infinity)
    },
    async trim(offset) {
      const start = await reserve.trim(partition, offset)
      // If the second newest snapshot lies at the new start, its name already confirms that start.
      if (start !== snapshots.offsets[1]) await confirmStart(partition)
    },
    olderSnapshot: async () =>
      (await snapshots.findWhole(partition.logStart + 1, (snapshots.latest ?? 0) - 1)) ?? 0,
    snapshots: {
      offsets: async () => snapshots.offsets,
      read: async (offsetMin, offsetMax, reader) =>
        snapshots.read(Math.max(offsetMin, partition.logStart), offsetMax, reader),
    },
    freeSnapshots: async () => snapshots.prune(partition.logStart, partition.logStart),
    isDiskNearlyFull: () => reserve.isDiskNearlyFull,
    withRoom: (work, makeRoom) =>
      work().catch(async (error: unknown) => {
        if (!(error instanceof LogError && error.code === 'NO_SPACE')) throw error
        const { logStart } = partition
        await makeRoom()
        if (partition.logStart === logStart) throw error
        return work()
      }),
  }
}

export function encodeReaders(entries: readonly Entry[]): Buffer {
  return encodeSnapshot({ offset: 0, data: Buffer.from(JSON.stringify(entries)) })
}

/** Throws LogError CORRUPT, FAILED. */
export function readTable(disk: Disk, path: string): RetentionTable {
  const file = `${path}/${READERS_FILE}`
  try {
    if (disk.stat(file) === null) return new RetentionTable()
    const data = decodeSnapshot(disk.readFile(file), 0)?.data
    if (data) return new RetentionTable(JSON.parse(Buffer.from(data).toString()) as Entry[])
  } catch (error) {
    throw error instanceof DiskError ? new LogError('FAILED', error.message, error) : error
  }
  const message = `Cannot read ${file}: it is damaged. If you remove it, the log forgets its named readers, keepChangesMs and readerLagMax`
  throw new LogError('CORRUPT', message)
}
