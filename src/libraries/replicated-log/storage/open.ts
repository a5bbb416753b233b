/**
 * Opens a replicated log's storage in the cluster: sets up its two topics, reads or writes its
 * header, and returns the objects that access its records, snapshots and named readers.
 */
import { inMicrotask } from '#foundation/io'
import { LogError } from '#storage/log'
import { askAhead, CONNECT_MS } from '#client'
import type { ClusterClient } from '#client'
import { RetentionWatch } from '#client/admin'
import { DEFAULTS, emitOrWarn } from '#libraries/state-machine'
import type { LogEvent, Retention } from '#libraries/state-machine'
import type { LogSettings } from '../api.ts'
import { abortable, asLogError } from '../errors.ts'
import { Fence } from '../partition/fence.ts'
import { Partition } from '../partition/partition.ts'
import type { Topic } from '../partition/partition.ts'
import { nullIfFailed, prefetch, syncAndPrefetch } from '../partition/prefetch.ts'
import { initProducer } from '../partition/sender.ts'
import { sync, syncOnce } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import { CommitPermission, lacksWrite } from './commit-permission.ts'
import { Fingerprints } from './fingerprints.ts'
import { FORMAT } from './format.ts'
import type { Header } from './format.ts'
import { describeState, StoredHeader } from './header.ts'
import { openHistory } from './history.ts'
import type { Snapshots } from './snapshots.ts'
import { StoredStops } from './stops.ts'
import { flushWarning, META, setUpTopics, unsuitable } from './topics.ts'
import type { Topics } from './topics.ts'
import { Uploaders } from './uploaders.ts'

export const TIMEOUT_MS = 30_000

/** Another program may have created a log's topics, and be about to write its header. */
const HEADER_WAIT = { count: 8, ms: 250 }

export interface StorageSettings extends LogSettings {
  /** Only false refuses. A program's opening makes that the default, and a command's does not. */
  readonly allowUnflushed?: boolean | undefined
  /** Creates nothing, and rejects with UNSUITABLE if the topics are not those of a log. */
  readonly mustExist?: boolean
  /** False is the same, but with NOT_FOUND for a missing log. */
  readonly mayCreate?: boolean
  /** Leaves the readers of a restored log to the next program that opens it. */
  readonly keepsReaders?: boolean
  /** As `mayCreate: false` with `keepsReaders`. It fences nobody. */
  readonly readOnly?: boolean | undefined
  /** The caller loads a snapshot and follows the log next. It must then empty `manifests.prefetched`. */
  readonly isMachine?: boolean
  /** It takes a producer id only at its first commit, so that a look changes nothing in the cluster. */
  readonly rarelyCommits?: boolean
}

export interface LogStorage {
  readonly header: StoredHeader
  readonly records: Partition
  readonly manifests: Partition
  /** With `isMachine`: the end of `manifests`, proven before that of `records`. Null if that has failed. */
  readonly manifestsEndAtOpening: number | null
  readonly writer: Writer
  readonly commitPermission: CommitPermission
  readonly snapshots: Snapshots
  readonly fingerprints: Fingerprints
  readonly stops: StoredStops
  readonly uploaders: Uploaders
  readonly retention: Retention
  readonly report: (event: LogEvent) => void
  /** What the option `exclusive` does. */
  readonly fenceOthers: () => Promise<void>
}

/**
 * Creates the log if it is new. Rejects with LogError, and then ends the client.
 *
 * @param forMove the header of a new log. With it, a log opens even if it is not in this cluster
 */
export async function openStorage(
  client: ClusterClient,
  name: string,
  settings: StorageSettings,
  forMove?: Omit<Header, 'format'>,
): Promise<LogStorage> {
  try {
    return await abortable(settings.signal, () =>
      client.pool.pipeline(client, () => open(client, name, settings, forMove)),
    )
  } catch (error) {
    void client.end()
    throw asLogError(error, `open the log '${name}'`)
  }
}

