/**
 * Power cuts of all nodes that take the end of a topic, and leave the positions of its readers: the
 * topic acknowledges from the page cache, and the coordinators flush.
 *
 * No record that is acknowledged after a cut is hidden from a reader. And none that a reader has
 * finished comes again, so a position goes back only as far as the log has.
 */
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { endOffset } from '../../cluster/transactions/requests.ts'
import { Violation } from '../../violation.ts'
import { addTopic } from '../admin.ts'
import type { Caller, Scene } from '../scene.ts'
import { EVENTS, offsetReader, queueReader } from './readers.ts'
import type { Reader } from './readers.ts'

/** Longer than a lock that a lost answer has left behind. */
const READ_MS_MAX = 45_000

export class LostTailWorkload {
  readonly #scene: Scene
  readonly #caller: Caller
  /** What each reader has finished. */
  readonly #done = new Map<Reader, Set<string>>()
  #valueCount = 0

  constructor(scene: Scene) {
    this.#scene = scene
    this.#caller = scene.caller('lost tail')
  }

  async run(): Promise<void> {
    const [scene, caller] = [this.#scene, this.#caller]
    await addTopic(caller, EVENTS.topic, 1, { 'flush.before.ack': 'false' })
    const readers = [await queueReader(caller, 'auditors'), offsetReader(caller, 'mailers', false)]
    if (scene.profile.transactionVersion !== null) readers.push(offsetReader(caller, 'books', true))
    for (const reader of readers) this.#done.set(reader, new Set())
    await this.#writeAndRead(readers)
    for (let left = scene.profile.lostTails; left > 0; left--) {
      await this.#cutPower()
      // A reader may also meet the log while that is still too short.
      for (const reader of readers) if (caller.prng.chance(0.25)) await this.#turn(reader)
      await this.#writeAndRead(readers)
    }
  }

  async #cutPower(): Promise<void> {
    const scene = this.#scene
    const endBefore = await endOffset(this.#caller, EVENTS, 'uncommitted')
    scene.world.note('nemesis: powerCutAll for a lost tail')
    for (const node of scene.cluster.nodes) node.powerCut()
    if ((await endOffset(this.#caller, EVENTS, 'uncommitted')) < endBefore)
      scene.count('lost tails')
  }

  async #writeAndRead(readers: readonly Reader[]): Promise<void> {
    const { prng } = this.#caller
    const values: string[] = []
    for (let left = prng.int(1, 5); left > 0; left--) values.push(...(await this.#write()))
    for (const reader of readers) {
      const endMs = this.#caller.nowMs + READ_MS_MAX
      let missing = values
      while (missing.length > 0) {
        const got = await this.#turn(reader)
        missing = missing.filter((value) => !got.includes(value))
        if (got.length > 0) continue
        if (this.#caller.nowMs > endMs) {
          throw new Violation('hidden', `${reader.groupId} never gets ${missing.join(', ')}`)
        }
        await this.#caller.pause(500)
      }
    }
  }

  /** Resolves with the values of one batch, which is in the log exactly once or was not acknowledged. */
  async #write(): Promise<string[]> {
    const caller = this.#caller
    const length = caller.prng.int(1, 8)
    const values = Array.from({ length }, () => `event ${this.#valueCount++}`)
    const drafts = values.map((value) => ({ key: null, value: Buffer.from(value) }))
    const records = buildBatch(drafts, { timestampMs: caller.client.process.io.clock.wallMs() })
    const topicData = [{ name: EVENTS.topic, partitionData: [{ index: 0, records }] }]
    const api = [kafka.ProduceRequest, kafka.ProduceResponse] as const
    const request = { acks: -1, timeoutMs: 4_000, topicData }
    const reply = await caller.ask(EVENTS, api, request, { version: 11 })
    const result = reply.kind === 'answer' ? reply.answer.responses[0]?.partitionResponses[0] : null
    if (result?.errorCode === 0) return values
    await caller.backOff()
    return this.#write()
  }

  async #turn(reader: Reader): Promise<string[]> {
    const records = await reader.turn()
    const done = this.#done.get(reader)
    for (const { value, isDone } of records) {
      if (done?.has(value))
        throw new Violation('done is done', `${reader.groupId} gets ${value} again`)
      if (isDone) done?.add(value)
    }
    return records.map(({ value }) => value)
  }
}
