/**
 * Runs one task for many callers, like group commit. A run serves all callers that asked before it
 * began, and those that ask while it runs share the next run.
 */
export class CoalescingTask {
  readonly #work: () => Promise<void>
  readonly #onIdle: (() => void) | undefined
  #running: Promise<void> | null = null
  #next: Promise<void> | null = null

  /**
   * @param onIdle is called when a run ends and nobody waits, so that the owner can drop the task
   */
  constructor(work: () => Promise<void>, onIdle?: () => void) {
    this.#work = work
    this.#onIdle = onIdle
  }

  /** Requests a run. The promise settles with the outcome of a run that begins after this call. */
  request(): Promise<void> {
    if (this.#next !== null) return this.#next
    if (this.#running === null) return this.#start()
    this.#next = this.#running.then(
      () => this.#start(),
      () => this.#start(),
    )
    return this.#next
  }

  /** Resolves when nothing runs and nobody waits. */
  async idle(): Promise<void> {
    for (let run = this.#next ?? this.#running; run !== null; run = this.#next ?? this.#running) {
      await run.catch(() => undefined)
    }
  }

  #start(): Promise<void> {
    this.#next = null
    const run = this.#work().finally(() => {
      if (this.#running !== run) return
      this.#running = null
      if (this.#next === null) this.#onIdle?.()
    })
    this.#running = run
    return run
  }
}