async function open(
  client: ClusterClient,
  name: string,
  settings: StorageSettings,
  forMove: Omit<Header, 'format'> | undefined,
): Promise<LogStorage> {
  const { timeoutMs = TIMEOUT_MS, batchBytesMax = DEFAULTS.batchBytesMax, onEvent } = settings
  const part = (meta: Topic, role: keyof typeof META): Partition =>
    new Partition(client, meta, META[role], timeoutMs)
  const wasOpened = async (meta: Topic): Promise<boolean> => {
    const header = part(meta, 'header')
    await sync(header)
    return header.end > 0
  }
  // A command tells its user at once that no broker answers.
  const connectMs = forMove === undefined ? Math.min(CONNECT_MS, timeoutMs) : 0
  const { readOnly = false, mayCreate = !readOnly } = settings
  const { mustExist = !mayCreate, keepsReaders = readOnly } = settings
  const mustFlush = !readOnly && settings.allowUnflushed === false
  const topics = await setUpTopics(client, name, {
    timeoutMs,
    connectMs,
    batchBytesMax,
    wasOpened,
    mustExist,
    mayCreate,
    mustFlush,
  })
  const unflushed = readOnly ? null : flushWarning(topics)
  if (unflushed !== null && mustFlush)
    throw new LogError('UNSUITABLE', `${unflushed}. Or accept that with allowUnflushed: true`)
  const meta = { ...topics.meta, isReadOnly: readOnly }
  const [headerPartition, manifests, chunks] = [
    part(meta, 'header'),
    part(meta, 'manifests'),
    part(meta, 'chunks'),
  ]
  const ahead = prepare(topics, { manifests, chunks }, settings)
  const header = await openHeader(name, headerPartition, mustExist, forMove)
  const { base, move } = header
  if (forMove === undefined && move !== null && move.state !== 'here') {
    throw unsuitable(name, describeState(name, move))
  }
  const records = new Partition(
    client,
    { ...topics.records, isReadOnly: readOnly },
    0,
    timeoutMs,
    base,
  )
  const writer = new Writer(records, settings.compression, batchBytesMax)
  const fenceOthers = (): Promise<void> => {
    const writers = part(meta, 'writers')
    const claim = async () => new Fence(writers, await new Writer(writers).commit(['{}']))
    return writer.sender.fenceOthers(claim)
  }
  void ahead.producer?.then((producer) => writer.sender.offer(producer))
  // What the program's function throws is an uncaught exception, as in any callback.
  const report = (event: LogEvent): void => inMicrotask(() => emitOrWarn(event, onEvent))
  const {
    storage: history,
    retention,
    snapshots,
  } = openHistory({ records, manifests, chunks, header: headerPartition }, report)
  const openReaders = async (): Promise<void> => {
    await history.readHeader()
    headerPartition.prefetched = []
    if (retention.hasReaders && !keepsReaders) await retention.rewindToEnd()
  }
  const isExclusive = settings.exclusive && !readOnly
  const readersOpened = isExclusive ? null : askAhead(openReaders())
  // The log's end must be the later one, so that it covers each snapshot and fingerprint.
  const manifestsEndAtOpening = await ahead.manifestsEnd
  await (isExclusive ? fenceOthers() : sync(records))
  if (unflushed !== null) report({ level: 'warn', event: 'log.not.flushed', message: unflushed })
  await (readersOpened ?? openReaders())
  if (!readOnly) writer.retentionWatch = watchRetention(client, topics, report)
  const commitPermission = new CommitPermission(records)
  const fingerprints = new Fingerprints(manifests, commitPermission)
  return {
    header,
    records,
    manifests,
    manifestsEndAtOpening,
    writer,
    commitPermission,
    snapshots,
    fingerprints,
    stops: new StoredStops(manifests, commitPermission),
    uploaders: new Uploaders(manifests, commitPermission),
    retention,
    report,
    fenceOthers,
  }
}

function watchRetention(
  client: ClusterClient,
  { records, meta }: Topics,
  report: LogStorage['report'],
): RetentionWatch {
  return new RetentionWatch(client, {
    topics: [records.name, meta.name],
    inherits: records.inheritsRetention || meta.inheritsRetention,
    report: (message, isRestored) =>
      report(
        isRestored
          ? { level: 'warn', event: 'log.retention.restored', message }
          : { level: 'error', event: 'log.retention.unsafe', message },
      ),
  })
}

/** Sends the requests that need not wait for the header. They write nothing, and do not reject. */
function prepare(
  topics: Topics,
  { manifests, chunks }: Record<'manifests' | 'chunks', Partition>,
  { isMachine = false, readOnly, mustExist, rarelyCommits }: StorageSettings,
) {
  const { client, timeoutMs } = manifests
  // It only connects, because its offsets would need the header's base.
  const records = new Partition(client, topics.records, 0, timeoutMs)
  records.connectAhead(isMachine)
  records.release()
  if (isMachine) void nullIfFailed(syncOnce(chunks))
  const mayCommit = !readOnly && !mustExist && !lacksWrite(topics.records.metadata)
  return {
    manifestsEnd: isMachine ? syncAndPrefetch(manifests) : null,
    producer: mayCommit && !rarelyCommits ? nullIfFailed(client.any().then(initProducer)) : null,
  }
}

async function openHeader(
  name: string,
  partition: Partition,
  mustExist: boolean,
  forMove: Omit<Header, 'format'> | undefined,
): Promise<StoredHeader> {
  // It is never trimmed, so the fetch need not wait to hear of its start.
  await Promise.all([sync(partition), prefetch(partition)])
  if (mustExist) {
    for (let count = 0; partition.end === 0; count++) {
      if (count === HEADER_WAIT.count)
        throw unsuitable(name, `topic '${partition.topic.name}' has no header`)
      await partition.client.sleep(HEADER_WAIT.ms)
      await sync(partition)
    }
  }
  return StoredHeader.open(name, partition, { format: FORMAT, base: 0, ...forMove })
}
