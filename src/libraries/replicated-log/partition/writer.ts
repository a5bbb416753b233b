/**
 * Queues the commits to one partition. Commits that arrive while a batch is in flight share the
 * next batch.
 */
import { assert } from '#foundation/base'
import { nextTurn, within } from '#foundation/io'
import { readRecords } from '#kafka/records'
import type { Codec, RecordDraft } from '#kafka/records'
import { LogError } from '#storage/log'
import { checkCommitOptions, encodeRecords } from '#libraries/state-machine'
import type { RecordInput } from '#libraries/state-machine'
import type { CommitOptions } from '../api.ts'
import { aborted, ofCommit } from '../errors.ts'
import type { Partition } from './partition.ts'
import type { OwnBatch } from './reader.ts'
import { Sender } from './sender.ts'
import type { Delivery } from './sender.ts'

const SHARED_BYTES_MAX = 1024 * 1024
/** After so many batches without a pause or another writer between them, the next is probably ours too. */
const RUN_LENGTH_MIN = 3
const PAUSE_MS_MAX = 5
/** How much later an instance may see another's change, because it has waited for its own. */
const OWN_BATCH_MS = 50

export interface WriteOptions extends CommitOptions {
  /** Called with the offset before the commit resolves, and before `recognize` returns. */
  readonly onStored?: (offset: number) => void
  /** The records are positions of named readers. */
  readonly arePositions?: boolean
}

interface Commit {
  readonly records: readonly RecordDraft[]
  /** As a batch of its own, without compression. */
  readonly sizeBytes: number
  readonly ifEnd: number | undefined
  readonly deadlineMs: number
  /** True from when it joins a batch, until that is known to have failed. */
  mayBeStored: boolean
  /** Only the first call counts. */
  readonly settle: (outcome: number | LogError) => void
}

export class Writer {
  readonly sender: Sender
  /** While it has a problem, retention may delete what is stored, so nothing more is sent. */
  retentionWatch: { readonly problem: string | null } | null = null
  readonly #partition: Partition
  readonly #codec: Codec
  readonly #bytesMax: number
  /** In the order of the calls. */
  readonly #queue = new Set<Commit>()
  #sending: Promise<void> | null = null
  /** The last batches that followed each other directly, in time and in the log. */
  #run = { length: 0, end: -1, endedMs: 0 }
  #onSent: ((appended: OwnBatch | null) => void) | null = null

  constructor(partition: Partition, codec: Codec = 'uncompressed', bytesMax = Infinity) {
    this.sender = new Sender(partition, codec)
    this.#partition = partition
    this.#codec = codec
    this.#bytesMax = Math.min(bytesMax, partition.topic.batchBytesMax)
  }

  /** Copies the records at once, and resolves with the offset of the first. Rejects with LogError. */
  commit(records: readonly RecordInput[], options: WriteOptions = {}): Promise<number> {
    const { signal, ifEnd, onStored } = options
    const { client, timeoutMs, topic } = this.#partition
    return new Promise((resolve, reject) => {
      assert(
        !topic.isReadOnly || options.arePositions === true,
        'A read-only instance stores only positions',
      )
      checkCommitOptions(options)
      let isSettled = false
      const abort = (): void => signal && settle(aborted(signal))
      const settle = (outcome: number | LogError): void => {
        if (isSettled) return
        isSettled = true
        this.#queue.delete(commit)
        signal?.removeEventListener('abort', abort)
        if (typeof outcome !== 'number') return reject(ofCommit(outcome, commit.mayBeStored))
        onStored?.(outcome)
        resolve(outcome)
      }
      const deadlineMs = client.nowMs() + timeoutMs
      const commit: Commit = {
        ...this.#copyOf(records),
        ifEnd,
        deadlineMs,
        mayBeStored: false,
        settle,
      }
      signal?.addEventListener('abort', abort)
      this.#queue.add(commit)
      this.#sending ??= this.#sendAll()
    })
  }

  /** Resolves when all commits so far have ended, in whichever way. */
  async settled(): Promise<void> {
    await this.#sending
  }

