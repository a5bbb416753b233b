/** The options of a LogManager, and the status that it reports for its log dirs. */
import type { BufferPool, DiskReading, TopicPartition, Uuid } from '#foundation/base'
import type { Clock, DirLock, Disk, Entropy, LockChecks, Telemetry } from '#foundation/io'
import type { LogConfig } from './config.ts'
import type { DiskWaits } from './disk/waits.ts'
import type { LogError } from './errors.ts'
import type { FlushStats } from './flush/flush-times.ts'

export interface LogDeps {
  readonly disk: Disk
  readonly clock: Clock
  readonly entropy: Entropy
  readonly telemetry: Telemetry
}

export interface LogManagerOptions {
  /** `log.dirs` */
  readonly dirs: readonly string[]
  /** `metadata.log.dir`. Unless it is one of `dirs`, it gets no new partitions. */
  readonly metadataDir?: string
  /**
   * The cordoned entries of `dirs` (KIP-1066). They get a new partition only if all other log dirs
   * are offline. Default: none.
   */
  readonly cordonedDirs?: () => readonly string[]
  /**
   * Returns true if no other node has a copy of the KRaft metadata log. If that log was closed
   * cleanly and recovery would have to truncate it, opening it then fails with UNREADABLE instead.
   */
  readonly isOnlyMetadataCopy?: () => boolean
  /**
   * Called when recovery finds that a log has lost the flushed records from `offset` up to
   * `offsetEnd`. Returns the offset of a snapshot of the application's state within that range, or
   * null. The log then continues from that offset, so that new records do not reuse offsets that
   * the snapshot covers.
   */
  readonly findSnapshotOffsetInRange?: (offset: number, offsetEnd: number) => Promise<number | null>
  /**
   * No broker of Apache Kafka ever writes in these log dirs. So where a segment differs from the
   * journal after a crash, the segment is damaged, and the replay overwrites it.
   */
  readonly isOnlyWriter?: boolean
  /** No batch is ever written with a higher leader epoch, so recovery takes one for damage. */
  readonly leaderEpochMax?: number
  /** Keeps the durable end in the file `highwater.flushed`, where recovery finds it after a crash. */
  readonly recordsDurableEnd?: boolean
  /**
   * A flush that gets no file descriptor is repeated, and its commits go on waiting. By default they
   * fail, and the client repeats them.
   */
  readonly waitsForDescriptors?: boolean
  /** Nobody probes the disk (`dirs/probe.ts`), so closing need not remove the file of a probe. */
  readonly isNeverProbed?: boolean
  /** The event `log.dir.slow` has the level `info`, and not `warn`. */
  readonly expectsSlowDisk?: boolean
  /** What the error LOCKED says about its cause and the remedy. */
  readonly lockedReason?: string
  /** Default `blocking`, which a running node must not use. */
  readonly lockChecks?: LockChecks
  /** The lock of the only log dir, not yet acquired, if the given disk already goes through it. */
  readonly lock?: DirLock
  /** Runs when a log dir is locked, and still unchanged. It may refuse with LogError. */
  readonly beforeRecovery?: () => Promise<void>
  readonly clusterId: string
  readonly nodeId: number
  /** Write a missing `meta.properties` instead of refusing with NOT_FORMATTED. */
  readonly format: boolean
  /**
   * The configuration of a log found on disk. Called when the log opens, and before retention and
   * compaction.
   */
  readonly configOf: (topic: string) => LogConfig
  /** Resolves when `configOf` can be called. All background work waits for it. */
  readonly whenConfigsLoaded?: Promise<void>
  /**
   * The topic's id if this node has a replica of the partition, else null. A directory that is not
   * such a replica is not opened, because recovery would change its files. By default every
   * directory is a replica.
   */
  readonly topicIdOf?: (topic: string, partition: number) => Uuid | null
  /** `log.retention.check.interval.ms`; default five minutes. */
  readonly retentionCheckIntervalMs?: number
  /** `replica.high.watermark.checkpoint.interval.ms`; default five seconds. */
  readonly highWatermarkIntervalMs?: number
  /** `producer.id.expiration.ms`, which may change while the node runs; default one day. */
  readonly producerExpirationMs?: () => number
  /**
   * `log.flush.journal.bytes`: maximum size of each log dir's commit journal, a write-ahead file in
   * which one fsync covers small appends to many partitions. 0 (default) disables it.
   */
  readonly journalBytes?: number
  /** A log with more unflushed bytes than this bypasses the journal. By default the device's speed decides. */
  readonly journalEntryBytesMax?: number
  /**
   * Fsync the journal synchronously, blocking the event loop. Needs `synchronousWrites`. Default
   * false.
   */
  readonly blockingFlush?: boolean
  /**
   * `log.dir.reserve.bytes`: maximum size of each log dir's ballast file, which holds space for
   * deleting data on a full disk. 0 removes the file. By default the manager neither creates nor
   * touches it.
   */
  readonly reserveBytes?: number
  /** For moves between log dirs. By default they run one at a time, without a throttle. */
  readonly moveSettings?: () => MoveSettings
  /**
   * `log.scrub.interval.ms`: the interval of the scrub, a background check of all logs for
   * corruption. -1 (default) disables it.
   */
  readonly scrubIntervalMs?: number
  /** `log.scrub.bytes.per.second`; default 8 MiB. */
  readonly scrubBytesPerSecond?: number
  /**
   * Each append reaches the page cache before it returns, even if the event loop blocks. Default
   * false.
   */
  readonly synchronousWrites?: boolean
  /** The buffer pool for queued writes. By default buffers are not pooled. */
  readonly buffers?: BufferPool
  /** Maximum number of open files. Default 500, or fewer if the process has a low limit. */
  readonly openFilesMax?: number
  /** Called once for each log dir that fails. Its logs are no longer listed, and throw FAILED. */
  readonly onDirFailure?: (dir: LogDirStatus, error: LogError) => void
}

