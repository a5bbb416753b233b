/**
 * Restores the leader epochs that damage hides. If `leader-epoch-checkpoint` is lost, recovery
 * rebuilds the epochs from the batches that it can read. An epoch that begins in a corrupt range
 * is then missing, or begins too late, and a repair would refuse the right batches for ever.
 *
 * Two replicas that both have a record of one epoch have the same records before it (KIP-101). So
 * another replica's epochs are trusted as soon as that replica's batches reach the next epoch that
 * this log knows.
 */
import { BatchWalker, readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { EpochEntry } from '../epochs/leader-epochs.ts'
import { scheduleFullFlush } from '../flush/log-flush.ts'
import { captureLogVersion } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { REPAIR_FETCH_BYTES } from './replacement.ts'
import type { FetchBatches, FetchFailure } from './replacement.ts'

/**
 * Corrects the log's epochs before the caller validates the fetched batches against them. A crash
 * may lose the correction: the repaired batches then count as damage, and are repaired again.
 */
export function restoringEpochs(log: LogState, fetch: FetchBatches): FetchBatches {
  return async (offset, maxBytes) => {
    const bytes = await fetch(offset, maxBytes)
    for (const { baseOffset, leaderEpoch } of headersOf(bytes)) {
      const from = Math.max(baseOffset, log.offsets.logStart)
      if (leaderEpoch > log.epochs.epochAt(from) && !(await restoreFrom(log, from, fetch))) break
    }
    return bytes
  }
}

/** Returns false if the other replica's batches prove nothing. */
async function restoreFrom(log: LogState, from: number, fetch: FetchBatches): Promise<boolean> {
  const { epochs } = log
  const isUnchanged = captureLogVersion(log)
  const known = epochs.entries.find(({ startOffset }) => startOffset > from)
  if (known === undefined) return false
  const found = await fetchEpochsUpTo(known, from, fetch)
  if (found === null || !isUnchanged() || !epochs.entries.includes(known)) return false
  // Otherwise `assign` would remove epochs that begin before `from`.
  if (found.some(({ epoch }) => epoch <= epochs.epochAt(from))) return false
  const later = epochs.entries.filter(({ epoch }) => epoch > known.epoch)
  for (const { epoch, startOffset } of [...found, ...later]) epochs.assign(epoch, startOffset)
  scheduleFullFlush(log)
  return true
}

/** The other replica's epochs from `from` on, ending with that of `known`; null if it lacks that. */
async function fetchEpochsUpTo(
  known: EpochEntry,
  from: number,
  fetch: FetchBatches,
): Promise<EpochEntry[] | null> {
  const found: EpochEntry[] = []
  for (let offset = from; offset <= known.startOffset;) {
    const fetchedFrom = offset
    for (const header of headersOf(await fetch(offset, REPAIR_FETCH_BYTES))) {
      const { leaderEpoch: epoch, baseOffset, lastOffsetDelta } = header
      const startOffset = Math.min(Math.max(baseOffset, from), known.startOffset)
      if (epoch !== found.at(-1)?.epoch) found.push({ epoch, startOffset })
      if (epoch >= known.epoch) return epoch === known.epoch ? found : null
      offset = baseOffset + lastOffsetDelta + 1
    }
    if (offset <= fetchedFrom) break
  }
  return null
}

/** The headers of the batches before the first one that is not sound. */
function* headersOf(bytes: Buffer | FetchFailure): Generator<BatchHeader> {
  if ('problem' in bytes) return
  const walker = new BatchWalker({ offsetMin: 0, mayHaveGaps: true })
  for (let at = 0; at < bytes.length && walker.verify(bytes, at) === null; at = walker.sizeBytes)
    yield readBatchHeader(bytes, at)
}
