/**
 * Reports the sizes, offsets and other details of this node's own logs, and flushes them, for the
 * HTTP routes. Works in short turns of the event loop.
 */
import { TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import type { LogManager, PartitionLog, StoredLog } from '#storage/log'

interface LocalNode {
  readonly clock: Clock
  readonly logs: LogManager
}

export interface LogSize {
  readonly topic: string
  readonly partition: number
  readonly sizeBytes: number
  readonly logStart: number
  readonly logEnd: number
}

/** The files of a replica in one log dir. */
export interface LogCopy {
  readonly topic: string
  readonly partition: number
  readonly logDir: string
  /** Null if the log cannot be used, or waits for its recovery. */
  readonly sizeBytes: number | null
  /** The copy that a move between log dirs is building. */
  readonly isFuture: boolean
}

/** One replica's log, as its node describes it. */
export interface LogFacts {
  dir: string
  logEnd: number
  durableEnd: number
  /** The newest first. */
  epochs: ReadonlyArray<{ epoch: number; startOffset: number }>
  hasOlderEpochs: boolean
  damage: ReadonlyArray<{ offset: number; offsetEnd: number; problem: string }>
}

export type LogEnds = Pick<PartitionLog, 'logEnd' | 'highWatermark' | 'durableEnd'>

const FLUSHES_AT_ONCE = 16
const EPOCHS_MAX = 50

/** Yields the logs of some topics (null: of all), and lets the event loop run in between. */
async function* logsOf(
  node: LocalNode,
  topics: readonly string[] | null,
): AsyncGenerator<StoredLog> {
  const { clock, logs } = node
  const wanted = topics === null ? null : new Set(topics)
  const budget = new TimeSlice(clock, 'console')
  for (const log of logs.list()) {
    if (wanted?.has(log.topic) !== false) yield log
    if (budget.isSpent()) await budget.yield()
  }
}

/** A replica that nobody has used has no log, and is left out. A log that was closed cleanly stays closed. */
export async function logSizes(
  node: LocalNode,
  topics: readonly string[] | null,
  isVisible: (topic: string) => boolean,
): Promise<LogSize[]> {
  const sizes: LogSize[] = []
  for await (const log of logsOf(node, topics)) {
    if (!isVisible(log.topic)) continue
    try {
      const { sizeBytes, logStart, logEnd } = log.offsetsAndSize ?? (await log.open())
      sizes.push({ topic: log.topic, partition: log.partition, sizeBytes, logStart, logEnd })
    } catch (error) {
      // The log was deleted meanwhile, or its directory failed and the partition is reported as offline.
      if (!(error instanceof LogError)) throw error
    }
  }
  return sizes
}

/** Opens no log. A replica that nobody has used has no files, and is left out. */
export async function logCopies(
  node: LocalNode,
  sees: (topic: string) => boolean,
): Promise<LogCopy[]> {
  const copies: LogCopy[] = []
  for await (const log of logsOf(node, null)) {
    const { topic, partition, logDir } = log
    if (!sees(topic)) continue
    const sizeBytes = log.offsetsAndSize?.sizeBytes ?? null
    copies.push({ topic, partition, logDir, sizeBytes, isFuture: false })
  }
  for (const { topic, partition, logDir, sizeBytes } of node.logs.moves.futureLogs()) {
    if (sees(topic)) copies.push({ topic, partition, logDir, sizeBytes, isFuture: true })
  }
  return copies
}

/** Puts all records that were appended before the call on disk. Returns how many were not there yet. Rejects with LogError. */
export async function flushLogs(
  node: LocalNode,
  topics: readonly string[] | null,
): Promise<number> {
  const queue = logsOf(node, topics)
  let records = 0
  const work = async (): Promise<void> => {
    for await (const stored of queue) {
      // After a crash, a log that is not open yet may have records in the page cache.
      const log = stored.isRecovered ? stored.openedLog : await stored.open()
      if (log === null) continue
      records += log.logEnd - log.durableEnd
      await log.flush()
    }
  }
  await Promise.all(Array.from({ length: FLUSHES_AT_ONCE }, work))
  return records
}

/** Null if this node has no such log. Rejects with LogError. */
export async function logFacts(
  node: LocalNode,
  topic: string,
  partition: number,
): Promise<LogFacts | null> {
  const log = await node.logs.get(topic, partition)?.open()
  if (log === undefined) return null
  const { dir, logEnd, durableEnd, damage } = log
  const epochs = newestEpochs(log)
  const hasOlderEpochs = (epochs.at(-1)?.startOffset ?? 0) > log.logStart
  return { dir, logEnd, durableEnd, damage, epochs, hasOlderEpochs }
}

/** The leader epochs that have records, the newest first. Each begins where the one before it ends. */
function newestEpochs(log: PartitionLog): LogFacts['epochs'] {
  const epochs = []
  for (let end = log.logEnd; end > log.logStart && epochs.length < EPOCHS_MAX;) {
    const epoch = log.epochAt(end - 1)
    end = Math.max(log.logStart, epoch > 0 ? log.epochEndOffset(epoch - 1).endOffset : 0)
    epochs.push({ epoch, startOffset: end })
  }
  return epochs
}

/** Null if the log is not open on this node. */
export function logEnds({ logs }: LocalNode, topic: string, partition: number): LogEnds | null {
  const log = logs.get(topic, partition)?.openedLog ?? null
  if (log === null) return null
  try {
    return { logEnd: log.logEnd, highWatermark: log.highWatermark, durableEnd: log.durableEnd }
  } catch (error) {
    if (error instanceof LogError) return null
    throw error
  }
}
