/**
 * Runs before an embedded log is recovered, and acts on what `inspect.ts` has found in its files. If
 * confirmed records are missing, the opening fails unless the caller has accepted that loss. Wrong
 * checkpoints are corrected, with a warning.
 */
import { manualPage, present } from '#foundation/base'
import { DiskError, writeDurably } from '#foundation/io'
import type { Disk } from '#foundation/io'
import {
  checkClusterAndNodeId,
  encodeCheckpoint,
  LOG_SUFFIX,
  LogError,
  META_PROPERTIES,
  offsetFileName,
  readMetaProperties,
  RECOVERY_POINT_CHECKPOINT_FILE,
  recoveryTable,
  removeCleanShutdown,
  writeDataLossMarker,
} from '#storage/log'
import type { PartitionLog } from '#storage/log'
import { emitOrWarn } from '#libraries/state-machine'
import type { OpenLogOptions } from '#libraries/state-machine'
import { EMBEDDED_IDENTITY, EMBEDDED_TOPIC, hasEmbeddedLog } from '../directory/internals.ts'
import { nullIfMissing, PARTITION_DIR, ReadOnlyLogFiles } from '../read-only/files.ts'
import { EPOCH_FILE, inspectLog } from './inspect.ts'
import type { Findings, InspectOptions, LostOffsets } from './inspect.ts'

type Options = Pick<OpenLogOptions, 'onEvent' | 'acceptLossFrom'>

/**
 * Runs under the lock, before recovery. A refusal changes nothing, so that it is the same each time,
 * and the missing files can still be put back. Rejects with LogError or DiskError.
 *
 * @returns the accepted loss at which the log must end, for {@link finishAcceptance}
 */
export async function checkBeforeRecovery(
  disk: Disk,
  path: string,
  options: Options,
  { isMachine, ignoresLoss }: { isMachine: boolean; ignoresLoss: boolean },
): Promise<LostOffsets | null> {
  const { acceptLossFrom } = options
  if (acceptLossFrom !== undefined && !Number.isSafeInteger(acceptLossFrom))
    throw new LogError(
      'INVALID',
      `Cannot open ${path}: acceptLossFrom must be the offset that a refusal has named`,
    )
  checkIdentity(disk, path)
  const isThorough = isMachine && acceptLossFrom !== undefined
  const findings = await inspectLog(disk, path, { isMachine, isThorough })
  const { loss, checkpoints } = findings
  const outcome = recoveryTable.embeddedLogOpening.decide({
    hasLoss: loss !== null,
    ignoresLoss,
    isLossAccepted: loss !== null && loss.offset === acceptLossFrom,
    hasState: loss?.hasState === true,
    isAtStart: loss?.isAtStart === true,
  })
  if (outcome === 'refuse') throw refusalOf(path, present(loss, 'a refusal has a cause'), isMachine)
  const cut = outcome === 'truncateAndOpen' ? loss : null
  if (cut !== null) {
    // Recovery then cuts the log there, as it does after a crash.
    checkpoints.set(RECOVERY_POINT_CHECKPOINT_FILE, cut.offset)
    await removeCleanShutdown(disk, path)
  }
  report(path, findings, options)
  // Recovery removes all other signs of the loss. Until its acceptance is finished, a state machine
  // that opens this log must still be refused.
  if (isMachine) await writeDataLossMarker(disk, path, loss?.offsetEnd ?? 0)
  for (const [name, offset] of checkpoints)
    await writeDurably(disk, path, name, encodeCheckpoint([`${EMBEDDED_TOPIC} 0 ${offset}`]))
  if (cut !== null) await keepOffsetInLog(disk, path, cut.offset)
  if (findings.isEpochFileWrong) disk.removeFile(`${path}/${EPOCH_FILE}`)
  // The partition's folder is lost. Make an empty one, so that recovery continues the log after its
  // snapshot. A partition that is created anew would start at offset 0.
  if (!hasEmbeddedLog(disk, path) && new ReadOnlyLogFiles(disk, path).recoveryPoint() > 0) {
    disk.makeDirectory(`${path}/${PARTITION_DIR}`)
    await disk.syncDirectory(path)
  }
  return cut
}

/**
 * Keeps `offset` inside the log although its segments are lost. A log starts no earlier than its
 * first segment, so this creates an empty one.
 */
