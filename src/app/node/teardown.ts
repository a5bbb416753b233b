/** Cleanup steps that run in reverse order when the node stops or fails to start. */
export class Teardown {
  readonly #steps: Array<() => unknown> = []
  #isDone = false

  /**
   * Adds a step. After the teardown has finished, the step runs at once, because a cancelled start
   * may still open resources.
   */
  push(step: () => unknown): void {
    this.#steps.push(step)
    if (this.#isDone) void this.run().catch(() => {})
  }

  /**
   * Runs each step once, even after a failure, so that locks and sockets are released. Rejects with
   * the first failure.
   */
  async run(): Promise<void> {
    const failures: unknown[] = []
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step()
      } catch (error) {
        failures.push(error)
      }
    }
    this.#isDone = true
    if (failures.length > 0) throw failures[0]
  }
}
