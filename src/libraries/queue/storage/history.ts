/**
 * The history of a queue's jobs: a record for each attempt that has ended, and each cancellation. A
 * record's key is the job's id, and its value is a {@link HistoryEntry} as JSON. The topic's
 * retention deletes old records. Ids are reused, so a header identifies the job to which an entry
 * belongs: see {@link EntryOwner}.
 */
import { crc32c, partitionName, lostByJson } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkError, retry } from '#client'
import type { ClusterClient } from '#client'
import { alterConfigs, describeTopicConfigs } from '#client/admin'
import type { TopicPlan } from '#client/admin'
import { listStartAndEndOffsets } from '#client/offsets'
import type { HistoryEntry } from '../api.ts'
import { addedMsOf } from './job-record.ts'
import type { JobRecord } from './job-record.ts'
import type { QueueLayout } from './layout.ts'
import { fetchRecordPages } from './pages.ts'
import type { PartitionOffsetRange } from './pages.ts'
import { createIfAbsent, replicated } from './topic-plans.ts'
import { TopicWriter } from './topic-writer.ts'

/** An id's partition is its CRC-32C modulo this, so a search reads only that one. */
const PARTITION_COUNT = 16
const RESULT_BYTES_MAX = 4_096
const ERROR_LENGTH_MAX = 4_000
const ENTRIES_MAX = 1_000
const BATCH_BYTES_MAX = 1024 * 1024
/** A write that takes this long may be waiting for a topic that has been deleted. */
const DELETION_CHECK_MS = 1_000
const OWNER_HEADER = 'highwater.job.owner'
/** A search reads so many records from the end, and then four times as many in each step. */
const FIRST_STEP_RECORDS = 32

/** The token of a job's claim, and its {@link addedMsOf}. The header has a space between them. */
interface EntryOwner {
  readonly token: number
  readonly addedMs: number
}

export interface EntrySearch {
  readonly id: string
  matches(entry: HistoryEntry, owner: EntryOwner): boolean
}

/** `startedMs` is by the monotonic clock. */
export type NewEntry = Pick<HistoryEntry, 'outcome'> & Partial<HistoryEntry>

export function planHistoryTopic(
  client: ClusterClient,
  name: string,
  keepMs?: number,
): Promise<TopicPlan> {
  const configs = {
    ...(keepMs !== undefined && { 'retention.ms': String(keepMs) }),
    'retention.bytes': '-1',
    'cleanup.policy': 'delete',
    // Retention deletes only whole segments.
    'segment.ms': '86400000',
    'message.timestamp.type': 'LogAppendTime',
    'max.message.bytes': String(BATCH_BYTES_MAX),
  }
  const dangers = {
    'retention.ms': 'the history is not kept for keepHistoryMs',
    'retention.bytes': 'entries can be deleted early',
    'cleanup.policy': 'entries can be deleted early',
    'max.message.bytes': 'entries can be refused',
  }
  return replicated(client, { name, partitions: PARTITION_COUNT, configs, dangers })
}

export class JobHistory {
  readonly #client: ClusterClient
  readonly #topic: string
  readonly #keepMs: number | undefined
  #writer: TopicWriter | null = null
  #settingUp: Promise<void> | null = null

  /** @param keepMs without it, the topic is never created or changed */
  constructor(client: ClusterClient, layout: QueueLayout, keepMs?: number) {
    this.#client = client
    this.#topic = layout.history
    this.#keepMs = keepMs
  }

