/**
 * The share group: producers of jobs, and members that come and go.
 *
 * At all times, a record is locked for one member, is not delivered beyond its limit, and never again
 * once the leader has acknowledged its acceptance or rejection. With read_committed, no record of an
 * open or aborted transaction is delivered. After the faults no record stays locked, each one is
 * accepted or dead, and each dead one has its dead letter.
 */
import type { TopicPartition } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { endOffset, fetchRecords } from '../../cluster/transactions/requests.ts'
import { DEAD_LETTERS, JOBS, keyOf, SHARE_GROUP } from '../scene.ts'
import type { Caller, Scene } from '../scene.ts'
import { Transactor } from '../transactor.ts'
import { Jobs } from './jobs.ts'
import type { Job } from './jobs.ts'
import { COORDINATOR, ShareMember } from './member.ts'

const POISON_CHANCE = 0.06

export class ShareWorkload {
  readonly #scene: Scene
  readonly #jobs: Jobs
  readonly #caller: Caller
  readonly #members = new Set<ShareMember>()
  /** The time of the last call for rest, after which each partition has got one more record. */
  #probedMs = -1
  #letterCount = 0

  constructor(scene: Scene) {
    this.#scene = scene
    this.#jobs = new Jobs(scene.profile.shares)
    this.#caller = scene.caller('producer')
  }

