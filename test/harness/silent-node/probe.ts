/**
 * A light producer that measures how long a cluster acknowledges nothing. It writes to one partition
 * with acks=all, one record at a time.
 *
 * It must measure the cluster, not a client. An ordinary client waits 30 s for a silent leader before
 * it asks anybody else. The probe asks every node for metadata several times a second, believes the
 * highest leader epoch, and gives up on a request after a second or as soon as another node leads.
 */
import { NetworkError, sleep } from '#foundation/io'
import type { Io } from '#foundation/io'
import * as kafka from '#kafka/protocol'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import { NodeConnection, RpcError } from '#kafka/rpc'
import { createTopics } from '#client/admin'

const REQUEST_MS = 1_000
const ADMIN_MS = 10_000
const PATIENCE_MS = 120_000
/** A longer time between two acknowledgements is a stall. */
const STALL_MS = 1_000
/** Each record needs a new block, so the first one notices a full disk. */
const VALUE_BYTES = 4_096

export interface ProbeOptions {
  readonly nodes: readonly { readonly id: number; readonly host: string; readonly port: number }[]
  /** Between two writes. Each node is asked for metadata half as often. */
  readonly pauseMs: number
}

/** What the probe has seen since {@link Probe.mark}. */
export interface Sight {
  readonly elapsedMs: number
  /** The longest time without an acknowledgement, which may still last. */
  readonly longestMs: number
  readonly stalls: number
  /** For how long records have been acknowledged without a stall or a change of the partition. */
  readonly steadyMs: number
  /** A node has named another leader or a smaller in-sync set. */
  readonly hasChanged: boolean
  /** The nodes that were missing from an in-sync set. */
  readonly removed: readonly number[]
  /** All nodes answer, name the same leader, and count each other as in sync. */
  readonly isWhole: boolean
}

interface View {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly isrNodes: readonly number[]
}

const NO_VIEW: View = { leaderId: -1, leaderEpoch: -1, isrNodes: [] }

export class Probe {
  readonly #io: Pick<Io, 'network' | 'clock'>
  readonly #options: ProbeOptions
  /** By purpose and node: a connection answers in order, so a write that waits needs its own. */
  readonly #connections = new Map<string, NodeConnection>()
  readonly #views = new Map<number, View>()
  #newest = NO_VIEW
  #topic = { name: '', topicId: '' }
  #topics = 0
  #loops: Promise<void>[] = []
  #isWriting = false
  /** Ends the wait for the write that is on its way. */
  #giveUp: (nothing: null) => void = () => {}
  /** The number of each acknowledged record, by offset. */
  readonly #acknowledged = new Map<number, number>()
  #seen = seenAt(0)

  constructor(io: Pick<Io, 'network' | 'clock'>, options: ProbeOptions) {
    this.#io = io
    this.#options = options
  }

