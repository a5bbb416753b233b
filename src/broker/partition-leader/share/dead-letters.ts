/**
 * Writes a dead letter for each dead record of a share-partition, and then archives the record
 * (KIP-1191).
 *
 * Apache Kafka archives a record after five failed attempts, which loses its letter. Here the
 * record stays until the letter is committed, or the group has no dead-letter topic any more.
 * Meanwhile it counts against the limit of record locks, so the partition comes to a halt when many
 * dead records wait.
 */
import { retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import { errorMessage } from '#kafka/protocol'
import {
  BATCH_HEADER_SIZE,
  buildBatch,
  offsetEndOf,
  readRecords,
  RecordsError,
  wholeBatches,
} from '#kafka/records'
import type { RecordDraft, RecordView } from '#kafka/records'
import { isLed, nameOf } from './environment.ts'
import type { LedShare, ShareEnv } from './environment.ts'
import type { ShareRules } from './rules.ts'
import type { StateWriter } from './state-writer.ts'
import type { DeadRange, ShareWindow } from './window.ts'

const LETTERS_MAX = 500
/** Bounds the read for one batch of letters, and that batch unless a single letter is larger. */
const BATCH_BYTES_MAX = 512 * 1024
/** The most that the lengths, deltas and attributes of a record take, and the lengths of a header. */
const RECORD_OVERHEAD_BYTES = 36
const HEADER_OVERHEAD_BYTES = 10
const HEADER_PREFIX = '__dlq.errors.'
const RETRY_MS_MAX = 5_000
/** An election or a new topic makes a few attempts fail, which is worth no line in the log. */
const QUIET_FAILURES = 5
/** The texts of ShareGroupDLQManager. */
const REJECTED = 'Offset rejected by client.'
const EXHAUSTED = 'Offset delivery count exceeded the threshold.'

export interface DeadLetterParts {
  readonly window: ShareWindow
  readonly writer: StateWriter
  rules(): ShareRules
  /** Records were archived. */
  changed(): void
}

/** The records that a read has found, and the offset up to which it has looked. */
interface Originals {
  readonly records: ReadonlyMap<number, RecordView>
  readonly end: number
}

export class DeadLetters {
  /** Why the last attempt failed; null after a success. */
  problem: string | null = null
  readonly #env: ShareEnv
  readonly #led: LedShare
  readonly #parts: DeadLetterParts
  #isRunning = false
  #isClosed = false

  constructor(env: ShareEnv, led: LedShare, parts: DeadLetterParts) {
    this.#env = env
    this.#led = led
    this.#parts = parts
  }

  /** Call it after each change of the window. */
  follow(): void {
    if (!this.#isRunning && this.#parts.window.hasDead) this.#led.contain(() => this.#run())
  }

  close(): void {
    this.#isClosed = true
  }

  get #isLive(): boolean {
    return !this.#isClosed && isLed(this.#led)
  }

  async #run(): Promise<void> {
    const { window, writer } = this.#parts
    this.#isRunning = true
    for (let failureCount = 0; this.#isLive && window.hasDead;) {
      const dead = window.dead(LETTERS_MAX)
      // A letter for a record whose death is not stored could be followed by its delivery.
      const isStored = (await writer.stored()) === null
      if (!isStored || !this.#isLive) continue
      this.problem = await this.#dispose(dead)
      if (this.problem === null) {
        failureCount = 0
        continue
      }
      window.counts.deadLetterFailures += 1
      if (failureCount >= QUIET_FAILURES) {
        const message = `Cannot write a dead letter for ${nameOf(this.#led)}, and will try again: ${this.problem}`
        this.#env.log.log('error', 'share.dead_letter_failed', message)
      }
      await sleep(this.#env.node.io.clock, retryDelayMs(failureCount++, RETRY_MS_MAX))
    }
    this.#isRunning = false
  }

  /** Archives the first of the dead records, as many as one batch takes, or says why it cannot. */
  async #dispose(dead: readonly DeadRange[]): Promise<string | null> {
    const { deadLetterProducer, node } = this.#env
    const { deadLetterTopic, copiesRecords } = this.#parts.rules()
    if (deadLetterTopic === null) return this.#archive(dead, Infinity)
    const address = await deadLetterProducer.addressOf(deadLetterTopic, this.#led.partition.index)
    if (typeof address === 'string') return address
    const originals = copiesRecords ? await this.#read(dead) : { records: new Map(), end: Infinity }
    if (typeof originals === 'string') return originals
    const { letters, end } = this.#compose(dead, originals, address.batchBytesMax)
    const batch = buildBatch(letters, { timestampMs: node.io.clock.wallMs() })
    const problem = await deadLetterProducer.send(address, batch)
    if (problem !== null) return problem
    this.#parts.window.counts.deadLettersWritten += letters.length
    return this.#archive(dead, end)
  }

  #archive(dead: readonly DeadRange[], end: number): null {
    this.#parts.window.archive(dead.map((range) => ({ ...range, end: Math.min(range.end, end) })))
    this.#parts.changed()
    return null
  }

  /** Records that retention or compaction has removed are missing from the result. */
  async #read(dead: readonly DeadRange[]): Promise<Originals | string> {
    const { partition } = this.#led
    const records = new Map<number, RecordView>()
    if (!this.#isLive) return 'this node no longer leads the partition'
    const offset = dead[0]?.first ?? 0
    const { logStart } = partition.log
    if (offset < logStart) return { records, end: logStart }
    const outcome = await partition.fetchForConsumer({
      offset,
      maxBytes: BATCH_BYTES_MAX,
      minOneBatch: true,
      readCommitted: false,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
    })
    const cannotRead = (why: string | null): string => `cannot read offset ${offset}: ${why}`
    if (outcome.errorCode !== 0) return cannotRead(errorMessage(outcome.errorCode))
    let [end, sizeBytes] = [offset, 0]
    try {
      for (const header of wholeBatches(outcome.records)) {
        // Compressed batches may hold much more than was read.
        if (sizeBytes >= BATCH_BYTES_MAX) break
        end = offsetEndOf(header)
        if (!dead.some((range) => range.first < end && range.end > header.baseOffset)) continue
        for (const record of readRecords(outcome.records, header)) {
          records.set(record.offset, record)
          sizeBytes += sizeBytesOf(record)
        }
      }
    } catch (error) {
      if (!(error instanceof RecordsError)) throw error
      return cannotRead(error.message)
    }
    return end > offset ? { records, end } : cannotRead('it is not committed at this leader yet')
  }

  /** Returns at least one letter. All dead records below `end` have theirs. */
  #compose(
    dead: readonly DeadRange[],
    originals: Originals,
    batchBytesMax: number,
  ): { letters: RecordDraft[]; end: number } {
    const letters: RecordDraft[] = []
    let batchBytes = BATCH_HEADER_SIZE
    for (const range of dead) {
      for (let offset = range.first; offset < range.end; offset++) {
        if (offset >= originals.end) return { letters, end: offset }
        const { key = null, value = null, headers = [] } = originals.records.get(offset) ?? {}
        const bare = { key: null, value: null, headers: this.#headersOf(offset, range) }
        // Readers rely on the broker's own headers, so a record must not bring any of that name.
        const copied = headers.filter((header) => !header.key.startsWith(HEADER_PREFIX))
        let letter: RecordDraft = { key, value, headers: [...copied, ...bare.headers] }
        batchBytes += sizeBytesOf(letter)
        if (letters.length > 0 && batchBytes > Math.min(batchBytesMax, BATCH_BYTES_MAX)) {
          return { letters, end: offset }
        }
        if (batchBytes > batchBytesMax && sizeBytesOf(letter) > sizeBytesOf(bare)) {
          const message = `The dead letter for offset ${offset} of ${nameOf(this.#led)} lacks the record's key, value and headers: they exceed max.message.bytes of its topic`
          this.#env.log.log('warn', 'share.dead_letter_cut', message)
          letter = bare
        }
        letters.push(letter)
      }
    }
    return { letters, end: Infinity }
  }

  #headersOf(offset: number, { deliveryCount, isRejected }: DeadRange) {
    const { key, partition } = this.#led
    const facts = {
      topic: partition.topic,
      partition: partition.index,
      offset,
      group: key.groupId,
      'delivery.count': deliveryCount,
      message: isRejected ? REJECTED : EXHAUSTED,
    }
    return Object.entries(facts).map(([name, fact]) => ({
      key: HEADER_PREFIX + name,
      value: Buffer.from(String(fact)),
    }))
  }
}

/** At least what the letter takes in a batch. */
function sizeBytesOf(letter: RecordDraft): number {
  let sizeBytes = RECORD_OVERHEAD_BYTES + (letter.key?.length ?? 0) + (letter.value?.length ?? 0)
  for (const { key, value } of letter.headers ?? []) {
    sizeBytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(key) + (value?.length ?? 0)
  }
  return sizeBytes
}
