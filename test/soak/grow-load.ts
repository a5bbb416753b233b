/** The load of `grow.ts`: a topic, a job queue, schemas and a state machine, and what each has confirmed. */
import { deepStrictEqual } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'

import { openQueue } from '#libraries/queue/package'
import type { Queue } from '#libraries/queue/package'
import { openStateMachine } from '#libraries/replicated-log/package'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'

const TOPIC = 'orders'
const PATIENCE_MS = 180_000
/** One round in so many registers a schema. */
const SCHEMA_EVERY = 10
const BACKLOG = 50
const RECORD_BYTES = 2_000

function openCounter(brokers: string) {
  return openStateMachine<number[], number>('counter', {
    brokers: brokers.split(','),
    initial: () => [],
    apply: (state, round) => void state.push(round),
  })
}

/** Each round writes its number to all of them. It outlives its connections. */
export class GrowLoad {
  /** The rounds below this are confirmed. */
  rounds = 0
  readonly #registries: () => readonly string[]
  readonly #schemaIds = new Map<number, number>()
  readonly #doneJobs = new Set<number>()

  /** @param registries the URLs of the schema registries that run now */
  constructor(registries: () => readonly string[]) {
    this.#registries = registries
  }

  /** Writes rounds until `work` is done. `work` gets a function that waits for so many more. */
  async during(
    brokers: string,
    work: (more: (rounds: number) => Promise<unknown>) => Promise<unknown>,
  ): Promise<void> {
    const client = new TestClient(brokers)
    if (this.rounds === 0) await client.createTopic(TOPIC)
    const queue = await openQueue<number>('mails', { brokers, partitions: 2 })
    queue.work(({ value }) => void this.#doneJobs.add(value), { concurrency: 10 })
    const counter = await openCounter(brokers)
    const end = new AbortController()
    const write = async (): Promise<void> => {
      for (; !end.signal.aborted; this.rounds++) {
        await Promise.all([this.#round(client, queue), counter.commit(this.rounds)])
        await sleep(10)
      }
    }
    const more = (count: number): Promise<unknown> => {
      const wanted = this.rounds + count
      return eventually(`round ${wanted}`, () => this.rounds >= wanted || undefined, PATIENCE_MS)
    }
    try {
      await Promise.all([write(), work(more).finally(() => end.abort())])
      await eventually(
        'all jobs',
        () => this.#doneJobs.size === this.rounds || undefined,
        PATIENCE_MS,
      )
    } finally {
      await Promise.all([queue.close(), counter.close(), client.close()])
    }
  }

  /** Adds jobs that nobody works on. Returns a function that runs them, and waits for all. */
  async addBacklog(brokers: string): Promise<(brokers: string) => Promise<void>> {
    const waiting = new Set(Array.from({ length: BACKLOG }, (_, index) => index))
    const before = await openQueue<number>('backlog', { brokers, partitions: 1 })
    await Promise.all(Array.from(waiting, (it) => before.add(it)))
    await before.close()
    return async (later) => {
      const after = await openQueue<number>('backlog', { brokers: later })
      after.work(({ value }) => void waiting.delete(value), { concurrency: 10 })
      const isDone = (): true | undefined => waiting.size === 0 || undefined
      try {
        await eventually('the backlog', isDone, PATIENCE_MS)
      } finally {
        await after.close()
      }
    }
  }

  async #round(client: TestClient, queue: Queue<number>): Promise<void> {
    const round = this.rounds
    await Promise.all([
      client.mustWrite(TOPIC, String(round).padEnd(RECORD_BYTES)),
      queue.add(round),
    ])
    if (round % SCHEMA_EVERY !== 0) return
    const schema = JSON.stringify({ type: 'fixed', name: `round${round}`, size: 1 })
    this.#schemaIds.set(round, (await this.#askRegistry(`${round}/versions`, { schema })).id)
  }

  #askRegistry(path: string, body?: object): Promise<{ id: number }> {
    const headers = { 'content-type': 'application/json' }
    const request = body && { method: 'POST', headers, body: JSON.stringify(body) }
    const ask = async (): Promise<{ id: number }> => {
      const response = await fetch(`${this.#registries()[0]}/subjects/${path}`, request)
      if (!response.ok) throw new Error(await response.text())
      return (await response.json()) as { id: number }
    }
    return eventually(`the subject ${path}`, ask, PATIENCE_MS)
  }

  /** Reads everything back with new clients. Throws if anything that was confirmed is missing. */
  async verify(brokers: string): Promise<void> {
    const confirmed = Array.from({ length: this.rounds }, (_, round) => round)
    const client = new TestClient(brokers)
    const counter = await openCounter(brokers)
    try {
      // This producer is not idempotent, so a record may be there twice.
      deepStrictEqual([...new Set((await client.read(TOPIC)).map(Number))], confirmed)
      await counter.sync()
      deepStrictEqual(counter.state, confirmed)
      for (const [round, id] of this.#schemaIds)
        deepStrictEqual((await this.#askRegistry(`${round}/versions/1`)).id, id)
    } finally {
      await Promise.all([counter.close(), client.close()])
    }
  }
}
