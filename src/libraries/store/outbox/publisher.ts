/**
 * Publishes the messages of one outbox to a topic, each once. The README says why that holds.
 *
 * Each batch has a random mark. A row of the store says which messages the mark stands for, and the
 * Kafka transaction that writes them commits the mark. So the next holder learns whether they were sent.
 */
import { retryDelayMs } from '#foundation/base'
import { within } from '#foundation/io'
import { messageOfThrown } from '../errors.ts'
import { ERRORS_TABLE } from '../format.ts'
import { Loop, RETRY_MS } from '../loop.ts'
import type { ServiceContext } from '../problems.ts'
import type { OutgoingRecord, Topics, TopicWriter } from '../topics.ts'
import type { OwnTransaction } from '../transaction.ts'
import { recordIn } from './envelope.ts'
import {
  BATCHES_TABLE,
  DONE_TABLE,
  ID_HEADER,
  LACKS_DONE,
  messageTables,
  outboxTable,
  parseMessageKey,
} from './format.ts'
import type { Lease } from './lease.ts'
import { Messages } from './messages.ts'

/** The bytes stay below a topic's default limit for a batch, even if all go to one partition. */
const BATCH_MAX = { count: 8192, bytes: 900_000 }
/** About what a record has besides its envelope: the header with its id, and its lengths. */
const RECORD_BYTES = 64
const CLOSE_WAIT_MS = 5000
/** With these a topic refuses a record or a batch for what it is, so a smaller batch may pass. */
const REFUSALS: readonly unknown[] = [
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
]

interface Session {
  readonly writer: TopicWriter
  /** The outbox's row in {@link BATCHES_TABLE}, as this session has found or written it. */
  batchText: string | undefined
  /** The rows up to this key are in the topic. */
  publishedLast: string
}

export class Publisher {
  readonly #context: ServiceContext
  readonly #topic: string
  readonly #topics: () => Promise<Topics>
  readonly #lease: Lease
  readonly #loop: Loop
  #session: Session | null = null
  #round: Promise<void> | null = null
  #countMax = BATCH_MAX.count
  /** The rows of the batch that is being published. */
  #keys: string[] = []
  #failureCount = 0
  /** After a failure: when to try again, unless the first message is another by then. */
  #retry = { atMs: 0, key: '' }

  constructor(context: ServiceContext, topic: string, topics: () => Promise<Topics>, lease: Lease) {
    this.#context = context
    this.#topic = topic
    this.#topics = topics
    this.#lease = lease
    this.#loop = new Loop(context, () => this.#step())
  }

  /** It never rejects. */
  async close(): Promise<void> {
    const { io, machine } = this.#context
    this.#loop.stop()
    const finish = async (): Promise<void> => {
      await this.#round
      // If this fails, the next holder deletes them.
      if (this.#session !== null) await this.#deletePublished(this.#session).catch(() => {})
    }
    await within(io.clock, CLOSE_WAIT_MS, finish())
    await this.#lease.close(machine)
  }

  #step(): number {
    const { machine, io, name } = this.#context
    const lease = this.#lease
    const { wake } = this.#loop
    lease.noticeSnapshot(machine.state, machine.appliedEnd)
    if (this.#round !== null) return lease.maintain(machine, lease.isHeld, wake)
    const [key] = new Messages(machine.state, name).after('').next().value ?? []
    const mustWait = key === this.#retry.key && io.clock.monotonicMs() < this.#retry.atMs
    const isDue = key !== undefined && !mustWait
    if (isDue && lease.isHeld) {
      this.#round = this.#attempt(key).finally(() => {
        this.#round = null
        wake()
      })
    }
    const nextMs = lease.maintain(machine, isDue, wake, !mustWait)
    return mustWait ? Math.min(nextMs, this.#retry.atMs) : nextMs
  }