  /** The id of the active controller. */
  controller(): Promise<number> {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
    return this.#insist('find the active controller', async (node) => {
      const api = [kafka.DescribeQuorumRequest, kafka.DescribeQuorumResponse] as const
      const quorum = (await node.send(...api, { topics })).topics[0]?.partitions[0]
      return quorum?.errorCode === 0 ? quorum.leaderId : null
    })
  }

  /** Creates a topic that the first of `replicas` leads, and writes to it until {@link finish}. */
  async begin(replicas: readonly number[]): Promise<void> {
    this.#topic = await this.#insist('create a topic', async (node) => {
      const name = `probe-${++this.#topics}`
      const [topic] = await createTopics(node, [{ name, assignments: [replicas] }])
      return topic?.errorCode === 0 ? { name, topicId: topic.topicId } : null
    })
    this.#newest = NO_VIEW
    this.#views.clear()
    this.#acknowledged.clear()
    this.#isWriting = true
    this.#loops = [this.#write(), ...this.#options.nodes.map(({ id }) => this.#watch(id))]
    this.mark()
  }

  /** Measures from now on. */
  mark(): void {
    this.#seen = seenAt(this.#nowMs)
  }

  look(): Sight {
    const { markMs, ackMs, unsteadyMs, longestMs, stalls, hasChanged, removed } = this.#seen
    const silentMs = this.#nowMs - ackMs
    const { nodes } = this.#options
    const views = nodes.map(({ id }) => this.#views.get(id) ?? NO_VIEW)
    return {
      elapsedMs: this.#nowMs - markMs,
      longestMs: Math.max(longestMs, silentMs),
      stalls,
      steadyMs: silentMs > STALL_MS ? 0 : Math.max(0, ackMs - unsteadyMs),
      hasChanged,
      removed: [...removed],
      isWhole: views.every(
        (view) => view.isrNodes.length === nodes.length && view.leaderId === this.#newest.leaderId,
      ),
    }
  }

  /** Stops writing, and deletes the topic. Throws unless each acknowledged record was at its offset. */
  async finish(): Promise<number> {
    this.#isWriting = false
    await Promise.all(this.#loops)
    const found = await this.#readAll()
    for (const [offset, number] of this.#acknowledged) {
      if (found[offset] === number) continue
      throw new Error(
        `Record ${number} was acknowledged at offset ${offset}, which has ${found[offset]}`,
      )
    }
    const topics = [{ name: null, topicId: this.#topic.topicId }]
    const api = [kafka.DeleteTopicsRequest, kafka.DeleteTopicsResponse] as const
    await this.#insist('delete the topic', (node) =>
      node.send(...api, { topics, timeoutMs: ADMIN_MS }),
    )
    return this.#acknowledged.size
  }

  get #nowMs(): number {
    return this.#io.clock.monotonicMs()
  }

  async #write(): Promise<void> {
    for (let number = 0; this.#isWriting; number++) {
      const value = Buffer.alloc(VALUE_BYTES)
      value.writeInt32BE(number)
      const records = buildBatch([{ key: null, value, timestampMs: this.#io.clock.wallMs() }])
      const topicData = [{ ...this.#topic, partitionData: [{ index: 0, records }] }]
      const request = { acks: -1, timeoutMs: REQUEST_MS, topicData }
      const answered = this.#ask('write', this.#newest.leaderId, (node) =>
        node.send(kafka.ProduceRequest, kafka.ProduceResponse, request),
      )
      const givenUp = new Promise<null>((resolve) => (this.#giveUp = resolve))
      const answer = await Promise.race([answered, givenUp])
      const result = answer?.responses[0]?.partitionResponses[0]
      if (result?.errorCode === 0) this.#onAcknowledged(result.baseOffset, number)
      await sleep(this.#io.clock, this.#options.pauseMs)
    }
  }

  #onAcknowledged(offset: number, number: number): void {
    if (this.#acknowledged.has(offset)) throw new Error(`Offset ${offset} was acknowledged twice`)
    this.#acknowledged.set(offset, number)
    const seen = this.#seen
    const silentMs = this.#nowMs - seen.ackMs
    seen.ackMs = this.#nowMs
    seen.longestMs = Math.max(seen.longestMs, silentMs)
    if (silentMs <= STALL_MS) return
    seen.stalls += 1
    seen.unsteadyMs = seen.ackMs
  }

  async #watch(id: number): Promise<void> {
    const request = { topics: [{ name: this.#topic.name }], allowAutoTopicCreation: false }
    while (this.#isWriting) {
      const answer = await this.#ask('watch', id, (node) =>
        node.send(kafka.MetadataRequest, kafka.MetadataResponse, request),
      )
      const partition = answer?.topics[0]?.partitions[0]
      if (partition === undefined) this.#views.delete(id)
      else this.#onView(id, partition)
      await sleep(this.#io.clock, 2 * this.#options.pauseMs)
    }
  }

  #onView(id: number, view: View): void {
    this.#views.set(id, view)
    const before = this.#newest
    if (view.leaderEpoch > before.leaderEpoch) this.#newest = view
    const hasMoved = this.#newest.leaderId !== before.leaderId
    const missing = this.#options.nodes.filter((node) => !view.isrNodes.includes(node.id))
    for (const node of missing) this.#seen.removed.add(node.id)
    if (hasMoved) this.#giveUp(null)
    if (hasMoved || (missing.length > 0 && !this.#seen.hasChanged)) {
      this.#seen.hasChanged = true
      this.#seen.unsteadyMs = this.#nowMs
    }
  }

  /** The numbers of all committed records. */
  async #readAll(): Promise<number[]> {
    const numbers: number[] = []
    for (;;) {
      const partitions = [{ partition: 0, fetchOffset: numbers.length, partitionMaxBytes: 2 ** 20 }]
      const topics = [{ topicId: this.#topic.topicId, partitions }]
      const { records, highWatermark } = await this.#insist('read the topic', async (node, id) => {
        // A follower would answer too, with a high watermark that is behind.
        if (id !== this.#newest.leaderId) return null
        const request = { maxWaitMs: 0, minBytes: 0, topics }
        const { responses } = await node.send(kafka.FetchRequest, kafka.FetchResponse, request)
        const partition = responses[0]?.partitions[0]
        return partition?.errorCode === 0 ? partition : null
      })
      const bytes = records ?? Buffer.alloc(0)
      for (const header of wholeBatches(bytes)) {
        for (const { value } of readRecords(bytes, header)) numbers.push(value?.readInt32BE() ?? -1)
      }
      if (numbers.length >= highWatermark) return numbers
    }
  }

  /** Tries one node after the other until `request` returns something. */
  async #insist<T>(
    what: string,
    request: (node: NodeConnection, id: number) => Promise<T | null>,
  ): Promise<T> {
    for (const endMs = this.#nowMs + PATIENCE_MS; this.#nowMs < endMs;) {
      for (const { id } of this.#options.nodes) {
        const answer = await this.#ask('admin', id, (node) => request(node, id))
        if (answer !== null) return answer
      }
      await sleep(this.#io.clock, 100)
    }
    throw new Error(`Cannot ${what}: no node did it within ${PATIENCE_MS} ms`)
  }

  /** Null if there is no such node, or it does not answer in time. */
  async #ask<T>(
    purpose: 'write' | 'watch' | 'admin',
    id: number,
    request: (node: NodeConnection) => Promise<T>,
  ): Promise<T | null> {
    const address = this.#options.nodes.find((node) => node.id === id)
    if (address === undefined) return null
    try {
      let node = this.#connections.get(`${purpose} ${id}`)
      if (node === undefined || node.isClosed) {
        const { network, clock } = this.#io
        const timeoutMs = purpose === 'admin' ? ADMIN_MS : REQUEST_MS
        const connecting = { network, clock, ...address, clientId: 'probe', timeoutMs }
        node = await NodeConnection.connect(connecting)
        this.#connections.set(`${purpose} ${id}`, node)
      }
      return await request(node)
    } catch (error) {
      if (error instanceof RpcError || error instanceof NetworkError) return null
      throw error
    }
  }
}

function seenAt(markMs: number) {
  return {
    markMs,
    ackMs: markMs,
    unsteadyMs: markMs,
    longestMs: 0,
    stalls: 0,
    hasChanged: false,
    removed: new Set<number>(),
  }
}