export function producerExpirationMsOf(options: LogManagerOptions): number {
  return options.producerExpirationMs?.() ?? 24 * 60 * 60 * 1000
}

export interface CleanerSettings {
  /** `log.cleaner.threads`: how many logs are compacted at the same time; 0 for none. */
  readonly threads: number
  /** `log.cleaner.backoff.ms` */
  readonly backoffMs: number
  /** `log.cleaner.io.max.bytes.per.second`, above 0. */
  readonly bytesPerSecond: number
  /** `log.cleaner.io.buffer.size` */
  readonly ioBufferBytes: number
  /** `log.cleaner.dedupe.buffer.size` */
  readonly dedupeBufferBytes: number
  /** `log.cleaner.io.buffer.load.factor` */
  readonly dedupeBufferLoadFactor: number
}

export interface MoveSettings {
  /** `num.replica.alter.log.dirs.threads`, at least 1. */
  readonly concurrentMovesMax: number
  /** `replica.alter.log.dirs.io.max.bytes.per.second`, for all moves together. */
  readonly bytesPerSecond: number
}

/**
 * The copy that a move between log dirs (AlterReplicaLogDirs) is making: Kafka's future replica.
 */
export interface FutureLog extends TopicPartition {
  readonly logDir: string
  readonly sizeBytes: number
  /** Approximately how many offsets it lags behind the current log. */
  readonly offsetLag: number
}

/** A partition that once had a log on this node, but has no directory in any log dir. */
export interface MissingLog extends TopicPartition {
  /**
   * The topic id in a directory that a move between log dirs has left behind. Null if that id is
   * unreadable, and absent if there is no such directory.
   */
  readonly topicId?: Uuid | null
}

export interface UncleanableLog {
  readonly topic: string
  readonly partition: number
  readonly logDir: string
  readonly dirtyBytes: number
  readonly problem: string
}

export interface LogDirStatus {
  readonly path: string
  /** `directory.id`; null when `meta.properties` could not be read. */
  readonly directoryId: Uuid | null
  /** False for a log dir that holds only the metadata log. */
  readonly holdsPartitions: boolean
  /** The log dir takes no new replicas (KIP-1066). */
  readonly isCordoned: boolean
  /** The failure that took the log dir offline; null while it works. */
  readonly failure: LogError | null
  /** How long flushes of records took since startup. */
  readonly flushTimes: FlushStats
  /** How long its operations wait for the device now. */
  readonly waits: DiskWaits
  /** Flushes one byte; false if that fails. It must have ended before the logs are closed. */
  probe(): Promise<boolean>
  /** What operators are told of those waits. */
  readonly diskReading: DiskReading
  /** Null when the commit journal is disabled. */
  readonly journalStats: JournalStats | null
  /** Names of directories that look like partitions but are not replicas of this node. */
  readonly strays: readonly string[]
}

/** Statistics of one log dir's journal since the process started. */
export interface JournalStats {
  /** Size of the journal's ring buffer file; 0 while the file does not exist. */
  readonly sizeBytes: number
  /** The bytes of the ring buffer that crash recovery would have to replay now. */
  readonly usedBytes: number
  /** Flushes of the journal, and how long they took together. */
  readonly flushes: number
  readonly flushMs: number
  /** How many commits (requests to make one partition's appends durable) these flushes served. */
  readonly commits: number
}