  async #attempt(firstKey: string): Promise<void> {
    this.#keys = []
    try {
      const { tables } = this.#context.machine.state
      if (tables.get(DONE_TABLE)?.get(this.#context.name) !== undefined)
        throw new Error(`${LACKS_DONE}. An outbox to a topic has none, so give it a new name`)
      if (this.#session === null || this.#session.batchText !== this.#batchText())
        this.#session = await this.#open()
      if (!this.#loop.isStopped) await this.#publish(this.#session)
      this.#failureCount = 0
    } catch (error) {
      this.#session = null
      this.#onFailure(firstKey, error)
    }
  }

  #batchText(): string | undefined {
    const { machine, name } = this.#context
    return machine.state.tables.get(BATCHES_TABLE)?.get(name)
  }

  async #open(): Promise<Session> {
    const { machine, name } = this.#context
    await machine.sync()
    // Before the fence: only then is the writer of this row fenced, and the mark its last word.
    const batchText = this.#batchText()
    const writer = await (await this.#topics()).openWriter(name, this.#topic)
    const batch = JSON.parse(batchText ?? 'null') as { mark: string; last: string } | null
    return { writer, batchText, publishedLast: batch?.mark === writer.mark ? batch.last : '' }
  }

  /** While Kafka takes a batch, one transaction of the store deletes the one before, and names this one. */
  async #publish(session: Session): Promise<void> {
    const { io, name, transactor } = this.#context
    const records = this.#nextBatch(session.publishedLast)
    const last = this.#keys.at(-1)
    if (last === undefined) return this.#deletePublished(session)
    const mark = Buffer.from(io.entropy.randomBytes(16)).toString('hex')
    const batchText = JSON.stringify({ mark, last })
    const named = transactor.transactOwn((own) => {
      if (own.get(BATCHES_TABLE, name) !== session.batchText)
        throw new Error('Another instance publishes it too')
      this.#delete(own, session.publishedLast)
      own.put(BATCHES_TABLE, name, batchText)
    })
    const published = session.writer.publish(records, mark, named)
    await Promise.allSettled([named, published])
    await published
    session.batchText = batchText
    session.publishedLast = last
    this.#countMax = Math.min(BATCH_MAX.count, 2 * this.#countMax)
  }

  #nextBatch(afterKey: string): OutgoingRecord[] {
    const { machine, name } = this.#context
    const records: OutgoingRecord[] = []
    let sizeBytes = 0
    for (const [key, text] of new Messages(machine.state, name).after(afterKey)) {
      sizeBytes += RECORD_BYTES + Buffer.byteLength(text)
      if (records.length > 0 && sizeBytes > BATCH_MAX.bytes) break
      this.#keys.push(key)
      if (records.push(recordOf(key, text)) === this.#countMax) break
    }
    return records
  }

  async #deletePublished({ publishedLast }: Session): Promise<void> {
    const { machine, name, transactor } = this.#context
    const [first] = new Messages(machine.state, name).after('').next().value ?? []
    if (first === undefined || first > publishedLast) return
    await transactor.transactOwn((own) => this.#delete(own, publishedLast))
  }

  #delete(own: OwnTransaction, last: string): void {
    const { name } = this.#context
    if (last === '') return
    for (const table of messageTables(name)) own.clear(table, { first: '', end: `${last}\0` })
    own.remove(ERRORS_TABLE, outboxTable(name))
  }

  #onFailure(firstKey: string, error: unknown): void {
    const { io, machine, name, label, report, problems } = this.#context
    const isRefused = REFUSALS.includes(Reflect.get(Object(error) as object, 'code'))
    if (isRefused) this.#countMax = Math.ceil(this.#keys.length / 2) || 1
    if (this.#loop.isStopped || (isRefused && this.#keys.length > 1)) return
    const delayMs = retryDelayMs(this.#failureCount++, RETRY_MS.max, RETRY_MS.first)
    this.#retry = { atMs: io.clock.monotonicMs() + delayMs, key: firstKey }
    // A new leader or a new holder fails an attempt or two.
    if (!isRefused && this.#failureCount < 3) return
    const [key = firstKey] = this.#keys
    const { id } = parseMessageKey(key)
    const message = `Cannot publish the message ${id} of ${label} to '${this.#topic}'. It holds up the later ones, and is tried again unless it is discarded: ${messageOfThrown(error)}`
    report({ level: 'error', event: 'log.outbox.failed', message })
    const waits = (): boolean => new Messages(machine.state, name).get(key) !== undefined
    problems.note(outboxTable(name), message, waits, id)
  }
}

function recordOf(rowKey: string, text: string): OutgoingRecord {
  const { key, value, headers } = recordIn(text)
  const id = { key: ID_HEADER, value: Buffer.from(parseMessageKey(rowKey).id, 'latin1') }
  return { key, value, headers: headers.length === 0 ? [id] : [...headers, id] }
}
