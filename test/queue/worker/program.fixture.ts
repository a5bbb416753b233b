/** A program with a machine of its own, so that a test can kill it, freeze it or set its clock. */
import { sleep } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { ClusterClient, ConnectionPool } from '#client'
import type { JobQueue, JobQueueOptions } from '../../../src/libraries/queue/job-queue.ts'
import { ADMIN_PORT } from '../queue-world.fixture.ts'
import type { QueueWorld } from '../queue-world.fixture.ts'

export class Program {
  readonly process: SimProcess
  readonly #world: QueueWorld
  readonly #pool = new ConnectionPool()

  constructor(world: QueueWorld, wallOffsetMs = 0) {
    const name = `app${world.world.machines.length}`
    this.#world = world
    this.process = world.world.machine(name, { wallOffsetMs }).process(name)
  }

  get connectionCount(): number {
    const { links } = this.#world.world.network
    return [...links].filter(({ client }) => client.process === this.process && !client.isClosed)
      .length
  }

  open<T = string>(name = 'q', options: Partial<JobQueueOptions<T>> = {}): Promise<JobQueue<T>> {
    const io = { ...this.#world.clientIo, ...this.process.io }
    const addresses = [{ host: 'm1', port: ADMIN_PORT }]
    const client = new ClusterClient(io, addresses, 30_000, 'test', undefined, this.#pool)
    return this.#world.open(name, options, client)
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.process.io.clock, delayMs)
  }

  /** As a handler that computes: its own code goes on, and no timer or socket is served meanwhile. */
  block(durationMs: number): void {
    this.process.freeze()
    this.#world.world.schedule(durationMs, 'the handler has computed', () => this.process.thaw())
  }
}
