/**
 * A producer, two members of a consumer group and two of a share group, which check what they are
 * told. The consumers count: each reads the committed offset of a partition, and commits the next.
 */
import { setTimeout as sleep } from 'node:timers/promises'

import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import { alterConfigs, committedOffsets } from '#client/admin'
import { consumeAsQueue } from '#client/consumer'
import type { AcquiredBatch, Verdict } from '#client/consumer'
import { sendBatches } from '#client/producer'
import { Membership } from '../../src/client/consumer/membership.ts'
import { commitOffsets } from '../../src/client/offsets/commit.ts'
import { TestClient } from '../harness/client.ts'
import { describeError, eventually } from '../harness/eventually.ts'

const TOPIC = 'jobs'
const CONSUMER_GROUP = 'counters'
const SHARE_GROUP = 'workers'
const PARTITIONS = [0, 1, 2]
const BATCH_RECORDS = 10
const RELEASE_CHANCE = 0.05
const REQUEST_MS = 10_000
const PATIENCE_MS = 180_000

/** What the clients have been told about one partition. */
class Book {
  /** The end of the records that were acknowledged to the producer. */
  writtenEnd = 0
  /** The highest offset whose commit was acknowledged. */
  committed = 0
  /** The offsets that a member has accepted, and those of them that the leader has confirmed. */
  readonly accepted = new Set<number>()
  readonly confirmed = new Set<number>()
}

export class GroupLoad {
  readonly #bootstrap: string
  readonly #rate: number
  readonly #random: () => number
  readonly #books = PARTITIONS.map(() => new Book())
  readonly #clients: TestClient[] = []
  readonly #loops: Promise<void>[] = []
  readonly #problems: string[] = []
  readonly #stop = new AbortController()
  #isWriting = true
  #redeliveries = 0
  /** The last error that a client took for a passing one. */
  #lastTrouble = 'none'

  /** @param rate records a second at most */
  constructor(bootstrap: string, rate: number, random: () => number) {
    this.#bootstrap = bootstrap
    this.#rate = rate
    this.#random = random
  }

