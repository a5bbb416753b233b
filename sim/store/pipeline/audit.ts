/** Compares the model with the topics, as consumers find them. */
import type { InboxRecord } from '#libraries/store'
import { partitionOfKey } from '../../../src/client/producer/partitioner.ts'
import { check, checkEqual } from '../checks.ts'
import { isOrdered } from './model.ts'
import type { Message } from './model.ts'
import { OrderAudit } from './order.ts'
import type { PipelineScene } from './scene.ts'
import { INPUT, NAME_HEADER, OUTPUT } from './tables.ts'
import { headerOf, OUTPUT_PARTITIONS, textOf } from './topics.ts'
import type { Topics } from './topics.ts'

/** A seek back to a record that the store has applied. The model cannot tell when it is stored. */
export interface Seek {
  readonly partition: number
  readonly offset: number
  isConfirmed: boolean
}

export class Audit {
  seek: Seek | null = null
  /** All that a consumer has found in the output. */
  readonly published = new Set<Message>()
  readonly #order: OrderAudit
  readonly #scene: PipelineScene
  readonly #topics: Topics
  readonly #losesEnds: boolean
  readonly #passedOver = new Set<string>()
  /** Those of an output that has been deleted. */
  #publishedEarlier: readonly Message[] = []

  constructor(scene: PipelineScene, topics: Topics, losesEnds: boolean) {
    this.#scene = scene
    this.#order = new OrderAudit(scene)
    this.#topics = topics
    this.#losesEnds = losesEnds
  }

  /** The input's records that have not been applied by now must never be. */
  async passOver(): Promise<void> {
    const applied = new Set(this.#scene.model.applied.map(textOf))
    for (const text of (await this.#topics.read(INPUT)).flat().map(textOf))
      if (!applied.has(text)) this.#passedOver.add(text)
  }

  /** Notes what the inbox can read from now on. Records that may be lost again prove nothing. */
  async noteStableEnds(): Promise<void> {
    const found = this.#losesEnds ? null : await this.#topics.findStableEnds()
    if (found !== null) this.#order.noteStableEnds(found.ends, found.wallMs)
  }

  /** Call it when all is checked, before the input's records are deleted. */
  forgetInput(): void {
    this.#scene.model.applied.length = 0
    this.seek = null
    this.#order.forget()
  }

  forgetOutput(): void {
    this.#publishedEarlier = [...this.published]
  }

  /**
   * Checks what has been applied, and says what has not been yet.
   *
   * @param lastOffsets by partition, that of a record which is committed
   */
  async checkInput(lastOffsets: readonly number[]): Promise<string | null> {
    const applied = [...this.#scene.model.applied]
    const missing = (await this.#topics.read(INPUT)).map((records, partition) => {
      if ((records.at(-1)?.offset ?? -1) < (lastOffsets[partition] ?? 0))
        return `partition ${partition} does not show its last record`
      const own = applied.filter((it) => it.partition === partition)
      return this.#checkPartition(partition, records, own.map(textOf))
    })
    if (this.#scene.isOrdered) this.#order.check()
    return missing.find((it) => it !== null) ?? null
  }

  async checkOutput(): Promise<void> {
    const { model } = this.#scene
    const found = new Set(this.#publishedEarlier)
    for (const records of await this.#topics.read(OUTPUT)) {
      const before: Message[] = []
      for (const record of records) {
        const message = this.#messageOf(record)
        check(!found.has(message), 'published twice', `${message.name} is at ${textOf(record)}`)
        found.add(message)
        const index = model.sent.indexOf(message)
        const later = before.find((it) => isOrdered(message, it) && model.sent.indexOf(it) > index)
        check(!later, 'key order', `${message.name} is published after ${later?.name}`)
        before.push(message)
      }
    }
    for (const message of this.published)
      check(found.has(message), 'lost message', `${message.name} has left the topic`)
    for (const message of found) {
      if (this.published.has(message)) continue
      this.published.add(message)
      this.#scene.host.count('published messages')
    }
  }

  #checkPartition(partition: number, log: readonly InboxRecord[], applied: readonly string[]) {
    const wanted = log.filter((it) => !this.#passedOver.has(textOf(it)))
    const indexes = new Map(wanted.map((it, index) => [textOf(it), index]))
    const lost = new Set<string>()
    let seek = this.seek?.partition === partition ? this.seek : null
    let next = 0
    for (const text of applied) {
      const index = indexes.get(text)
      if (index === undefined) {
        const mayBeLost = this.#losesEnds && !this.#passedOver.has(text)
        check(mayBeLost, 'wrong record', `${text} is applied`)
        check(!lost.has(text), 'applied twice', text)
        lost.add(text)
        continue
      }
      if (index < next && wanted[index]?.offset === seek?.offset) seek = null
      else if (index < next) check(false, 'applied twice', text)
      else check(index === next, 'skipped record', `${text} follows ${wanted[next - 1]?.offset}`)
      next = index + 1
    }
    if (next < wanted.length) return `${partition}@${wanted[next]?.offset} is not applied`
    const report = `log.inbox.rewound: Partition ${partition} `
    const isReported = this.#scene.reports.some((it) => it.startsWith(report))
    check(lost.size === 0 || isReported, 'report', `none says that ${[...lost][0]} is lost`)
    return seek?.isConfirmed ? 'the seek has had no effect' : null
  }

  #messageOf(record: InboxRecord): Message {
    const scene = this.#scene
    const text = record.value?.toString()
    const message = scene.model.message(
      text?.replaceAll('"', '') ?? headerOf(record, NAME_HEADER) ?? '',
    )
    const { outbox, id, name, form, key } = message
    scene.model.seen(message.sender)
    scene.checkDue(message, 'is published')
    check(message.fate !== 'cancelled', 'cancel', `${name} is published all the same`)
    message.wasHandled = true
    const value = { json: `"${name}"`, bytes: name, null: undefined }[form]
    const partition =
      key === undefined ? record.partition : partitionOfKey(Buffer.from(key), OUTPUT_PARTITIONS)
    checkEqual(
      'messages',
      ['events', headerOf(record, 'hw.id'), record.key?.toString(), text, record.partition],
      [outbox, id, key, value, partition],
    )
    return message
  }
}
