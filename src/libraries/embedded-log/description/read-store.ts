/** Loads a store's rows from an embedded log's directory, for inspection without its program. */
import type { LogIo } from '#libraries/state-machine'
import { loadStore } from '#libraries/store/description'
import type { LoadLimits, StoreContents } from '#libraries/store/description'
import { OpenedReadOnlyLog } from '../read-only/log.ts'

/** It takes no lock and writes nothing, so the program may run. Rejects as `loadStore`. */
export async function readStoreInDirectory(
  io: LogIo,
  path: string,
  limits: LoadLimits,
): Promise<StoreContents> {
  // The rows are the same if a damaged snapshot is passed over, so that needs no warning.
  const log = await OpenedReadOnlyLog.open(path, io, { onEvent() {}, durable: false })
  try {
    return await loadStore(
      {
        name: path,
        clock: io.clock,
        newestSnapshot: (reader) => log.readSnapshot(reader),
        records: (offset) => log.iterate(offset),
      },
      limits,
    )
  } finally {
    await log.close()
  }
}
