/** A topic with one partition: its client, which writes and commits, and what must survive a power cut. */
import type { TopicPartition } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { Violation } from '../../violation.ts'
import { checkTrouble } from '../operation.ts'
import { endOffset, fetchRecords, stableOffset, startOffset } from '../transactions/requests.ts'
import { groupShard } from '../transactions/router.ts'
import type { Router } from '../transactions/router.ts'
import { GROUP } from './scene.ts'
import type { Scene } from './scene.ts'

interface Acknowledged {
  readonly offset: number
  readonly value: string
  /** Why it must survive, which names the checker. Null: a power cut may take it. */
  reason: 'was on disk' | 'flush promised' | null
}

/** All that ends when the topic is deleted. */
class Shadow {
  readonly sent = new Set<string>()
  records: Acknowledged[] = []
  /** DeleteRecords has been acknowledged up to here. */
  logStart = 0
  /** Acknowledged commits, each with the end of the coordinator's log at that time. */
  commits: { readonly offset: number; readonly logEnd: number }[] = []
  /** The group's last offset that was on disk or promised to be, and the last one that was sent. */
  committedMin = -1
  committedMax = -1
}

export class Topic implements TopicPartition {
  readonly topic: string
  readonly partition = 0
  shadow = new Shadow()
  readonly #scene: Scene
  readonly #router: Router
  #valueCount = 0
  #isStopped = false
  #writing = Promise.resolve()

  constructor(scene: Scene, name: string) {
    this.topic = name
    this.#scene = scene
    this.#router = scene.router(name)
  }

  /** No power cut may take a record below this offset. */
  get safeEnd(): number {
    return (this.shadow.records.findLast(({ reason }) => reason !== null)?.offset ?? -1) + 1
  }

  /** Writes and commits until the next power cut. */
  start(pauseMs: () => number): void {
    this.#isStopped = false
    this.#writing = this.#write(pauseMs)
    this.#scene.spawn(this.#writing)
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#writing
  }

  deleted(): void {
    this.shadow = new Shadow()
  }

  noteWhatIsOnDisk(): void {
    const { shadow } = this
    const durableEnd = this.#scene.durableEndOf(this)
    for (const record of shadow.records)
      if (record.offset < durableEnd) record.reason = 'was on disk'
    const commitsEnd = this.#scene.durableEndOf(groupShard(GROUP))
    const commit = shadow.commits.findLast(({ logEnd }) => logEnd <= commitsEnd)
    shadow.committedMin = Math.max(shadow.committedMin, commit?.offset ?? -1)
  }

  async checkOffset(): Promise<void> {
    const { committedMin, committedMax } = this.shadow
    const offset = Number(await stableOffset(this.#router, GROUP, this))
    const found = `the group's offset in ${this.topic} is ${offset}`
    if (offset < committedMin) throw new Violation('was on disk', `${found}, not ${committedMin}`)
    if (offset > committedMax) throw new Violation('stays done', `${found}, of a deleted topic`)
    this.shadow.commits = []
    if (committedMin >= 0) this.#scene.count('offsets that had to survive')
  }

  /** Also forgets the records that the cut was allowed to take. */
  async checkRecords(): Promise<void> {
    const { shadow, topic } = this
    await this.#router.refresh()
    const start = await startOffset(this.#router, this)
    const values = await this.#readFrom(start)
    const due = shadow.records.filter(({ offset }) => offset >= shadow.logStart)
    const lost = due.filter(({ offset, value }) => values.get(offset) !== value)
    for (const { offset, reason } of lost) {
      if (reason === null) continue
      const count = `${lost.length} of ${due.length} records`
      throw new Violation(reason, `${topic} has lost ${count}, from offset ${offset}`)
    }
    if (start < shadow.logStart) {
      throw new Violation('stays done', `${topic} starts at ${start}, not at ${shadow.logStart}`)
    }
    const stranger = [...values.values()].find((value) => !shadow.sent.has(value))
    if (stranger !== undefined) throw new Violation('stays done', `${stranger} is back`)
    shadow.records = shadow.records.filter((record) => !lost.includes(record))
    this.#scene.count('records that had to survive', due.filter(({ reason }) => reason).length)
    this.#scene.count('unflushed records that were lost', lost.length)
  }

  async #readFrom(start: number): Promise<Map<number, string>> {
    const values = new Map<number, string>()
    const end = await endOffset(this.#router, this, 'uncommitted')
    for (let next = start; next < end;) {
      const { records, offsetEnd } = await fetchRecords(this.#router, this, next, {
        maxWaitMs: 500,
      })
      for (const { offset, value } of records) values.set(offset, String(value))
      next = offsetEnd
    }
    return values
  }

  async #write(pauseMs: () => number): Promise<void> {
    while (!this.#isStopped && !this.#scene.isCut) {
      await this.#produce()
      if (this.safeEnd > this.shadow.committedMax + 2 && !this.#scene.isCut) await this.#commit()
      await this.#router.client.sleep(pauseMs())
    }
  }

  async #produce(): Promise<void> {
    const [scene, { client }] = [this.#scene, this.#router]
    const leader = scene.stateOf(this)?.leader ?? -1
    if (leader < 0) return
    const value = `${this.topic} ${this.#valueCount++}`
    this.shadow.sent.add(value)
    const timestampMs = client.process.io.clock.wallMs()
    const records = buildBatch([{ key: null, value: Buffer.from(value) }], { timestampMs })
    const topicData = [{ name: this.topic, partitionData: [{ index: 0, records }] }]
    const wasPromised = scene.promisesFlush(this)
    const api = [kafka.ProduceRequest, kafka.ProduceResponse] as const
    const request = { acks: -1, timeoutMs: 3_000, topicData }
    const reply = await client.send(leader, ...api, request, { version: 11 })
    const result = reply.kind === 'answer' && reply.answer.responses[0]?.partitionResponses[0]
    if (!result) return
    if (result.errorCode !== 0) return checkTrouble('Produce', result.errorCode)
    const isPromised = wasPromised && !scene.isCut && scene.promisesFlush(this)
    const reason = isPromised ? 'flush promised' : null
    scene.world.note(`${this.topic}: offset ${result.baseOffset} is acknowledged (${reason})`)
    this.shadow.records.push({ offset: result.baseOffset, value, reason })
  }

  /** Commits only what must survive, because a group rewinds with a log that loses its end. */
  async #commit(): Promise<void> {
    const [scene, offset] = [this.#scene, this.safeEnd]
    const coordinator = scene.stateOf(groupShard(GROUP))?.leader ?? -1
    if (coordinator < 0) return
    this.shadow.committedMax = offset
    const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: null }]
    const api = [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse] as const
    const request = { groupId: GROUP, memberId: '', topics: [{ name: this.topic, partitions }] }
    const wasPromised = scene.promisesFlush(groupShard(GROUP))
    const reply = await this.#router.client.send(coordinator, ...api, request, { version: 9 })
    const result = reply.kind === 'answer' && reply.answer.topics[0]?.partitions[0]
    if (!result) return
    if (result.errorCode !== 0) return checkTrouble('OffsetCommit', result.errorCode)
    if (wasPromised && !scene.isCut && scene.promisesFlush(groupShard(GROUP)))
      this.shadow.committedMin = offset
    this.shadow.commits.push({ offset, logEnd: scene.logEndOf(groupShard(GROUP)) })
  }
}
