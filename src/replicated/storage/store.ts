/** Opens what a log has in the cluster. */
import { CONNECT_MS, waitForCluster } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { inMicrotask } from '../../io/index.ts'
import { DEFAULTS, emitOrWarn, LogError, optionCheckFor } from '../../log/embedded/machine/index.ts'
import type { LogEvent, OptionCheck, Retention } from '../../log/embedded/machine/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { LogSettings } from '../api.ts'
import { abortable, asLogError } from '../errors.ts'
import { Fence } from '../partition/fence.ts'
import { Partition } from '../partition/partition.ts'
import type { Topic } from '../partition/partition.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import { CommitRight } from './commit-right.ts'
import { Fingerprints } from './fingerprints.ts'
import { FORMAT } from './format.ts'
import type { Header } from './format.ts'
import { describeState, StoredHeader } from './header.ts'
import { openHistory } from './history.ts'
import type { Snapshots } from './snapshots.ts'
import { StoredStops } from './stops.ts'
import { flushWarning, META, setUpTopics, unsuitable } from './topics.ts'
import { Uploaders } from './uploaders.ts'

export const TIMEOUT_MS = 30_000

/** Another program may have created a log's topics, and be about to write its header. */
const HEADER_WAIT = { count: 8, ms: 250 }

interface StoreSettings extends LogSettings {
  /** Creates nothing, and rejects with UNSUITABLE if the topics are not those of a log. */
  readonly mustExist?: boolean
  /** False is the same, but with NOT_FOUND for a missing log. */
  readonly mayCreate?: boolean
  /** Leaves the readers of a restored log to the next program that opens it. */
  readonly keepsReaders?: boolean
  /** As `mayCreate: false` with `keepsReaders`. It fences nobody. */
  readonly readOnly?: boolean | undefined
}

export interface Store {
  readonly header: StoredHeader
  readonly records: Partition
  readonly manifests: Partition
  readonly writer: Writer
  readonly commitRight: CommitRight
  readonly snapshots: Snapshots
  readonly fingerprints: Fingerprints
  readonly stops: StoredStops
  readonly uploaders: Uploaders
  readonly retention: Retention
  readonly report: (event: LogEvent) => void
  readonly checkOptions: OptionCheck
  /** What the option `exclusive` does. */
  readonly fenceOthers: () => Promise<void>
}

/**
 * Creates the log if it is new. Rejects with LogError, and then ends the client.
 *
 * @param forMove the header of a new log. With it, a log opens even if it is not in this cluster
 */
export async function openStore(
  client: ClusterClient,
  name: string,
  settings: StoreSettings,
  forMove?: Omit<Header, 'format'>,
): Promise<Store> {
  try {
    return await abortable(settings.signal, () => open(client, name, settings, forMove))
  } catch (error) {
    void client.end()
    throw asLogError(error, `open the log '${name}'`)
  }
}

async function open(
  client: ClusterClient,
  name: string,
  settings: StoreSettings,
  forMove: Omit<Header, 'format'> | undefined,
): Promise<Store> {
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
  if (!mayCreate) await checkExists(client, name, connectMs)
  const topics = await setUpTopics(client, name, {
    timeoutMs,
    connectMs,
    batchBytesMax,
    wasOpened,
    mustExist,
  })
  const meta = { ...topics.meta, isReadOnly: readOnly }
  if (mustExist) {
    for (let count = 0; !(await wasOpened(meta)); count++) {
      if (count === HEADER_WAIT.count) throw unsuitable(name, `topic '${meta.name}' has no header`)
      await client.sleep(HEADER_WAIT.ms)
    }
  }
  const proposed = { format: FORMAT, base: 0, ...forMove }
  const headerPartition = part(meta, 'header')
  const header = await StoredHeader.open(name, headerPartition, proposed)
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
  await (settings.exclusive && !readOnly ? fenceOthers() : sync(records))
  // What the program's function throws is an uncaught exception, as in any callback.
  const report = (event: LogEvent): void => inMicrotask(() => emitOrWarn(event, onEvent))
  const unflushed = readOnly ? null : flushWarning(topics)
  if (unflushed !== null) report({ level: 'warn', event: 'log.not.flushed', message: unflushed })
  const partitions = { records, manifests: part(meta, 'manifests'), chunks: part(meta, 'chunks') }
  const { storage, retention, snapshots } = openHistory(
    { ...partitions, header: headerPartition },
    report,
  )
  await storage.readHeader()
  if (retention.hasReaders && !keepsReaders) await retention.rewindToEnd()
  const checkOptions = optionCheckFor(`the replicated log '${name}'`, report)
  const commitRight = new CommitRight(records)
  const fingerprints = new Fingerprints(partitions.manifests, commitRight)
  return {
    header,
    records,
    manifests: partitions.manifests,
    writer,
    commitRight,
    snapshots,
    fingerprints,
    stops: new StoredStops(partitions.manifests, commitRight),
    uploaders: new Uploaders(partitions.manifests, commitRight),
    retention,
    report,
    checkOptions,
    fenceOthers,
  }
}

async function checkExists(client: ClusterClient, name: string, connectMs: number): Promise<void> {
  await waitForCluster(client, connectMs)
  const { topics } = await client.patient.metadata([name])
  if (topics[0]?.errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return
  const message = `Cannot read the log '${name}': the cluster has none of that name. Check the name, or first start the program that writes it`
  throw new LogError('NOT_FOUND', message)
}