  /** Resolves when the faults have ended and the producers have stopped. The members go on. */
  async run(): Promise<void> {
    const scene = this.#scene
    const { shares, transactionVersion } = scene.profile
    for (let index = 0; index < shares.members; index++) scene.spawn(this.#occupy(index))
    await Promise.all([this.#produce(), transactionVersion === null ? null : this.#transact()])
  }

  /** Null if the group has finished with all records, and one written after `sinceMs`. Throws Violation. */
  async whatIsMissing(sinceMs: number): Promise<string | null> {
    const partitions = this.#scene.partitionsOf(JOBS)
    // The group cannot finish the new records without showing what it remembers of the old ones.
    if (this.#probedMs < sinceMs) {
      for (const to of partitions)
        if (!(await this.#write(to, 1))) return `${keyOf(to)} is not written`
      this.#probedMs = sinceMs
    }
    const members = [...this.#members]
    if (members.length < this.#scene.profile.shares.members) return 'a worker is away'
    const idle = members.find(({ heardMs, assigned }) => heardMs < sinceMs || assigned.size === 0)
    if (idle !== undefined) return `${idle.name} has no partition`
    const missing = await this.#whatIsUnfinished(partitions)
    if (missing === null) await this.#check(partitions)
    return missing
  }

  async #occupy(index: number): Promise<void> {
    const beater = this.#scene.caller(`worker ${index} heartbeats`)
    const worker = this.#scene.caller(`worker ${index}`)
    for (let life = 0; ; life++) {
      await beater.pause(0, 500)
      const member = new ShareMember(`worker ${index}.${life}`, beater, worker, this.#jobs)
      this.#members.add(member)
      await member.live()
      this.#members.delete(member)
    }
  }

  async #produce(): Promise<void> {
    const caller = this.#caller
    while (!this.#scene.isCalm) {
      await this.#write(caller.prng.pick(this.#scene.partitionsOf(JOBS)), caller.prng.int(1, 6))
      await caller.pause(100, 1_300)
    }
  }

  /** Sends one batch, and only once, so that no value is in the log twice. */
  async #write(to: TopicPartition, count: number): Promise<boolean> {
    const caller = this.#caller
    const drafts = Array.from({ length: count }, () => {
      const job = this.#jobs.create(keyOf(to), caller.nowMs, caller.dares(POISON_CHANCE), true)
      return { key: null, value: Buffer.from(job.value) }
    })
    const records = buildBatch(drafts, { timestampMs: caller.client.process.io.clock.wallMs() })
    const topicData = [{ name: to.topic, partitionData: [{ index: to.partition, records }] }]
    const request = { acks: -1, timeoutMs: 4_000, topicData }
    const api = [kafka.ProduceRequest, kafka.ProduceResponse] as const
    const reply = await caller.ask(to, api, request, { version: 11 })
    const result = reply.kind === 'answer' ? reply.answer.responses[0]?.partitionResponses[0] : null
    if (result?.errorCode !== 0) await caller.backOff()
    return result?.errorCode === 0
  }

  async #transact(): Promise<void> {
    const scene = this.#scene
    const caller = scene.caller('transactional producer')
    const { prng } = caller
    const transactor = new Transactor(caller, 'jobs')
    while (!scene.isCalm) {
      const producer = await transactor.begin()
      const jobs: Job[] = []
      let errorCode = 0
      for (let left = prng.int(1, 3); left > 0 && errorCode === 0; left--) {
        const to = prng.pick(scene.partitionsOf(JOBS))
        const job = this.#jobs.create(keyOf(to), caller.nowMs, false, false)
        jobs.push(job)
        errorCode = await producer.send(to, job.value)
        await caller.pause(0, 300)
      }
      const commits = errorCode === 0 && prng.chance(0.5)
      for (const job of jobs) job.mayBeCommitted = commits
      await transactor.end(commits ? 'commit' : 'abort')
      if (!commits && scene.profile.shares.isReadCommitted)
        scene.count('aborted records', jobs.length)
      await caller.pause(200, 1_500)
    }
  }

  async #whatIsUnfinished(partitions: readonly TopicPartition[]): Promise<string | null> {
    const caller = this.#caller
    const topics = [{ topicName: JOBS, partitions: partitions.map(({ partition }) => partition) }]
    const reply = await caller.ask(
      COORDINATOR,
      [kafka.DescribeShareGroupOffsetsRequest, kafka.DescribeShareGroupOffsetsResponse],
      { groups: [{ groupId: SHARE_GROUP, topics }] },
    )
    const group = reply.kind === 'answer' ? reply.answer.groups[0] : undefined
    if (group?.errorCode !== 0) {
      await caller.refresh()
      return `the share group's offsets cannot be described (${group?.errorCode})`
    }
    for (const to of partitions) {
      const found = group.topics[0]?.partitions.find((one) => one.partitionIndex === to.partition)
      const end = await endOffset(caller, to, 'uncommitted')
      if (found?.errorCode === 0 && found.startOffset >= end) continue
      return `${keyOf(to)} is finished up to ${found?.startOffset} of ${end} (${found?.errorCode})`
    }
    return null
  }

  async #check(partitions: readonly TopicPartition[]): Promise<void> {
    const { hasDeadLetters, isReadCommitted } = this.#scene.profile.shares
    const letters = hasDeadLetters ? await this.#read({ topic: DEAD_LETTERS, partition: 0 }, 0) : []
    const sources = letters.map(({ headers }) => {
      const text = (name: string): string =>
        String(headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value)
      return { key: `${text('topic')}:${text('partition')}`, offset: Number(text('offset')) }
    })
    for (const from of partitions) {
      const key = keyOf(from)
      const records = await this.#read(from, isReadCommitted ? 1 : 0)
      const values = new Map(records.map(({ offset, value }) => [offset, String(value)]))
      const dead = new Set(sources.filter((one) => one.key === key).map(({ offset }) => offset))
      this.#jobs.checkFinished(key, values, hasDeadLetters ? dead : null)
    }
    this.#scene.count('dead letters', letters.length - this.#letterCount)
    this.#letterCount = letters.length
  }

  async #read(from: TopicPartition, isolationLevel: number): Promise<RecordView[]> {
    const end = await endOffset(this.#caller, from, 'uncommitted')
    const all: RecordView[] = []
    for (let offset = 0; offset < end;) {
      const options = { isolationLevel, maxWaitMs: 500 }
      const { records, offsetEnd } = await fetchRecords(this.#caller, from, offset, options)
      all.push(...records)
      offset = offsetEnd
    }
    return all
  }
}