async function keepOffsetInLog(disk: Disk, path: string, offset: number): Promise<void> {
  const [first = 0] =
    nullIfMissing(() => new ReadOnlyLogFiles(disk, path).segmentBaseOffsets()) ?? []
  if (first <= offset) return
  disk.writeFile(`${path}/${PARTITION_DIR}/${offsetFileName(offset, LOG_SUFFIX)}`, Buffer.alloc(0))
  await disk.syncDirectory(`${path}/${PARTITION_DIR}`)
}

/** Runs after recovery, which keeps the empty batches of a restore. Rejects with LogError. */
export async function finishAcceptance(
  partition: PartitionLog,
  { offset }: LostOffsets,
): Promise<void> {
  const { disk, path, health } = partition.state.env
  await partition.truncateTo(offset)
  await health.withErrorHandling(() => writeDataLossMarker(disk, path, 0))
}

/**
 * Checks the files for a log that is opened with `readOnly`, and so holds no lock. Rejects with
 * LogError.
 */
export async function checkWithoutLock(
  disk: Disk,
  path: string,
  options: Options,
  how: InspectOptions,
): Promise<void> {
  const inspect = (): Promise<Findings> =>
    inspectLog(disk, path, how).catch((error: unknown) => {
      throw error instanceof DiskError ? new LogError('FAILED', error.message, error) : error
    })
  const findings = await inspect()
  if (findings.loss === null && findings.checkpoints.size === 0) return
  // A writer may have changed the files between two of our reads.
  if (JSON.stringify(await inspect()) !== JSON.stringify(findings)) return
  if (findings.loss !== null) throw refusalOf(path, findings.loss, how.isMachine)
  report(path, findings, options)
}

/**
 * Rejects with the `error` of a machine's first replay. If damage has caused it, the message also
 * says how to recover.
 */
export async function explainFailedReplay(
  disk: Disk,
  path: string,
  error: unknown,
): Promise<never> {
  if (error instanceof LogError && error.code === 'CORRUPT')
    await checkWithoutLock(disk, path, { onEvent() {} }, { isMachine: true, isThorough: true })
  throw error
}

/**
 * Refuses a broker's log dir, before anything in it is repaired. The advice to remove
 * `meta.properties` is given only if the directory has no folder but the embedded log's own: a
 * broker has others, such as that of its metadata log.
 */
function checkIdentity(disk: Disk, path: string): void {
  try {
    const meta = readMetaProperties(disk, path)
    if (meta !== null) checkClusterAndNodeId(path, meta, EMBEDDED_IDENTITY)
  } catch (error) {
    const folders = disk.list(path).filter(({ kind }) => kind === 'directory')
    if (!(error instanceof LogError) || folders.map(({ name }) => name).join() !== PARTITION_DIR)
      throw error
    throw new LogError(
      error.code,
      `${error.message}. If this is an embedded log, remove its damaged ${META_PROPERTIES}`,
    )
  }
}

function report(path: string, { events, loss }: Findings, { onEvent }: Options): void {
  for (const event of events) emitOrWarn(event, onEvent)
  if (loss === null) return
  emitOrWarn({ level: 'error', event: 'log.lost', message: `${path}: ${describe(loss)}` }, onEvent)
}

function describe({ offset, offsetEnd, isAtStart }: LostOffsets): string {
  return isAtStart
    ? `it lacks the segments of the offsets ${offset} to ${offsetEnd - 1}`
    : `its files show that it had reached offset ${offsetEnd}, but records are missing or damaged at offset ${offset}`
}

function refusalOf(path: string, loss: LostOffsets, isMachine: boolean): LogError {
  const [effect, lost] = isMachine
    ? ['the state would lack confirmed changes', 'all changes from there on']
    : ['it would lack confirmed records', 'those records']
  const step = loss.hasState
    ? `To give up ${lost}, open it once for writing with acceptLossFrom: ${loss.offset}`
    : 'No snapshot is usable either. To start with an empty state, move the directory away'
  const message = `Cannot open ${path}: ${describe(loss)}, so ${effect}. Put back the missing files, such as ${PARTITION_DIR}/*.log, or restore a backup. ${step}. See ${manualPage('docs/operations/troubleshooting.md', 'Files are missing or damaged')}`
  return new LogError('CORRUPT', message)
}