  async start(): Promise<void> {
    const admin = this.#client()
    await admin.createTopic(TOPIC, { partitions: PARTITIONS.length })
    const settings = [
      { name: 'share.auto.offset.reset', value: 'earliest' },
      { name: 'share.delivery.count.limit', value: '10' },
    ]
    await alterConfigs(admin, { kind: 'group', name: SHARE_GROUP }, settings, false)
    const loops = [this.#write(), this.#count(), this.#count(), this.#work(), this.#work()]
    for (const loop of loops) {
      this.#loops.push(loop.catch((error) => void this.#problems.push(describeError(error))))
    }
  }

  /** Waits for a new commit, and the acceptance of a new record, in each partition. */
  async progress(): Promise<void> {
    const before = this.#books.map(({ committed, writtenEnd }) => ({ committed, writtenEnd }))
    await this.#until(({ committed, confirmed }, partition) => {
      const { committed: old = 0, writtenEnd = 0 } = before[partition] ?? {}
      // An answer that was on its way at the cut makes one step.
      if (committed < old + 2) return 'no new commit'
      const isNew = (offset: number): boolean => offset >= writtenEnd + 2 * BATCH_RECORDS
      return [...confirmed].some(isNew) ? null : 'no new record is accepted'
    })
  }

  /** Stops writing, waits until every record is accepted, and resolves with the figures. */
  async finish(): Promise<string> {
    this.#isWriting = false
    await this.#until(({ writtenEnd, accepted }) => {
      for (let offset = 0; offset < writtenEnd; offset++) {
        if (!accepted.has(offset)) return `offset ${offset} of ${writtenEnd} is skipped`
      }
      return null
    })
    const sum = (of: (book: Book) => number): number => this.#books.reduce((n, it) => n + of(it), 0)
    const accepts = `${sum((it) => it.accepted.size)} records accepted (${sum((it) => it.confirmed.size)} confirmed)`
    return `${sum((it) => it.committed)} commits, ${accepts}, ${this.#redeliveries} redeliveries`
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    await Promise.all(this.#clients.map((client) => client.close()))
  }

  /** Waits until no partition misses anything. Throws at once what a client has found wrong. */
  async #until(missing: (book: Book, partition: number) => string | null): Promise<void> {
    const look = (): true => {
      for (const [partition, book] of this.#books.entries()) {
        const what = this.#problems.length === 0 ? missing(book, partition) : null
        if (what !== null) throw new Error(`partition ${partition}: ${what} (${this.#lastTrouble})`)
      }
      return true
    }
    await eventually('both groups', look, PATIENCE_MS)
    if (this.#problems.length > 0) throw new Error(this.#problems.slice(0, 10).join('\n'))
  }

  async #write(): Promise<void> {
    const client = this.#client()
    const drafts = Array.from({ length: BATCH_RECORDS }, () => ({
      key: null,
      value: Buffer.alloc(100),
    }))
    while (this.#isWriting && !this.#stop.signal.aborted) {
      await this.#try(async () => {
        const topic = await client.topic(TOPIC)
        for (const { partitionIndex: partition, leaderId } of topic.partitions) {
          const batches = [{ partition, batch: buildBatch(drafts, { timestampMs: Date.now() }) }]
          const [result] = await sendBatches(
            await client.node(leaderId),
            topic,
            batches,
            -1,
            REQUEST_MS,
          )
          checkError(result?.errorCode ?? -1, 'write')
          const book = this.#book(partition)
          const offset = result?.baseOffset ?? -1
          if (offset < book.writtenEnd)
            this.#problems.push(`${partition}@${offset} is written anew`)
          book.writtenEnd = offset + BATCH_RECORDS
        }
      })
      await sleep((1000 * BATCH_RECORDS * PARTITIONS.length) / this.#rate)
    }
  }

  async #count(): Promise<void> {
    const client = this.#client()
    const member = new Membership(client, 'consumer', this.#membership(CONSUMER_GROUP))
    while (!this.#stop.signal.aborted) {
      const { partitions, changedSignal } = member.acceptAssignment()
      while (!changedSignal.aborted && !this.#stop.signal.aborted) {
        for (const { partition } of partitions) {
          await this.#try(() => this.#commitNext(client, member, partition))
        }
        await sleep(5)
      }
    }
    await member.leave()
  }

  async #commitNext(client: TestClient, member: Membership, partition: number): Promise<void> {
    const book = this.#book(partition)
    const promised = book.committed
    const [found] = await committedOffsets(client, CONSUMER_GROUP, [{ topic: TOPIC, partition }])
    const offset = Math.max(0, found?.offset ?? 0)
    if (offset < promised) {
      this.#problems.push(`partition ${partition} is at ${offset}, and ${promised} was committed`)
    }
    const node = await client.coordinator(CONSUMER_GROUP, 'commits')
    const self = { groupId: CONSUMER_GROUP, memberId: member.memberId, generationId: member.epoch }
    const [result] = await commitOffsets(node, self, [
      { topic: TOPIC, partition, offset: offset + 1 },
    ])
    checkError(result?.errorCode ?? -1, 'commit')
    book.committed = offset + 1
  }

  #work(): Promise<void> {
    return consumeAsQueue(this.#client(), {
      ...this.#membership(SHARE_GROUP),
      signal: this.#stop.signal,
      stopsAtEnd: false,
      take: (batch) => Promise.resolve(this.#judge(batch)),
      onAcknowledged: (records, error) => {
        for (const { partition, offset, verdict } of error === null ? records : []) {
          if (verdict === 'accept') this.#book(partition).confirmed.add(offset)
        }
      },
    })
  }

  #judge({ source: { partition }, records, deliveryCount }: AcquiredBatch): Verdict[] {
    const { accepted, confirmed } = this.#book(partition)
    if (deliveryCount > 1) this.#redeliveries += records.length
    return records.map(({ offset }) => {
      if (confirmed.has(offset))
        this.#problems.push(`${partition}@${offset} was accepted, and is back`)
      if (deliveryCount === 1 && this.#random() < RELEASE_CHANCE) return 'release'
      accepted.add(offset)
      return 'accept'
    })
  }

  #membership(groupId: string) {
    return { groupId, topics: [TOPIC], warn: (text: string) => void (this.#lastTrouble = text) }
  }

  /** Requests fail while the nodes are down. {@link progress} notices if they go on failing. */
  async #try(request: () => Promise<void>): Promise<void> {
    try {
      await request()
    } catch (error) {
      this.#lastTrouble = describeError(error)
      await sleep(100)
    }
  }

  #book(partition: number): Book {
    return this.#books[partition] as Book
  }

  #client(): TestClient {
    const client = new TestClient(this.#bootstrap, REQUEST_MS)
    this.#clients.push(client)
    return client
  }
}
