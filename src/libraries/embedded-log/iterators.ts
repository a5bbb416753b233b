/** The loops of `iterate` and `tail`, which wait for appends, flushes and truncations. */
import { LogError } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import type { LogRecord, TailOptions } from '#libraries/state-machine'
import type { ChangeWaiters, Reader } from './reader.ts'

/** What the loops need from their log. */
export interface IteratedLog {
  readonly partition: PartitionLog
  readonly changeWaiters: ChangeWaiters
  /** Writes the buffered commits, and returns the log's end after them. */
  end(): number
  isTruncating(): boolean
  isClosing(): boolean
  /** Throws LogError OUT_OF_RANGE. */
  checkOffset(offset: number): void
}

/** Ends at `offsetEnd`, or at the log's end. */
export async function* readChunks(
  log: IteratedLog,
  reader: Reader,
  offsetEnd: number,
): AsyncGenerator<readonly LogRecord[]> {
  log.checkOffset(reader.nextOffset)
  while (reader.nextOffset < offsetEnd) {
    reader.throwIfTruncated()
    if (reader.nextOffset === log.end()) return
    if (log.isTruncating()) {
      await log.changeWaiters.wait(undefined)
      continue
    }
    yield await reader.read(offsetEnd)
  }
}

/** Ends when the signal fires, or the log closes. */
export async function* readTail(
  log: IteratedLog,
  reader: Reader,
  { signal, durable = true }: TailOptions,
): AsyncGenerator<LogRecord, void, undefined> {
  const isAborted = (): boolean => signal?.aborted === true
  while (!isAborted() && !log.isClosing()) {
    reader.throwIfTruncated()
    const end = log.end()
    if (reader.nextOffset === end || log.isTruncating()) {
      await log.changeWaiters.wait(signal)
      continue
    }
    if (durable && !(await awaitDurable(log.partition, end))) continue
    for (const record of await readUnlessClosed(reader, end)) {
      if (isAborted()) return
      if (!reader.validateOrRewind(record)) break
      yield record
    }
  }
}

/**
 * Waits until the records below `end` are flushed. Returns false if the log was truncated or
 * closed during the wait, so that the caller must read the log end again.
 */
async function awaitDurable(partition: PartitionLog, end: number): Promise<boolean> {
  try {
    await partition.whenDurable(end)
    return true
  } catch (error) {
    if (error instanceof LogError && (error.code === 'TRUNCATED' || error.code === 'CLOSED')) {
      return false
    }
    throw error
  }
}

/** Reads the next records. If the log closes in the meantime, the tail ends without an error. */
async function readUnlessClosed(reader: Reader, end: number): Promise<readonly LogRecord[]> {
  try {
    return await reader.read(end)
  } catch (error) {
    if (error instanceof LogError && error.code === 'CLOSED') return []
    throw error
  }
}
