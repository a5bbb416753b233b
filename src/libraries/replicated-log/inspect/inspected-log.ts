/**
 * Reads a log for an operator. Unlike `openStore`, this writes nothing, needs only READ, and also takes
 * a log that no program may open, because it has moved or has unsafe settings.
 */
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { describeTopicConfigs } from '#client/admin'
import type { Retention } from '#libraries/state-machine'
import { describeRecords, growthOf } from '#libraries/state-machine/description'
import type { ChangesQuery, LogDescription, LogSummary } from '#libraries/state-machine/description'
import { asLogError } from '../errors.ts'
import { Partition } from '../partition/partition.ts'
import type { Topic } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { sync } from '../partition/sync.ts'
import { FORMAT } from '../storage/format.ts'
import type { Move } from '../storage/format.ts'
import { StoredHeader } from '../storage/header.ts'
import { openHistory } from '../storage/history.ts'
import type { Snapshots } from '../storage/snapshots.ts'
import { StoredStops } from '../storage/stops.ts'
import { assuredMinIsr, META } from '../storage/topics.ts'

/** One log without a leader must not hold up a list for long. */
const RETRY_MS = 2_000

export interface InspectedLog {
  readonly summary: LogSummary
  readonly move: Move | null
  readonly records: Partition
  readonly retention: Retention
  readonly snapshots: Snapshots
  describe(query: ChangesQuery): Promise<Omit<LogDescription, 'sizeBytes'>>
}

/** Rejects with LogError. */
export async function inspectLog<T>(
  client: ClusterClient,
  name: string,
  look: (log: InspectedLog) => T | Promise<T>,
  retryMs = RETRY_MS,
): Promise<T> {
  const partitions: Partition[] = []
  const partitionOf = (topic: Topic, index: number, base = 0): Partition => {
    const partition = new Partition(client, topic, index, retryMs, base)
    partitions.push(partition)
    return partition
  }
  try {
    return await look(await open(client, name, partitionOf))
  } catch (error) {
    throw asLogError(error, `read the log '${name}'`)
  } finally {
    for (const partition of partitions) partition.release()
  }
}

async function open(
  client: ClusterClient,
  name: string,
  partitionOf: (topic: Topic, index: number, base?: number) => Partition,
): Promise<InspectedLog> {
  const [topic, meta] = (await findTopics(client, [name, `${name}.meta`])) as [Topic, Topic]
  const header = partitionOf(meta, META.header)
  const manifests = partitionOf(meta, META.manifests)
  const chunks = partitionOf(meta, META.chunks)
  await sync(header)
  // Opening would write the header that a new log still lacks.
  const stored =
    header.end === 0 ? null : await StoredHeader.open(name, header, { format: FORMAT, base: 0 })
  const records = partitionOf(topic, 0, stored?.base)
  const damage: string[] = []
  const report = ({ message }: { message: string }): void => void damage.push(message)
  const { retention, snapshots } = openHistory({ records, header, manifests, chunks }, report)
  const stops = new StoredStops(manifests)
  const stop = await stops.newest()
  const readers = await retention.list()
  const [{ table }, { snapshotFailure }] = [retention.storage, stops]
  // A list of logs reads the snapshots only of those that may be held back.
  const ifHeld =
    readers.length > 0 || table.settings.keepChangesMs > 0 ? await snapshots.list() : null
  const { start, end } = records
  const growth = growthOf({ log: name, start, table, snapshots: ifHeld ?? [], snapshotFailure })
  const summary = { start, end, stop, readers, snapshotFailure, growth }
  const describe: InspectedLog['describe'] = async (query) => {
    const listed = ifHeld ?? (await snapshots.list())
    const source = {
      records: (offset: number, offsetEnd: number) => recordsOf(records, offset, offsetEnd),
      async newestSnapshot() {
        await sync(chunks)
        const first = listed.find(({ chunksEnd }) => chunksEnd <= chunks.end)?.chunksStart
        if (first === undefined) return undefined
        return (await recordsOf(chunks, first, first + 1, 1).next()).value?.value ?? undefined
      },
    }
    const described = await describeRecords(source, summary, query)
    return {
      ...summary,
      ...retention.storage.table.settings,
      snapshots: listed.map(({ offset, sizeBytes, storedAtMs }) => ({
        offset,
        sizeBytes,
        storedAtMs,
      })),
      ...described,
      unknown: [...damage, ...described.unknown],
    }
  }
  return { summary, move: stored?.move ?? null, records, retention, snapshots, describe }
}

async function findTopics(client: ClusterClient, names: readonly string[]): Promise<Topic[]> {
  const { topics, brokers } = await client.metadata(names)
  const configs = await describeTopicConfigs(client, names, ['min.insync.replicas'], () => {})
  return names.map((name) => {
    const metadata = topics.find((it) => it.name === name)
    checkError(metadata?.errorCode ?? -1, `describe topic '${name}'`)
    return {
      name,
      metadata: metadata as Topic['metadata'],
      brokers: new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }])),
      minInsyncReplicas: assuredMinIsr(configs.get(name)),
      // Enough for the removal of a reader.
      batchBytesMax: 64 * 1024,
    }
  })
}
