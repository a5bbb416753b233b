import { checkUsable, LogError, saveEpochs } from '#storage/log'
import type { PartitionLog } from '#storage/log'

/**
 * After a trim, records the log's new start in the epoch checkpoint too, unless a segment's name
 * shows it. Without that second record, `inspect.ts` could not tell a trim from a flipped bit in
 * the checkpoint of the start, and would warn each program that ends without `close()`.
 */
export async function confirmStart({ state }: PartitionLog): Promise<void> {
  if (!state.epochFile.isStale || state.segments[0]?.baseOffset === state.offsets.logStart) return
  try {
    await state.lock.run('fullFlush', async () => {
      checkUsable(state)
      await saveEpochs(state)
      await state.env.health.awaitOrTakeOffline(state.directorySync.sync())
    })
  } catch (error) {
    // The trim itself is durable. If the log has failed, its next call says so.
    if (!(error instanceof LogError)) throw error
  }
}
