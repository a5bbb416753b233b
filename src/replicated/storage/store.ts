/** Opens what a log has in the cluster. */
import type { ClusterClient } from '../../client/index.ts'
import { DEFAULTS, insistOn } from '../../log/embedded/machine/index.ts'
import type { LogEvent } from '../../log/embedded/machine/index.ts'
import type { LogSettings } from '../api.ts'
import { abortable, asLogError } from '../errors.ts'
import { Fence } from '../partition/fence.ts'
import { Partition } from '../partition/partition.ts'
import type { Topic } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import { decodeHeader, FORMAT } from './format.ts'
import type { Header } from './format.ts'
import { Snapshots } from './snapshots.ts'
import { META, setUpTopics, unsuitable } from './topics.ts'

export const TIMEOUT_MS = 30_000

export interface Store {
  readonly records: Partition
  readonly writer: Writer
  readonly snapshots: Snapshots
  readonly report: (event: LogEvent) => void
}

/**
 * Creates the log if it is new. Rejects with LogError, and then ends the client.
 *
 * @param base the offset at which a new log starts
 */
export async function openStore(
  client: ClusterClient,
  name: string,
  settings: LogSettings,
  base = 0,
): Promise<Store> {
  try {
    return await abortable(settings.signal, () => open(client, name, settings, base))
  } catch (error) {
    void client.end()
    throw asLogError(error, `open the log '${name}'`)
  }
}

async function open(
  client: ClusterClient,
  name: string,
  settings: LogSettings,
  newBase: number,
): Promise<Store> {
  const { timeoutMs = TIMEOUT_MS, batchBytesMax = DEFAULTS.batchBytesMax, onEvent } = settings
  const part = (meta: Topic, role: keyof typeof META): Partition =>
    new Partition(client, meta, META[role], timeoutMs)
  const wasOpened = async (meta: Topic): Promise<boolean> => {
    const header = part(meta, 'header')
    await sync(header)
    return header.end > 0
  }
  const topics = await setUpTopics(client, name, { timeoutMs, batchBytesMax, wasOpened })
  const { meta } = topics
  const { base } = await headerOf(name, part(meta, 'header'), { format: FORMAT, base: newBase })
  const records = new Partition(client, topics.records, 0, timeoutMs, base)
  const writer = new Writer(records, settings.compression, batchBytesMax)
  if (settings.exclusive) {
    const writers = part(meta, 'writers')
    const claim = async () => new Fence(writers, await new Writer(writers).commit(['{}']))
    await writer.sender.fenceOthers(claim)
  } else {
    await sync(records)
  }
  // What the program's function throws is an uncaught exception, as in any callback.
  const report = (event: LogEvent): void => queueMicrotask(() => insistOn(event, onEvent))
  const partitions = { records, manifests: part(meta, 'manifests'), chunks: part(meta, 'chunks') }
  return { records, writer, snapshots: new Snapshots(partitions, report), report }
}

/** Several programs may open a new log at once. All go by the header that was stored first. */
async function headerOf(name: string, partition: Partition, proposed: Header): Promise<Header> {
  await sync(partition)
  if (partition.end === 0) await new Writer(partition).commit([JSON.stringify(proposed)])
  const first = partition.start === 0 ? (await recordsOf(partition, 0, 1).next()).value : undefined
  const header = first === undefined ? null : decodeHeader(first)
  if (header === null) {
    throw unsuitable(
      name,
      `topic '${partition.topic.name}' does not begin with the header of a log`,
    )
  }
  if (header.format <= FORMAT) return header
  throw unsuitable(
    name,
    `it has format ${header.format}, and this Highwater knows ${FORMAT}. Upgrade it`,
  )
}
