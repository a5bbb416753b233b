/**
 * Opens a queue's replicated log or state machine lazily, and maps the log's error codes to the
 * codes of QueueError.
 */
import { within } from '#foundation/io'
import type { ClusterClient } from '#client'
import type { LogError } from '#libraries/replicated-log/client'
import type { QueueError } from '../errors.ts'

export function toQueueErrorCode({ code }: LogError): QueueError['code'] {
  // Both error types have these codes: access is denied (NOT_ALLOWED), or the topic's configuration
  // or the broker's version is incompatible (UNSUITABLE).
  if (code === 'NOT_ALLOWED' || code === 'UNSUITABLE') return code
  return ['UNAVAILABLE', 'OUT_OF_RANGE', 'CLOSED', 'BUSY', 'SNAPSHOT_FAILED'].includes(code)
    ? 'UNAVAILABLE'
    : 'REFUSED'
}

export interface Closable {
  close(): Promise<void>
}

/** Holds a log or a state machine that is opened lazily, and reopened after {@link drop}. */
export class LazyHandle<T extends Closable> {
  value: T | null = null
  readonly #parent: ClusterClient
  readonly #open: (client: ClusterClient) => Promise<T>
  readonly #onChange: (() => void) | undefined
  /** A separate client, because closing it is the only way to abort all calls in flight. */
  #client: ClusterClient | null = null
  #opening: Promise<T> | null = null
  #isClosing = false

  constructor(
    parent: ClusterClient,
    open: (client: ClusterClient) => Promise<T>,
    onChange?: () => void,
  ) {
    this.#parent = parent
    this.#open = open
    this.#onChange = onChange
  }

  get isOpenOrOpening(): boolean {
    return this.value !== null || this.#opening !== null
  }

  open(): Promise<T> {
    return (this.#opening ??= this.#open((this.#client = this.#parent.fork()))
      .then((value) => {
        this.value = value
        this.#onChange?.()
        return value
      })
      .finally(() => (this.#opening = null)))
  }

  /** Closes `value`. Does nothing if it has already been replaced. */
  drop(value: T): void {
    if (this.value !== value) return
    this.value = null
    // A machine that closes is dropped too, and still needs its client to finish a snapshot.
    if (!this.#isClosing) void this.#client?.end()
    void value.close()
    this.#onChange?.()
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosing = true
    const client = this.#client
    if (this.value !== null) await within(this.#parent.io.clock, graceMs, this.value.close())
    void client?.end()
  }
}
