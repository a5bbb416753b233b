import type { ClusterClient } from '../../../client/index.ts'
import { LogError } from '../../../log/index.ts'
import { fillOf, loadStore } from '../../../store/description/index.ts'
import type { LoadLimits, StoreContents } from '../../../store/description/index.ts'
import { recordsOf } from '../../partition/reader.ts'
import { sync } from '../../partition/sync.ts'
import { inspectLog } from '../inspected-log.ts'
import { findLog, incomplete, stateOf } from '../logs.ts'

/** Small, because all batches of a response are decompressed at once. */
const FETCH_BYTES = 128 * 1024
/** Records that renew a lease have no fill level, and while a handler fails they are the only ones. */
const FILL_SEARCH = { stepRecords: 10, recordsMax: 300 }

/**
 * The rows after every transaction that was answered before the call. It writes nothing, and needs
 * READ on both topics. Rejects as `loadStore`, and with the client's errors.
 */
export async function readStoreInCluster(
  client: ClusterClient,
  name: string,
  limits: LoadLimits,
): Promise<StoreContents> {
  const { isWhole } = await findLog(client, name)
  if (!isWhole) throw new LogError('UNSUITABLE', incomplete(name))
  return inspectLog(client, name, (log) => {
    const { records, snapshots } = log
    const { state, problem } = stateOf(name, log)
    // What a move has left behind is out of date, and what it has brought so far is not all.
    if (state === 'moved' || state === 'incomplete') throw new LogError('UNSUITABLE', `${problem}`)
    return loadStore(
      {
        name: `'${name}'`,
        clock: client.io.clock,
        newestSnapshot: (reader) => snapshots.load(reader),
        async *records(offset) {
          await sync(records)
          yield* recordsOf(records, offset, records.end, FETCH_BYTES)
        },
      },
      limits,
    )
  })
}

/** How full a store was before its last write. It loads no row. Null if unknown. Rejects with LogError. */
export function readFillInCluster(client: ClusterClient, name: string) {
  return inspectLog(client, name, async ({ records }) => {
    const start = Math.max(records.start, records.end - FILL_SEARCH.recordsMax)
    let fill: ReturnType<typeof fillOf> = null
    for (let { end } = records; fill === null && end > start; end -= FILL_SEARCH.stepRecords) {
      const first = Math.max(start, end - FILL_SEARCH.stepRecords)
      for await (const record of recordsOf(records, first, end, FETCH_BYTES))
        fill = fillOf(record) ?? fill
    }
    return fill
  })
}
