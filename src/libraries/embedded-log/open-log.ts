/**
 * `openLog`, the entry point of the embedded log: opens a directory as a log dir with one
 * partition, and recovers it.
 */
import { BufferPool, randomUuid } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { DirLock, inMicrotask } from '#foundation/io'
import type { Telemetry } from '#foundation/io'
import { LogError, LogManager } from '#storage/log'
import type { LogConfig } from '#storage/log'
import {
  checkOptions,
  DEFAULTS,
  emitOrWarn,
  instrumentCommits,
  Retention,
  TUNING_OPTIONS,
} from '#libraries/state-machine'
import type { Log, LogIo, OpenLogOptions } from '#libraries/state-machine'
import { EMBEDDED_IDENTITY, EMBEDDED_TOPIC as TOPIC } from './directory/internals.ts'
import { throwIfMoveMarkerExists } from './directory/move-marker.ts'
import { OpenedLog } from './log.ts'
import type { LogParts } from './log.ts'
import type { LostOffsets } from './losses/inspect.ts'
import { checkBeforeRecovery, checkWithoutLock, finishAcceptance } from './losses/opening.ts'
import { isMachineDirectory } from './machine/fingerprint-file.ts'
import {
  checkSnapshotHook,
  configOf,
  ENGINE_OPTIONS,
  journalOptionsOf,
  OPEN_OPTIONS,
} from './options.ts'
import { adaptDisk, anchorDisk, machineIo } from './program-io.ts'
import type { ReadOnlyLog, ReadOnlyOptions } from './read-only/contracts.ts'
import { OpenedReadOnlyLog } from './read-only/log.ts'
import { ChangeWaiters } from './reader.ts'
import { retentionFile } from './readers-file.ts'
import { Reserve } from './reserve.ts'
import { finishSnapshotInstall, SnapshotStore } from './snapshot-store.ts'

const PARTITION = 0
/**
 * The size of the buffer pool for writes that combine several commits, and for writes to the commit
 * journal (a write-ahead file).
 */
const POOL_BYTES = 1024 * 1024

/**
 * Opens the log in the directory `path` for reading, whether or not another process is writing it.
 *
 * Rejects with LogError INVALID (options), NOT_FOUND, UNREADABLE, BUSY (a writer must recover it
 * first), CORRUPT, FAILED.
 */
export function openLog(path: string, options: ReadOnlyOptions): Promise<ReadOnlyLog>
/**
 * Opens the log in the directory `path`, which is made if it is missing, and recovers it: the
 * records above the recovery point are verified, and a torn write at the end is truncated.
 * {@link Log.recovery} reports what it found and did. The remaining records survive a power cut
 * when the promise resolves. One process at a time, and one `Log` in it, may have a directory open.
 *
 * Rejects with LogError INVALID (options), LOCKED, WRONG_IDENTITY (a broker's directory),
 * UNSUITABLE (that of a state machine or a store), CORRUPT (see `acceptLossFrom`), UNREADABLE, FAILED,
 * SNAPSHOT_FAILED, NO_SPACE.
 */
export function openLog(path: string, options?: OpenLogOptions): Promise<Log>
export async function openLog(
  path: string,
  options: OpenLogOptions | ReadOnlyOptions = {},
): Promise<Log | ReadOnlyLog> {
  validateOpenArguments(path, options)
  if (options.readOnly === true) return openForReading(path, options)
  const log = await openForWriting(path, options, 'log')
  return instrumentCommits(log, 'commitAll', path, 'internal')
}

/** Throws LogError INVALID. `extraOptionNames` has those of a machine or a store. */
export function validateOpenArguments(
  path: string,
  options: OpenLogOptions | ReadOnlyOptions,
  extraOptionNames: object = {},
): void {
  if (typeof path !== 'string' || path === '') {
    throw new LogError(
      'INVALID',
      `Cannot open a log: its path is ${typeof path === 'string' ? 'empty' : typeof path}, need a non-empty string`,
    )
  }
  const known = { ...extraOptionNames, ...OPEN_OPTIONS, ...TUNING_OPTIONS }
  checkOptions(
    `open the log ${path}`,
    options,
    options?.readOnly ? { ...known, durable: true } : known,
  )
  checkSnapshotHook(options.snapshot)
  for (const name of ['readOnly', 'durable']) {
    const value: unknown = Reflect.get(options, name) ?? false
    if (typeof value === 'boolean') continue
    const message = `Cannot open a log: ${name} is ${String(value)}, need true or false`
    throw new LogError('INVALID', message)
  }
}

