/**
 * Parses and compares schemas on a worker thread, off the broker's event loop. The thread exists
 * only while it is used, and is ended if a schema takes too long.
 */
import { threadEntry } from '#foundation/base'
import { nextTurn } from '#foundation/io'
import type { Io, Timer } from '#foundation/io'
import { hasThreadEntry, startThread } from '#foundation/io/node/worker-threads'
import { nodeIsStopping, RegistryRefusal } from '../errors.ts'
import { InOrder } from '../in-order.ts'
import { INSPECTION_MS, REQUEST_MS } from '../limits.ts'
import type { Finding, Inspector } from './inspector.ts'

const IDLE_MS = 60_000
const LIMITS = { maxOldGenerationSizeMb: 1024, maxYoungGenerationSizeMb: 8 }

interface Running {
  readonly peer: Inspector
  end(): void
}

export class Inspections {
  readonly #io: Io
  readonly #stopping: AbortSignal
  /** So that the time limit of a call counts only its own time. */
  readonly #inOrder = new InOrder()
  #running: Running | null = null
  #idle: Timer | null = null

  constructor(io: Io, stopping: AbortSignal) {
    this.#io = io
    this.#stopping = stopping
    stopping.addEventListener('abort', () => this.#end())
  }

  /** Rejects with Refusal if its turn comes after the deadline, if it takes too long, or if the node stops. */
  run<T>(deadlineMs: number, call: (inspector: Inspector) => Promise<Finding<T>>) {
    const { clock } = this.#io
    return this.#inOrder.run(async (): Promise<Finding<T>> => {
      if (this.#stopping.aborted) throw nodeIsStopping()
      if (clock.monotonicMs() >= deadlineMs) {
        throw new RegistryRefusal(
          'timedOut',
          `Checking schemas has taken over ${REQUEST_MS} ms: try again`,
        )
      }
      this.#idle?.cancel()
      const { peer } = (this.#running ??= await this.#start())
      const late = Promise.withResolvers<Finding<T>>()
      const timer = clock.after(INSPECTION_MS, () => {
        // The node may only have been slow. `Effort` tells a schema that is too complex.
        const message = `Checking a schema has taken over ${INSPECTION_MS} ms: try again`
        late.reject(new RegistryRefusal('timedOut', message))
        this.#end()
      })
      try {
        return await Promise.race([late.promise, call(peer)])
      } catch (error) {
        throw this.#stopping.aborted ? nodeIsStopping() : error
      } finally {
        timer.cancel()
        if (this.#stopping.aborted) this.#end()
        else this.#idle = clock.after(IDLE_MS, () => this.#end())
        // Without a thread, this is all that lets the broker's own work in.
        await nextTurn(clock)
      }
    })
  }

  /** A simulated node has no threads, and a bundle lacks the thread's file. */
  async #start(): Promise<Running> {
    const entry = threadEntry('registry/worker')
    if (this.#io.hasThreads !== true || !hasThreadEntry(entry)) {
      const { newInspector } = await import('./inspector.ts')
      return { peer: newInspector(), end: () => {} }
    }
    const thread = startThread<Inspector>(entry, { limits: LIMITS })
    void thread.ended.then(() => this.#running === thread && this.#end())
    return thread
  }

  #end(): void {
    this.#idle?.cancel()
    this.#running?.end()
    this.#running = null
  }
}