  /**
   * While this is the only writer and never pauses, an instance can take its batches from here, which saves
   * a request for each. Null if the batch at `offset` must be fetched. For one caller.
   */
  readonly ownBatchAt = async (offset: number): Promise<OwnBatch | null> => {
    if (this.#run.length < RUN_LENGTH_MIN || offset < this.#partition.end) return null
    const { clock } = this.#partition.client.io
    if (this.#sending === null) await nextTurn(clock)
    if (this.#sending === null) return null
    const sent = new Promise<OwnBatch | null>((resolve) => {
      this.#onSent = (appended) => {
        // The caller may have fetched a batch before its answer came.
        if (appended === null || appended.offset >= offset) resolve(appended)
      }
    })
    return within(clock, OWN_BATCH_MS, sent)
  }

  #copyOf(records: readonly RecordInput[]): Pick<Commit, 'records' | 'sizeBytes'> {
    const nowMs = this.#partition.client.io.clock.wallMs()
    const batch = encodeRecords(records, { nowMs, codec: 'uncompressed', bytesMax: Infinity })
    if (batch.length > this.#bytesMax) {
      const { length } = encodeRecords(records, { nowMs, codec: this.#codec, bytesMax: Infinity })
      if (length > this.#bytesMax) throw this.#tooLarge(length)
    }
    return { records: readRecords(batch), sizeBytes: batch.length }
  }

  #tooLarge(sizeBytes: number): LogError {
    const { name, batchBytesMax } = this.#partition.topic
    const advice =
      sizeBytes > batchBytesMax
        ? `. To raise it, also raise max.message.bytes of topic '${name}', and open the log again`
        : ''
    return new LogError(
      'TOO_LARGE',
      `Cannot append ${sizeBytes} bytes at once: batchBytesMax allows ${this.#bytesMax}${advice}`,
    )
  }

  async #sendAll(): Promise<void> {
    for (;;) {
      // Callers that the last batch has woken get to join the next.
      await nextTurn(this.#partition.client.io.clock)
      const commits = this.#takeBatch()
      if (commits.length === 0) break
      await this.#send(commits)
    }
    this.#sending = null
    this.#onSent?.(null)
  }

  /** A conditional commit goes alone. Half the limit leaves room for data that compression enlarges. */
  #takeBatch(): Commit[] {
    const { client, topic, timeoutMs } = this.#partition
    const nowMs = client.nowMs()
    const commits: Commit[] = []
    let roomBytes = Math.min(SHARED_BYTES_MAX, this.#bytesMax / 2)
    const problem = this.retentionWatch?.problem ?? null
    for (const commit of this.#queue) {
      if (problem !== null || commit.deadlineMs <= nowMs) {
        const message = `Cannot commit to '${topic.name}': ${problem ?? `earlier commits have taken all of ${timeoutMs} ms`}`
        commit.settle(new LogError('UNAVAILABLE', message))
        continue
      }
      const isConditional = commit.ifEnd !== undefined
      roomBytes -= commit.sizeBytes
      if (commits.length > 0 && (isConditional || roomBytes < 0)) break
      this.#queue.delete(commit)
      commits.push(commit)
      if (isConditional) break
    }
    return commits
  }

  async #send(commits: readonly Commit[]): Promise<void> {
    const { client } = this.#partition
    if (client.nowMs() - this.#run.endedMs > PAUSE_MS_MAX) this.#run.length = 0
    assert(
      commits.length === 1 || commits.every(({ ifEnd }) => ifEnd === undefined),
      'A conditional commit has a batch of its own',
    )
    const delivery: Delivery = {
      records: commits.flatMap(({ records }) => records),
      ifEnd: commits[0]?.ifEnd,
      deadlineMs: commits.at(-1)?.deadlineMs ?? 0,
      mayBeStored: false,
      onStored(first) {
        let offset = first
        for (const { records, settle } of commits) {
          settle(offset)
          offset += records.length
        }
      },
    }
    for (const commit of commits) commit.mayBeStored = true
    try {
      await this.sender.deliver(delivery)
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      for (const commit of commits) {
        commit.mayBeStored = delivery.mayBeStored
        commit.settle(error)
      }
    }
    const { appended = null, records } = delivery
    const length = appended?.offset === this.#run.end ? this.#run.length + 1 : 0
    this.#run = {
      length,
      end: appended ? appended.offset + records.length : -1,
      endedMs: client.nowMs(),
    }
    this.#onSent?.(appended)
  }
}
