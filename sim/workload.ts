import type { Prng } from '#foundation/base'
import type { SimClient } from './client.ts'
import type { AnyOperation } from './operation.ts'

export interface WorkloadOptions<Shadow> {
  readonly prng: Prng
  readonly clients: readonly SimClient[]
  readonly shadow: Shadow
  readonly operations: readonly AnyOperation<Shadow>[]
  /** Operations of all clients together. */
  readonly count: number
  /** The longest pause between two operations of a client. */
  readonly thinkMs: number
}

/** Runs the clients. Each does one random operation after another, until `count` are done. */
export class Workload<Shadow> {
  readonly clients: readonly SimClient[]
  readonly #options: WorkloadOptions<Shadow>
  readonly #prng: Prng
  #left: number
  #busy = 0
  #isPaused = false

  constructor(options: WorkloadOptions<Shadow>) {
    this.#options = options
    this.clients = options.clients
    this.#prng = options.prng
    this.#left = options.count
  }

  /** All operations have started. */
  get isDone(): boolean {
    return this.#left === 0
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  async run(): Promise<void> {
    await Promise.all(this.clients.map((client) => this.#loop(client)))
  }

  /** Waits for the running operations, and starts no more until {@link resume}. */
  async pause(client: SimClient): Promise<void> {
    this.#isPaused = true
    while (this.#busy > 0) await client.sleep(5)
  }

  resume(): void {
    this.#isPaused = false
  }

  async #loop(client: SimClient): Promise<void> {
    while (this.#left > 0) {
      await client.sleep(this.#prng.float() * this.#options.thinkMs)
      if (this.#isPaused || this.#left === 0) continue
      this.#left -= 1
      const attempt = this.#pick(client)
      if (attempt === null) continue
      this.#busy += 1
      try {
        await attempt()
      } finally {
        this.#busy -= 1
      }
    }
  }

  #pick(client: SimClient): (() => Promise<void>) | null {
    const sampling = { shadow: this.#options.shadow, prng: this.#prng, client }
    for (let tries = 0; tries < 5; tries++) {
      const operation = weighted(this.#options.operations, this.#prng)
      const attempt = operation.prepare(sampling)
      if (attempt === null) continue
      client.process.world.note(`${client.process.name}: ${operation.name}`)
      return attempt
    }
    return null
  }
}

function weighted<Shadow>(
  items: readonly AnyOperation<Shadow>[],
  prng: Prng,
): AnyOperation<Shadow> {
  const sum = items.reduce((total, { weight }) => total + weight, 0)
  let at = prng.float() * sum
  for (const item of items) {
    at -= item.weight
    if (at < 0) return item
  }
  return items.at(-1) as AnyOperation<Shadow>
}
