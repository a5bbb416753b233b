/**
 * Implements the archiver's `Source` for a cluster: reads the partitions' start and end offsets,
 * and fetches their batches from the brokers as a client does.
 */
import { present } from '#foundation/base'
import type { Io } from '#foundation/io'
import { ApiVersionsRequest, ApiVersionsResponse, errorCodes } from '#kafka/protocol'
import type { BatchHeader } from '#kafka/records'
import { CLIENT_SOFTWARE } from '#kafka/rpc'
import type {
  Ancestry,
  Fetched,
  FetchRange,
  Point,
  Reading,
  Source,
  SourceFile,
} from '#storage/archive'
import { decodeMetadataFile } from '../metadata-file.ts'
import {
  erasureFileOf,
  logNameOf,
  METADATA_FILE,
  NO_RETENTION_FOLDER,
  noRetentionFileOf,
} from '../names.ts'
import { readBounds } from './bounds.ts'
import { Brokers, refusalBy } from './brokers.ts'
import type { Reason } from './brokers.ts'
import { compareMetadata } from './compare-metadata.ts'
import { fetchFrom } from './fetching.ts'
import type { OutOfRange, Wanted } from './fetching.ts'
import type { LocalBroker } from './local-broker.ts'
import { OffsetReader } from './offsets.ts'
import { changeBetween, partitionsIn } from './view.ts'
import type { ClusterView, LedPartition } from './view.ts'

/** With its headers, a response still fits the largest buffer that either side reuses. */
const RESPONSE_BYTES_MAX = 3.75 * 1024 * 1024

const EMPTY_FILE: SourceFile = { version: '', read: () => Promise.resolve(Buffer.alloc(0)) }

interface Layout {
  readonly view: ClusterView
  readonly partitions: ReadonlyMap<string, LedPartition>
}

export class ClusterSource implements Source {
  readonly ancestry: Ancestry = {
    stamps: () => this.#localBroker.stamps(),
    keep: (stamps) => this.#localBroker.keepStamps(stamps),
    compare: async (_, readFile) => {
      const archived = await readFile(METADATA_FILE)
      if (archived === null) return 'rolled back'
      const live = await this.#metadataFile((await this.#view()).version)
      return compareMetadata(decodeMetadataFile(archived), decodeMetadataFile(live))
    },
  }
  readonly #localBroker: LocalBroker
  readonly #nodeId: number
  readonly #brokers: Brokers
  #newest: ClusterView | null = null
  /** As the last reading used it. */
  #layout: Layout | null = null
  #answers: readonly Fetched[] = []

  /** @param nodeId the broker that `home` stands for */
  constructor(io: Io, localBroker: LocalBroker, nodeId: number) {
    this.#localBroker = localBroker
    this.#nodeId = nodeId
    this.#brokers = new Brokers(io, localBroker, nodeId)
  }

