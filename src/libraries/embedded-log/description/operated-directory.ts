/**
 * Opens an embedded log's directory for an operator's command that trims the log or removes a named
 * reader, without the program that writes the log.
 */
import { present } from '#foundation/base'
import { LogError } from '#storage/log'
import type { LogEvent, LogIo } from '#libraries/state-machine'
import type { OperatedLog } from '#libraries/state-machine/description'
import { EMBEDDED_TOPIC, hasEmbeddedLog } from '../directory/internals.ts'
import type { OpenedLog } from '../log.ts'
import { openForWriting } from '../open-log.ts'
import { ReadOnlyLogFiles } from '../read-only/files.ts'
import { OpenedReadOnlyLog } from '../read-only/log.ts'
import { readTable } from '../readers-file.ts'

interface Options {
  readonly io: LogIo
  readonly onEvent: (event: LogEvent) => void
  /** Takes no lock and writes nothing, so the program may run. */
  readonly isDryRun: boolean
}

/**
 * Opens the embedded log in this directory, passes it to `work`, and closes it. Rejects with
 * LogError, DiskError.
 */
export async function operateDirectory(
  path: string,
  { io, onEvent, isDryRun }: Options,
  work: (log: OperatedLog) => Promise<void>,
): Promise<void> {
  const { disk } = io
  if (!hasEmbeddedLog(disk, path))
    throw new LogError('NOT_FOUND', `Cannot find an embedded log in ${path}`)
  const writable = isDryRun
    ? null
    : await openForWriting(path, { io, onEvent }, 'command').catch(explainLock)
  const log = writable ?? (await OpenedReadOnlyLog.open(path, io, { onEvent, durable: false }))
  const writer = (): OpenedLog => present(writable, 'a dry run changes nothing')
  try {
    const { start, end } = log
    const files = new ReadOnlyLogFiles(disk, path)
    await work({
      start,
      end,
      readers: readTable(disk, path).statuses(start, end),
      snapshotOffsets: async () => files.snapshotOffsets(),
      async wholeSnapshot(which) {
        const all = files.snapshotOffsets().filter((it) => it >= start && it <= end)
        const offsets = which === 'newest' ? all : all.slice(1).filter((it) => it > start)
        return files.findWholeSnapshot(offsets)
      },
      async freedBytes(offset) {
        const folder = `${path}/${EMBEDDED_TOPIC}-0`
        const names = disk
          .list(folder)
          .flatMap(({ name }) => /^\d{20}\.log$/.exec(name) ?? [])
          .sort()
        return names
          .filter((_, index) => Number(names[index + 1]?.slice(0, 20) ?? end) <= offset)
          .reduce((sum, name) => sum + (disk.stat(`${folder}/${name}`)?.sizeBytes ?? 0), 0)
      },
      trim(offset) {
        // Begin a new segment, so that the trim can delete the last one. On a nearly full disk the
        // trim does that itself, and copes if it fails.
        if (offset === end && !writer().reserve.isDiskNearlyFull) writer().roll()
        return writer().truncateBefore(offset)
      },
      removeReader: (name) => writer().retention.remove(name),
    })
  } finally {
    await log.close()
  }
}

function explainLock(error: unknown): never {
  if (!(error instanceof LogError && error.code === 'LOCKED')) throw error
  throw new LogError(
    'LOCKED',
    `${error.message}. Stop its program first; --dry-run works beside it`,
  )
}