  /** Like all methods, it throws the client's errors. */
  setUp(): Promise<void> {
    const [client, name, keepMs] = [this.#client, this.#topic, this.#keepMs]
    if (keepMs === undefined) return Promise.resolve()
    return (this.#settingUp ??= retry(client, async () => {
      if (!(await this.exists()))
        return createIfAbsent(client, await planHistoryTopic(client, name, keepMs))
      if ((await this.#retentionMs()) === keepMs) return
      const change = { name: 'retention.ms', value: String(keepMs) }
      await alterConfigs(client, { kind: 'topic', name }, [change], false)
    }).finally(() => (this.#settingUp = null)))
  }

  async exists(): Promise<boolean> {
    const errorCode = (await this.#client.metadata([this.#topic])).topics[0]?.errorCode ?? -1
    if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return false
    checkError(errorCode, `describe topic '${this.#topic}'`)
    return true
  }

  async write(
    id: string,
    { outcome, attempt, startedMs, error, result }: NewEntry,
    job?: JobRecord,
  ): Promise<void> {
    const { clock } = this.#client.io
    const endedMs = clock.wallMs()
    const entry: HistoryEntry = {
      outcome,
      attempt: attempt ?? null,
      startedMs:
        typeof startedMs === 'number'
          ? endedMs - Math.round(clock.monotonicMs() - startedMs)
          : null,
      endedMs,
      error: error?.slice(0, ERROR_LENGTH_MAX) ?? null,
      ...storedResult(result),
    }
    const [key, value] = [Buffer.from(id), Buffer.from(JSON.stringify(entry))]
    const headers = job?.claim
      ? [{ key: OWNER_HEADER, value: Buffer.from(`${job.claim.token} ${addedMsOf(job)}`) }]
      : []
    this.#writer ??= new TopicWriter(this.#client, this.#topic, BATCH_BYTES_MAX)
    // If that fails, so does the write.
    const timer = clock.after(DELETION_CHECK_MS, () => void this.setUp().catch(() => {}))
    try {
      await this.#writer.write({ key, value, headers, partition: partitionOf(key) })
    } finally {
      timer.cancel()
    }
  }

  /** Resolves when all writes so far have succeeded or failed. */
  async settled(): Promise<void> {
    await this.#writer?.settled()
  }

  /** The newest entries of the id, oldest first. Null if the queue keeps no history. */
  async read(id: string, signal?: AbortSignal): Promise<HistoryEntry[] | null> {
    if (!(await this.exists())) return null
    const [client, key] = [this.#client, Buffer.from(id)]
    const oldestMs = client.io.clock.wallMs() - (await this.#retentionMs())
    const partition = { topic: this.#topic, partition: partitionOf(key) }
    const ends = await listStartAndEndOffsets(client, [partition])
    const { start = 0, end = 0 } = ends.get(partitionName(partition)) ?? {}
    let entries: HistoryEntry[] = []
    for await (const page of fetchRecordPages(client, { ...partition, from: start, to: end })) {
      signal?.throwIfAborted()
      const found = page.filter((it) => it.key?.equals(key)).flatMap((it) => decodeEntry(it.value))
      entries = [...entries, ...found.filter((it) => it.endedMs > oldestMs)].slice(-ENTRIES_MAX)
    }
    return entries
  }

  /** The newest entry that each search matches, unless it has expired. They share their requests. */
  async findLast(searches: readonly EntrySearch[]): Promise<Map<EntrySearch, HistoryEntry>> {
    if (!(await this.exists())) return new Map()
    const groups = Array.from(
      Map.groupBy(searches, ({ id }) => partitionOf(Buffer.from(id))),
      ([partition, sought]) => ({ at: { topic: this.#topic, partition }, sought }),
    )
    const partitions = groups.map(({ at }) => at)
    const [ends, retentionMs] = await Promise.all([
      listStartAndEndOffsets(this.#client, partitions),
      this.#retentionMs(),
    ])
    const oldestMs = this.#client.io.clock.wallMs() - retentionMs
    const reads = groups.map(async ({ at, sought }) => {
      const { start = 0, end = 0 } = ends.get(partitionName(at)) ?? {}
      const found: Array<[EntrySearch, HistoryEntry]> = []
      let count = FIRST_STEP_RECORDS + sought.length
      for (let to = end; to > start && sought.length > 0; to -= count, count *= 4) {
        const step = await this.#findIn({ ...at, from: Math.max(start, to - count), to }, sought)
        sought = sought.filter((it) => !step.has(it))
        found.push(...step)
      }
      return found
    })
    return new Map((await Promise.all(reads)).flat().filter(([, it]) => it.endedMs > oldestMs))
  }

  async #findIn(
    range: PartitionOffsetRange,
    searches: readonly EntrySearch[],
  ): Promise<Map<EntrySearch, HistoryEntry>> {
    const byId = Map.groupBy(searches, ({ id }) => id)
    const found = new Map<EntrySearch, HistoryEntry>()
    for await (const page of fetchRecordPages(this.#client, range)) {
      for (const { key, value, headers } of page) {
        for (const search of byId.get(key?.toString() ?? '') ?? []) {
          const owner = headers.find((it) => it.key === OWNER_HEADER)?.value?.toString()
          const [token = NaN, addedMs = NaN] = owner?.split(' ').map(Number) ?? []
          // Each caller gets an object of its own.
          const [entry] = decodeEntry(value)
          if (entry && search.matches(entry, { token, addedMs })) found.set(search, entry)
        }
      }
    }
    return found
  }

  async #retentionMs(): Promise<number> {
    const configs = (await describeTopicConfigs(this.#client, [this.#topic], null)).get(this.#topic)
    const retentionMs = Number(configs?.find(({ name }) => name === 'retention.ms')?.value)
    return retentionMs >= 0 ? retentionMs : Infinity
  }
}

function partitionOf(key: Buffer): number {
  return (crc32c(key) >>> 0) % PARTITION_COUNT
}

function storedResult(result: unknown): Pick<HistoryEntry, 'result' | 'isResultOmitted'> {
  try {
    const text = JSON.stringify(result ?? null, unlessEmptied)
    if (Buffer.byteLength(text) <= RESULT_BYTES_MAX)
      return { result: JSON.parse(text), isResultOmitted: false }
  } catch {
    // A handler may return anything, and its job is done all the same.
  }
  return { result: null, isResultOmitted: true }
}

/** A result is promised only as JSON has it. But that would keep nothing of NaN, a Map or private fields. */
function unlessEmptied(_key: string, value: unknown): unknown {
  const hasFields = typeof value === 'object' && Object.keys(value ?? {}).length > 0
  const isChecked = typeof value === 'number' || (typeof value === 'object' && !hasFields)
  if (isChecked && lostByJson(value) !== null) throw new TypeError('JSON cannot keep it')
  return value
}

/** Nothing for a record of another producer. */
function decodeEntry(value: Buffer | null): HistoryEntry[] {
  try {
    const entry = Object(JSON.parse(String(value))) as HistoryEntry
    return typeof entry.outcome === 'string' && Number.isFinite(entry.endedMs) ? [entry] : []
  } catch (error) {
    if (error instanceof SyntaxError) return []
    throw error
  }
}