/** The option `io`, or its default, as the engine calls it. Call it before the first `await`. */
export function ioOf(options: Pick<OpenLogOptions, 'io'>, path: string): LogIo {
  const io = options.io ?? machineIo
  const disk = adaptDisk(io.disk)
  const anchored = anchorDisk(disk, path, io.disk === machineIo.disk)
  return { clock: io.clock, entropy: io.entropy, disk: anchored }
}

export async function openForReading(
  path: string,
  options: ReadOnlyOptions,
  { io = ioOf(options, path), isMachine = false } = {},
): Promise<OpenedReadOnlyLog> {
  const log = await OpenedReadOnlyLog.open(path, io, options)
  await checkWithoutLock(io.disk, path, options, { isMachine, isThorough: false })
  return log
}

/** A command takes the directory for what it is: a plain log's, or a state machine's. */
type Opener = 'log' | 'machine' | 'command'

export async function openForWriting(
  path: string,
  options: OpenLogOptions,
  opener: Opener,
): Promise<OpenedLog> {
  const log = await openIgnoringMoveMarker(path, options, { opener })
  try {
    // `highwater log move` migrates a log to or from a cluster, and leaves a marker file in the
    // directory. It writes that file under the directory's lock, so check only now that we hold it.
    throwIfMoveMarkerExists(log.io.disk, path)
    return log
  } catch (error) {
    await log.close()
    throw error
  }
}

/**
 * Opens the log even if it is being moved to or from a cluster. `highwater log move` calls this
 * directly.
 */
export async function openIgnoringMoveMarker(
  path: string,
  options: OpenLogOptions,
  { opener, ignoresLoss = false }: { opener: Opener; ignoresLoss?: boolean },
): Promise<OpenedLog> {
  const programIo = ioOf(options, path)
  const lock = new DirLock(programIo.disk, path)
  const snapshots = new SnapshotStore(lock.disk, path, options.onEvent)
  const reserve = new Reserve({ ...programIo, disk: lock.disk }, path)
  const io = { clock: programIo.clock, entropy: programIo.entropy, disk: reserve.disk }
  const config = configOf(options)
  const journalOptions = journalOptionsOf(options)
  const telemetry = telemetryForListener(options.onEvent)
  warnOfWeakFlush(io, options)
  warnOfLargeSegments(config, options)
  const changeWaiters = new ChangeWaiters()
  let acceptedLoss: LostOffsets | null = null
  const manager = await LogManager.open(
    { ...io, telemetry },
    {
      dirs: [path],
      ...EMBEDDED_IDENTITY,
      format: true,
      ...ENGINE_OPTIONS,
      lock,
      async beforeRecovery() {
        const isMachine = opener === 'machine' || isMachineDirectory(io.disk, path)
        if (isMachine && opener === 'log') throw machineDirectoryError(path)
        acceptedLoss = await checkBeforeRecovery(io.disk, path, options, { isMachine, ignoresLoss })
      },
      configOf: () => config,
      retentionCheckIntervalMs: options.retentionCheckMs ?? DEFAULTS.retentionCheckMs,
      openFilesMax: 64,
      synchronousWrites: true,
      buffers: new BufferPool(POOL_BYTES),
      ...journalOptions,
      onDirFailure: () => changeWaiters.wake(),
      findSnapshotOffsetInRange: (offset, offsetEnd) => snapshots.findWhole(offset, offsetEnd),
    },
  )
  try {
    return await openPartition(
      { manager, path, io, options, changeWaiters, snapshots, reserve },
      acceptedLoss,
    )
  } catch (error) {
    await manager.close()
    throw error
  }
}

function machineDirectoryError(path: string): LogError {
  const message = `Cannot open ${path} for writing with openLog: it belongs to a state machine or a store, whose state would change unnoticed. Pass readOnly: true, or use openStateMachine or openStore`
  return new LogError('UNSUITABLE', message)
}

