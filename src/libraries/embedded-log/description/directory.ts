import { keepHeader, listedResultsStart } from '#libraries/state-machine'
import type { LogIo } from '#libraries/state-machine'
import { describeRecords, growthOf } from '#libraries/state-machine/description'
import type { ChangesQuery, LogDescription } from '#libraries/state-machine/description'
import { EMBEDDED_TOPIC } from '../directory/internals.ts'
import { readStop } from '../machine/stop-file.ts'
import { OpenedReadOnlyLog } from '../read-only/log.ts'
import { readTable } from '../readers-file.ts'
import { snapshotOffsetOf } from '../snapshot-store.ts'

/**
 * Describes the embedded log in a directory. It takes no lock and writes nothing, so the program
 * may run. Rejects with LogError, DiskError.
 */
export async function describeDirectory(
  io: LogIo,
  path: string,
  query: ChangesQuery,
): Promise<LogDescription> {
  const { disk } = io
  const damage: string[] = []
  const log = await OpenedReadOnlyLog.open(path, io, {
    durable: false,
    onEvent: ({ message }) => void damage.push(message),
  })
  try {
    const { start, end } = log
    const table = readTable(disk, path)
    const files = [path, `${path}/${EMBEDDED_TOPIC}-0`].flatMap((folder) =>
      disk.list(folder).flatMap(({ name }) => {
        const stat = disk.stat(`${folder}/${name}`)
        return stat?.kind === 'file' ? [{ name, ...stat }] : []
      }),
    )
    const snapshots = files.flatMap(({ name, sizeBytes, modifiedMs }) => {
      const offset = snapshotOffsetOf(name)
      return offset === null ? [] : [{ offset, sizeBytes, storedAtMs: Math.floor(modifiedMs) }]
    })
    snapshots.sort((a, b) => b.offset - a.offset)
    const noted = readStop(disk, path, 'snapshotFailed')
    // Ignore a note of a failed snapshot that is older than the newest snapshot. A crash can leave it.
    const snapshotFailure = noted && noted.offset >= (snapshots[0]?.offset ?? 0) ? noted : null
    const growth = growthOf({ log: path, start, table, snapshots, snapshotFailure })
    const offsets = snapshots.map(({ offset }) => offset)
    const readers = table.statuses(start, end, listedResultsStart(offsets, start))
    const summary = { start, end, stop: readStop(disk, path), readers, snapshotFailure, growth }
    const segments = files.filter(({ name }) => name.endsWith('.log'))
    const source = {
      records: (offset: number, offsetEnd: number) => log.iterate(offset, { offsetEnd }),
      newestSnapshot: async () =>
        snapshots.length > 0 ? (await log.readSnapshot(keepHeader))?.data : undefined,
    }
    const records = await describeRecords(source, summary, query)
    return {
      ...summary,
      ...table.settings,
      sizeBytes: [...segments, ...snapshots].reduce((sum, it) => sum + it.sizeBytes, 0),
      snapshots,
      ...records,
      unknown: [...damage, ...records.unknown],
    }
  } finally {
    await log.close()
  }
}