  async read(): Promise<Reading> {
    this.#brokers.buffers.trim()
    const view = await this.#view()
    if (this.#layout?.view !== view) this.#layout = { view, partitions: partitionsIn(view) }
    const questions = new OffsetReader(this.#brokers, view)
    const { logs, doubts } = await readBounds(questions, [...this.#layout.partitions.values()])
    const confirmed = doubts.length === 0 ? await this.#confirm(view) : view
    if (typeof confirmed === 'string') doubts.push(confirmed)
    // The later metadata has all that the records rely on, such as the blocks of producer ids.
    const { version, topics } = typeof confirmed === 'string' ? view : confirmed
    const file = { version: String(version), read: () => this.#metadataFile(version) }
    const files = new Map<string, SourceFile>([
      [METADATA_FILE, file],
      [NO_RETENTION_FOLDER, EMPTY_FILE],
    ])
    for (const [topicId, { hasRetention }] of view.topics) {
      if (!hasRetention) files.set(noRetentionFileOf(topicId), EMPTY_FILE)
    }
    for (const [topicId, { name: topic, leaders, erasures }] of topics) {
      for (const token of erasures) {
        const outdates = leaders.map((_, partition) => logNameOf({ topic, topicId, partition }))
        files.set(erasureFileOf(topicId, token), { ...EMPTY_FILE, outdates })
      }
    }
    // While the metadata stays the same, leader epochs tell whether a log has gone back.
    return { version: file.version, doubts, logs, files }
  }

  async fetch(wants: readonly FetchRange[], bytesMax: number): Promise<readonly Fetched[]> {
    for (const answer of this.#answers) {
      if (answer.kind === 'batches') this.#brokers.buffers.release(answer.bytes)
    }
    this.#answers = []
    const { view, partitions } = present(this.#layout, 'A reading comes before a fetch')
    const gone: Fetched[] = []
    const known: Wanted[] = []
    for (const want of wants) {
      const partition = partitions.get(want.log)
      if (partition !== undefined) known.push({ ...partition, want })
      else gone.push({ log: want.log, kind: 'failed', reason: 'its topic was deleted' })
    }
    // Full responses from a few leaders cost less than small ones from all.
    const leadersMax = Math.max(1, Math.floor(bytesMax / RESPONSE_BYTES_MAX))
    const byLeader = [...Map.groupBy(known, ({ leader }) => leader)].slice(0, leadersMax)
    const asked = byLeader.map(([leader, wanted]) =>
      this.#fetchFrom(view, leader, wanted, Math.min(bytesMax, RESPONSE_BYTES_MAX)),
    )
    return (this.#answers = gone.concat(...(await Promise.all(asked))))
  }

  /**
   * Where the leader does not tell, as one of Apache Kafka, a topic without retention has had none.
   * A leader that has restarted or is new says the same, so it is not asked about a topic whose
   * retention has been turned off since the last exact point.
   */
  async expiredEnds(
    logs: readonly string[],
    lastExact: Point | null,
  ): Promise<Map<string, number>> {
    const { view, partitions } = present(this.#layout, 'A reading comes before a point')
    const hasLostRetention = ({ log, topicId }: LedPartition): boolean =>
      view.topics.get(topicId)?.hasRetention === false &&
      lastExact?.files.has(NO_RETENTION_FOLDER) === true &&
      lastExact.logs.has(log) &&
      !lastExact.files.has(noRetentionFileOf(topicId))
    const known = logs
      .flatMap((log) => partitions.get(log) ?? [])
      .filter((it) => !hasLostRetention(it))
    const answers = await new OffsetReader(this.#brokers, view).list(known, 'expiredEnd')
    const ends = new Map<string, number>()
    for (const [{ log, topicId }, answer] of answers) {
      if (typeof answer === 'number') ends.set(log, answer)
      else if (view.topics.get(topicId)?.hasRetention === false) ends.set(log, 0)
    }
    return ends
  }

  markOf(header: BatchHeader): number {
    return header.leaderEpoch
  }

  /** Fails the running requests, and all later ones. */
  close(): void {
    this.#brokers.close()
  }

  async #metadataFile(version: number): Promise<Buffer> {
    const { buffer, byteOffset, length } = await this.#localBroker.metadataFile(version)
    return Buffer.from(buffer, byteOffset, length)
  }

  async #view(): Promise<ClusterView> {
    this.#newest = (await this.#localBroker.view(this.#newest?.version ?? null)) ?? this.#newest
    return present(this.#newest, 'The first call gives a view')
  }

  /**
   * Unmasks a deposed leader, and finds topics that `used` lacks. A broker acts only on metadata
   * that it has, so ours has all that mattered once it has caught up with every broker's.
   *
   * @returns the view after the reading, or a doubt
   */
  async #confirm(used: ClusterView): Promise<ClusterView | string> {
    const peers = [...used.brokers.keys()].filter((id) => id !== this.#nodeId)
    const offsets = await Promise.all(peers.map((id) => this.#metadataOffsetOf(used, id)))
    const silent = offsets.find((offset) => typeof offset === 'string')
    if (silent !== undefined) return `Cannot confirm the leaders: ${silent}`
    if (!(await this.#localBroker.catchUp(Math.max(-1, ...offsets.map(Number))))) {
      return `Cannot confirm the leaders: the metadata of broker ${this.#nodeId} is behind`
    }
    const view = await this.#view()
    const unasked = [...view.brokers.keys()].find((id) => !used.brokers.has(id))
    if (unasked !== undefined) return `Broker ${unasked} joined during the reading`
    return changeBetween(used, view) ?? view
  }

  /** The epoch of the features is the offset of the broker's metadata, also in Apache Kafka. */
  async #metadataOffsetOf(view: ClusterView, brokerId: number): Promise<number | Reason> {
    const answer = await this.#brokers.ask(view, brokerId, (connection) =>
      connection.send(ApiVersionsRequest, ApiVersionsResponse, CLIENT_SOFTWARE, { version: 3 }),
    )
    if (typeof answer === 'string') return answer
    const { errorCode, finalizedFeaturesEpoch } = answer
    return errorCode === 0 ? finalizedFeaturesEpoch : refusalBy(brokerId, errorCode)
  }

  async #fetchFrom(
    view: ClusterView,
    leader: number,
    wanted: readonly Wanted[],
    bytesMax: number,
  ): Promise<Fetched[]> {
    const answers = await this.#brokers.ask(view, leader, (connection) =>
      fetchFrom(connection, wanted, bytesMax),
    )
    if (typeof answers === 'string') {
      return wanted.map(({ log }) => ({ log, kind: 'failed', reason: answers }))
    }
    const outside = answers.flatMap((one) => (one.kind === 'out of range' ? one.wanted : []))
    const starts = await new OffsetReader(this.#brokers, view).list(outside, 'start')
    return answers.map((one) =>
      one.kind === 'out of range' ? explained(one, starts.get(one.wanted)) : one,
    )
  }
}

function explained({ wanted }: OutOfRange, start: number | Reason | undefined): Fetched {
  const { log, leader, want } = wanted
  if (typeof start === 'number' && start > want.offset) return { log, kind: 'removed', start }
  const reason =
    typeof start === 'string' ? start : refusalBy(leader, errorCodes.OFFSET_OUT_OF_RANGE)
  return { log, kind: 'failed', reason }
}