async function openPartition(
  parts: Omit<LogParts, 'partition' | 'recovery' | 'retention'>,
  acceptedLoss: LostOffsets | null,
): Promise<OpenedLog> {
  const { manager, io, options, snapshots } = parts
  // List the snapshots first, because recovery may need them.
  snapshots.open()
  const config = configOf(options)
  const newId = (): Uuid => randomUuid((size) => io.entropy.randomBytes(size))
  const storedLog = manager.get(TOPIC, PARTITION)
  const clean = storedLog?.isRecovered ?? true
  const partition = await (storedLog?.open() ??
    manager.openOrCreate(TOPIC, PARTITION, newId(), config))
  // `cut` is the tail that recovery has truncated, if any. `warnings` has messages about its other
  // repairs, such as rebuilt indexes.
  const { verifiedBytes, cut, warnings } = partition.recovery
  // A killed process may leave appends and truncations in the page cache only. Make them durable,
  // so that the state on which the program acts survives a power cut. Sync an empty log too: the
  // directory entry of its first segment must be durable before the first roll, and with
  // `synchronousWrites` that roll cannot await an fsync.
  if (!clean || partition.sizeBytes === 0) await partition.syncOpenedLog()
  if (acceptedLoss !== null) await finishAcceptance(partition, acceptedLoss)
  await partition.flush()
  // A crash may have interrupted the installation of a snapshot beyond the log end, which empties
  // the log and starts it at the snapshot's offset. Complete that installation.
  const { pending } = snapshots
  const notes = [...warnings]
  if (pending !== null) notes.push(`finished installing the snapshot at ${pending}`)
  await finishSnapshotInstall(partition, snapshots)
  // Snapshots beyond the log end may reflect records that this log does not have,
  // and would look valid once the log has grown past their offsets.
  for (const offset of await snapshots.setAsideAbove(partition.logEnd))
    notes.push(`set aside the snapshot at ${offset}, beyond the log end`)
  // What the listener throws must not interrupt a trim.
  const storage = retentionFile({ ...parts, partition }, (event) =>
    inMicrotask(() => emitOrWarn(event, options.onEvent)),
  )
  const retention = new Retention(storage)
  if (retention.hasReaders) await retention.rewindToEnd()
  if (!clean) await parts.reserve.finishTrim(partition)
  parts.reserve.open(() => partition.sizeBytes + snapshots.sizeBytes())
  const { health, durableEndFile } = partition.state.env
  await partition.state.lock.run('fullFlush', () =>
    health.withErrorHandling(async () => durableEndFile?.create(partition.durableEnd)),
  )
  return new OpenedLog({
    ...parts,
    partition,
    retention,
    recovery: { clean, verifiedBytes, cut, notes },
  })
}

/** Warns if the runtime's flush is too weak for the guarantee of `commit`. */
function warnOfWeakFlush({ disk }: LogIo, { onEvent }: OpenLogOptions): void {
  const message = disk.flushWarning
  if (message) emitOrWarn({ level: 'warn', event: 'log.flush.weak', message }, onEvent)
}

/**
 * Warns if `retentionBytes` is below `segmentBytes`, because retention deletes only whole segments.
 * There is no warning with `segmentMs`, which may roll smaller segments.
 */
function warnOfLargeSegments(config: LogConfig, { onEvent }: OpenLogOptions): void {
  const { retentionBytes, segmentBytes, segmentMs } = config
  if (retentionBytes <= 0 || retentionBytes >= segmentBytes || segmentMs < Infinity) return
  const message = `The log can outgrow retentionBytes, ${retentionBytes}, because only whole segments are deleted: lower segmentBytes, which is ${segmentBytes}`
  emitOrWarn({ level: 'warn', event: 'config.ignored', message }, onEvent)
}

// Delivery of events to the application's `onEvent` listener.

type Listener = OpenLogOptions['onEvent']

/** Passes the storage engine's log messages to the listener. Has no metrics: see `Log.stats`. */
function telemetryForListener(listener: Listener): Telemetry {
  return {
    log: (level, event, message) => emitOrWarn({ level, event, message }, listener),
    metrics: { register: () => () => undefined, all: () => [] },
  }
}
