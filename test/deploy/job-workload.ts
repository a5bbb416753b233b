/**
 * Two programs add jobs with delays and retries to the queue `mails`, and run them. They begin with
 * the library of an earlier commit.
 *
 * Delivery is at least once: a job may run again if a node stops before it has stored that the job
 * is done, or has moved on from its delay. Such repeats are counted. But once the cluster has
 * reported the queue empty, no earlier job may ever run again.
 *
 * A repeat looks the same as a job that `add` has stored twice. So the programs also add to the queue
 * `reports`, which has no workers, and must hold each confirmed job exactly once.
 */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { createRequire } from 'node:module'
import { join } from 'node:path'

import { layoutOf, QueueAdmin } from '#libraries/queue'
import { openQueue } from '#libraries/queue/package'
import type { Job, Queue, QueueError } from '#libraries/queue/package'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS, Repeater } from './workload.ts'
import type { Workload } from './workload.ts'

/** The topics from which workers delete finished jobs. */
export const TRIMMED_TOPICS = ['mails', 'mails.delayed']

const PROGRAMS = 2
const REPEATED_ID = 'welcome'
/** A program adds one job for each of these in every step. */
const MAILS = [
  { delayMs: 0, failures: 0 },
  { delayMs: 0, failures: 0 },
  { delayMs: 0, failures: 2 },
  { delayMs: 300, failures: 0 },
  { delayMs: 1_500, failures: 1 },
]
const REPORT_DELAYS_MS = [0, 24 * 3_600_000]

interface Mail {
  /** How many of its attempts throw. */
  readonly failures: number
}

interface Program {
  readonly mails: Queue<Mail>
  readonly reports: Queue<null>
  /** The ids of the jobs that its worker has done. */
  readonly done: readonly string[]
}

export class JobWorkload implements Workload {
  readonly #brokers: string
  readonly #adder = new Repeater(() => Promise.all(this.#programs.map((it) => this.#add(it))))
  readonly #mailIds = [REPEATED_ID]
  readonly #reportIds: string[] = []
  /** By job id: how often its handler has returned. */
  readonly #runCounts = new Map<string, number>()
  /** The same, when the queue was last empty. */
  #finalRunCounts = new Map<string, number>()
  readonly #errorCodes = new Set<string>()
  #openQueue: typeof openQueue
  #programs: Program[] = []

  /** @param earlier the `highwater` command of the earlier commit */
  constructor(brokers: string, earlier: string) {
    this.#brokers = brokers
    const library: unknown = createRequire(earlier)(join(earlier, '../../queue/package/index.ts'))
    this.#openQueue = (library as { openQueue: typeof openQueue }).openQueue
  }

  get summary(): string {
    const repeats = [...this.#runCounts.values()].reduce((sum, count) => sum + count - 1, 0)
    const errors = [...this.#errorCodes].join(', ')
    return `${this.#mailIds.length} jobs done with ${repeats} repeats, ${this.#reportIds.length} stored once; onError got ${errors}`
  }

  async resume(): Promise<void> {
    while (this.#programs.length < PROGRAMS) this.#programs.push(await this.#startProgram())
    // This job is done after the first time, and its id must keep it from running again.
    await this.#programs[0]?.mails.add({ failures: 0 }, { id: REPEATED_ID })
    await this.#adder.start()
    await this.#whenAllWork()
  }

  /** One by one, so that both libraries share the queue for a while. */
  async upgradePrograms(): Promise<void> {
    this.#openQueue = openQueue
    for (const [index, earlier] of this.#programs.entries()) {
      this.#programs[index] = await this.#startProgram()
      await closeProgram(earlier)
      await this.#whenAllWork()
    }
  }

  async pauseAndCheck(): Promise<void> {
    await this.#adder.stop()
    const client = new TestClient(this.#brokers)
    try {
      await this.#checkMails(client)
      const stored = await eventually('the reports', () => listJobs(client, 'reports'), PATIENCE_MS)
      assert.deepEqual(stored.toSorted(), this.#reportIds.toSorted())
    } finally {
      await client.close()
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#adder.stop(), ...this.#programs.splice(0).map(closeProgram)])
  }

  async #startProgram(): Promise<Program> {
    const onError = ({ code }: QueueError): void => void this.#errorCodes.add(code)
    const open = <T>(name: string): Promise<Queue<T>> => {
      const attempt = () => this.#openQueue<T>(name, { brokers: this.#brokers, onError })
      return eventually(`the queue ${name}`, attempt, PATIENCE_MS)
    }
    const [mails, reports] = [await open<Mail>('mails'), await open<null>('reports')]
    const done: string[] = []
    const handle = ({ id, value, attempt }: Job<Mail>): void => {
      if (attempt <= value.failures) throw new Error('This attempt is meant to fail')
      this.#runCounts.set(id, 1 + (this.#runCounts.get(id) ?? 0))
      done.push(id)
    }
    mails.work(handle, { concurrency: 10, pauseMs: 200 })
    return { mails, reports, done }
  }

  #add({ mails, reports }: Program): Promise<unknown> {
    const idOf = (index: number) => (index % 2 === 0 ? { id: randomUUID() } : {})
    return Promise.all([
      ...MAILS.map(async ({ delayMs, failures }, index) =>
        this.#mailIds.push(await mails.add({ failures }, { delayMs, ...idOf(index) })),
      ),
      ...REPORT_DELAYS_MS.map(async (delayMs) =>
        this.#reportIds.push(await reports.add(null, { delayMs })),
      ),
    ])
  }

  async #whenAllWork(): Promise<void> {
    for (const { done } of this.#programs) {
      const { length } = done
      await eventually('a job for each worker', () => done[length], PATIENCE_MS)
    }
  }

  async #checkMails(client: TestClient): Promise<void> {
    const admin = new QueueAdmin(client, layoutOf('mails'))
    const look = async (): Promise<true> => {
      const undone = this.#mailIds.filter((id) => !this.#runCounts.has(id))
      assert.equal(undone.length, 0, `${undone.length} jobs are not done, such as ${undone[0]}`)
      // Twice, because a job that moves between the topics may escape one count.
      for (const { waiting, delayed, dead } of [await admin.status(), await admin.status()]) {
        assert.deepEqual({ waiting, delayed, dead }, { waiting: 0, delayed: 0, dead: 0 })
      }
      return true
    }
    await eventually('the end of all jobs', look, PATIENCE_MS)
    assert.equal(this.#runCounts.size, this.#mailIds.length, 'only confirmed jobs run')
    const again = [...this.#finalRunCounts].filter(([id, runs]) => this.#runCounts.get(id) !== runs)
    assert.equal(again.length, 0, `${again.length} jobs ran again after the queue was empty`)
    this.#finalRunCounts = new Map(this.#runCounts)
  }
}

async function listJobs(client: TestClient, queue: string): Promise<string[]> {
  const admin = new QueueAdmin(client, layoutOf(queue))
  const ids: string[] = []
  for (const state of ['waiting', 'delayed'] as const) {
    for await (const { job } of admin.jobs(state)) ids.push(job.id)
  }
  return ids
}

function closeProgram({ mails, reports }: Program): Promise<unknown> {
  return Promise.all([mails.close(), reports.close()])
}
