/**
 * Reads a replicated log's committed batches and passes them to its state machine. It retries
 * through any outage, until the machine stops.
 */
import { LogError } from '#storage/log'
import type { MachineStatus } from '#libraries/state-machine'
import type { Log } from './api.ts'
import { Reader } from './partition/reader.ts'
import type { Batch } from './partition/reader.ts'
import type { LogStorage } from './storage/open.ts'

/** Its calls throw LogError. */
interface FollowerHost {
  readonly status: MachineStatus
  readonly applied: { readonly end: number; readonly lastEpoch: number }
  /** Called when the next record has been trimmed. */
  loadSnapshot(): Promise<void>
  apply(batches: readonly Batch[]): Promise<void> | void
  /** Must set the failure of `status`. */
  fail(error: LogError): void
  /** True while the machine itself holds up the changes. */
  isBusy?(): boolean
}

export class Follower {
  readonly #storage: LogStorage
  readonly #host: FollowerHost
  #reader: Reader | null = null

  constructor(storage: LogStorage, host: FollowerHost) {
    this.#storage = storage
    this.#host = host
  }

  /** Resolves when the machine has reached the log's known end, and goes on. Rejects with LogError. */
  start(): Promise<void> {
    const { end } = this.#storage.records
    void this.#follow()
    return this.reach(end)
  }

  /** Applies all that is confirmed. Rejects with LogError. */
  async sync(log: Pick<Log, 'sync' | 'end'>, signal?: AbortSignal): Promise<void> {
    await log.sync({ signal })
    await this.reach(log.end, signal)
  }

  /** Waits until the changes below `offsetEnd` are applied, as long as any arrive within the timeout. */
  async reach(offsetEnd: number, signal?: AbortSignal): Promise<void> {
    const { status, applied } = this.#host
    const { timeoutMs, topic } = this.#storage.records
    status.throwIfFailed()
    while (applied.end < offsetEnd) {
      const before = applied.end
      if (await status.until(() => applied.end > before, signal, timeoutMs)) continue
      if (this.#host.isBusy?.() || status.failure !== null) continue
      const message = `Cannot read offset ${before} of '${topic.name}' within ${timeoutMs} ms`
      throw new LogError('UNAVAILABLE', message)
    }
  }

  /** Call it when the machine has stopped. */
  close(): void {
    this.#reader?.close()
  }

  async #follow(): Promise<void> {
    const host = this.#host
    let isBehindStart = false
    while (!host.status.hasStopped) {
      try {
        await (isBehindStart ? host.loadSnapshot() : this.#applyNext())
        isBehindStart = false
        if (!host.status.hasStopped) host.status.wake()
      } catch (cause) {
        // After any other error, such as a failed assertion, the state is in doubt.
        const error = cause instanceof LogError ? cause : this.#inDoubt(cause)
        this.#reader = null
        if (error.code === 'OUT_OF_RANGE') isBehindStart = true
        else if (error.code !== 'UNAVAILABLE' && !host.status.hasStopped) host.fail(error)
        if (error !== cause) throw cause
      }
    }
  }

  async #applyNext(): Promise<void> {
    const { records, writer } = this.#storage
    const { end: offset, lastEpoch } = this.#host.applied
    this.#reader ??= new Reader(
      records,
      { offset, lastEpoch },
      { ownBatchAt: writer.ownBatchAt, isCaughtUp: offset === records.end },
    )
    const batches = await this.#reader.wait()
    if (!this.#host.status.hasStopped) await this.#host.apply(batches)
  }

  #inDoubt(cause: unknown): LogError {
    const message = `Cannot go on with '${this.#storage.records.topic.name}': ${String(cause)}`
    return new LogError('FAILED', message, cause)
  }
}
