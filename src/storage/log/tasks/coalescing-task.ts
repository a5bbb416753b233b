/**
 * Runs one task for many callers, like group commit. A run serves all requests made before it
 * began. Requests made during a run share the next run.
 */
export class CoalescingTask {
  readonly #work: () => Promise<void>
  readonly #onIdle: (() => void) | undefined
  #currentRun: Promise<void> | null = null
  #nextRun: Promise<void> | null = null

  /**
   * @param onIdle is called when a run ends and no other is queued, so that the owner can drop the
   *   task
   */
  constructor(work: () => Promise<void>, onIdle?: () => void) {
    this.#work = work
    this.#onIdle = onIdle
  }

  /** Requests a run. The promise settles with the outcome of a run that begins after this call. */
  request(): Promise<void> {
    if (this.#nextRun !== null) return this.#nextRun
    if (this.#currentRun === null) return this.#start()
    this.#nextRun = this.#currentRun.then(
      () => this.#start(),
      () => this.#start(),
    )
    return this.#nextRun
  }

  /** Resolves when no run is in progress or queued. */
  async idle(): Promise<void> {
    for (
      let run = this.#nextRun ?? this.#currentRun;
      run !== null;
      run = this.#nextRun ?? this.#currentRun
    ) {
      await run.catch(() => undefined)
    }
  }

  #start(): Promise<void> {
    this.#nextRun = null
    const run = this.#work().finally(() => {
      if (this.#currentRun !== run) return
      this.#currentRun = null
      if (this.#nextRun === null) this.#onIdle?.()
    })
    this.#currentRun = run
    return run
  }
}
