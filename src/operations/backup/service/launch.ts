/**
 * Starts the archiver in a worker thread, or on the broker's event loop if no thread is available.
 */
import { threadEntry } from '#foundation/base'
import type { Io } from '#foundation/io'
import { hasThreadEntry, startThread } from '#foundation/io/node/worker-threads'
import type { ArchiverSetup, ArchiverSide, BrokerSide, RunningArchiver } from './link.ts'

const LIMITS = { maxOldGenerationSizeMb: 1024, maxYoungGenerationSizeMb: 8 }

export type Launch = (setup: ArchiverSetup, broker: BrokerSide) => RunningArchiver

/**
 * Checksums, encryption and uploads belong in a worker thread. A simulated node has none, and a
 * bundle lacks the thread's file: there the archiver shares the broker's loop.
 */
export async function loadLaunch(io: Io): Promise<Launch> {
  const entry = threadEntry('backup/worker')
  if (io.hasThreads === true && hasThreadEntry(entry)) {
    return (data, functions) => {
      const thread = startThread<ArchiverSide>(entry, { data, functions, limits: LIMITS })
      return { ...thread, ended: thread.ended.then(String) }
    }
  }
  const { startArchiving } = await import('./archiving.ts')
  return (setup, broker) => startArchiving(io, setup, broker)
}
