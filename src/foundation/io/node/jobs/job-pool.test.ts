import { setImmediate } from 'node:timers/promises'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../../test/harness/depth.ts'
import { ThreadPool, threadsAllowed, threadsNeeded } from './job-pool.ts'
import { RING_BYTES, RingReader, RingWriter } from './job-ring.ts'

const GIB = 2 ** 30
const ENTRY = new URL('test-job.fixture.ts', import.meta.url)

const BY_LOOP = [-1]

/** A pool of one thread, on a clock and a loop that the test moves. */
class Scene {
  readonly log: string[] = []
  readonly pool: ThreadPool
  readonly #times = { busyMs: 0, idleMs: 0 }
  readonly #timers: Array<() => void> = []

  constructor(entry = ENTRY) {
    const times = this.#times
    const after = (_delayMs: number, callback: () => void) => {
      this.#timers.push(callback)
      return { cancel() {} }
    }
    const clock = { after, monotonicMs: () => times.busyMs + times.idleMs }
    const usage = { loopTimes: () => ({ ...times }) }
    const log = (_level: string, event: string): void => void this.log.push(event)
    this.pool = new ThreadPool(
      { job: () => BY_LOOP, entry },
      { clock, usage, telemetry: { log } },
      1,
    )
    onTestFinished(() => this.pool.close())
  }

  /** The pool keeps a timer for as long as it has threads. */
  get hasThreads(): boolean {
    return this.#timers.length > 0
  }

  pass(busyMs: number, idleMs = 0): void {
    this.#times.busyMs += busyMs
    this.#times.idleMs += idleMs
    for (const timer of this.#timers.splice(0)) timer()
  }

  /** Resolves with the job's result, or with 'declined'. */
  offer(firstByte: number, sizeBytes = 10_000): Promise<unknown> {
    const bytes = Buffer.alloc(sizeBytes, firstByte)
    return new Promise((resolve) => {
      if (!this.pool.offer(bytes, resolve)) resolve('declined')
      bytes.fill(0)
    })
  }

  async loadUntilTaken(): Promise<void> {
    await this.offer(1)
    this.pass(1_000)
    await vi.waitFor(async () => expect(await this.offer(1)).toEqual([10_000, 1]), 30_000)
  }
}

describe('a pool of threads', () => {
  it('follows the cores, the memory and the load', () => {
    expect([1, 2, 4, 64].map((cores) => threadsAllowed(cores, 64 * GIB))).toEqual([0, 1, 3, 8])
    expect([0.25, 1].map((gibs) => threadsAllowed(64, gibs * GIB))).toEqual([0, 2])
    expect([threadsNeeded(0.8, 0), threadsNeeded(1, 0), threadsNeeded(0.3, 0.65)]).toEqual([
      0, 1, 1,
    ])
    expect([threadsNeeded(0.3, 1), threadsNeeded(0.3, 0.3)]).toEqual([2, 0])
  })

  it('starts none while the loop has time, for small jobs, or without their file', async () => {
    const [idle, small, bundled] = [new Scene(), new Scene(), new Scene(new URL('no.js', ENTRY))]
    for (let second = 0; second < 3; second++) {
      idle.pass(700, 300)
      for (const scene of [small, bundled]) scene.pass(1_000)
      await Promise.all([idle.offer(1), small.offer(1, 500), bundled.offer(1)])
    }
    for (const scene of [idle, small, bundled])
      expect([scene.hasThreads, scene.log]).toEqual([false, []])
  })

  it('works on copies while the loop is the limit, and ends when it is idle', async () => {
    const scene = new Scene()
    await scene.loadUntilTaken()
    const results = await Promise.all([scene.offer(2), scene.offer(3, 100_001), scene.offer(4)])
    expect(results).toEqual([
      [10_000, 2],
      [100_001, 3],
      [10_000, 4],
    ])
    expect(await scene.offer(5, RING_BYTES + 1)).toBe('declined')
    // The first job after a pause finds the thread, but does not keep it alive.
    scene.pass(0, 15_000)
    expect(await scene.offer(6)).toEqual([10_000, 6])
    scene.pass(0, 5_000)
    expect([await scene.offer(6), scene.hasThreads, scene.log]).toEqual(['declined', false, []])
  })

  it('lets the loop do one job in each turn while a thread is behind', async () => {
    const scene = new Scene()
    await scene.loadUntilTaken()
    const ended: unknown[] = []
    const offer = (): void => void scene.offer(254, 100_000).then((result) => ended.push(result))
    for (let count = 0; count < 11; count++) offer()
    expect(await scene.offer(1, 5_000)).toBe('declined')
    for (let turn = 1; turn <= 5; turn++) {
      await setImmediate()
      expect(ended).toEqual(Array.from({ length: turn }, () => BY_LOOP))
    }
  })

  it(
    'gives back the jobs of a thread that dies, and later starts another',
    { tags: 'ci' },
    async () => {
      const scene = new Scene()
      await scene.loadUntilTaken()
      expect(await Promise.all([scene.offer(255), scene.offer(2)])).toEqual([null, null])
      scene.pass(1_000)
      expect([await scene.offer(3), scene.hasThreads]).toEqual(['declined', false])
      scene.pass(60_000)
      await scene.loadUntilTaken()
      expect(scene.log).toEqual(['node.thread.failed'])
    },
  )
})

it('a ring keeps the bytes of each job apart, whichever side does it, and reports each end', () => {
  const prng = new Prng(firstSeed)
  const writer = new RingWriter()
  const reader = new RingReader(writer.memory)
  const job = (bytes: Buffer) => [bytes.length, bytes[0] as number, bytes.at(-1) as number]
  const waiting: number[] = []
  const counts = { added: 0, ended: 0, refused: 0, told: 0 }
  const work = (): void => void reader.work(job, () => (counts.told += 1))
  writer.awaitReport(true)
  for (let step = 0; step < byDepth(600, 3_000, 50_000); step++) {
    if (prng.chance(0.6)) {
      // Large jobs fill the bytes, and small ones the slots.
      const bytes = Buffer.alloc(prng.int(1, step % 2_000 < 600 ? 500_000 : 100), step)
      const done = (result: unknown): void => {
        expect(result).toEqual(job(bytes))
        counts.ended += 1
      }
      const isAdded = writer.add(bytes, done)
      if (isAdded) waiting.push(bytes.length)
      counts[isAdded ? 'added' : 'refused'] += 1
    } else if (prng.chance(0.3)) {
      writer.help(job)
      if (waiting.length > 1) waiting.shift()
    } else if (waiting.shift() !== undefined) work()
    expect(writer.waitingBytes).toBe(waiting.reduce((sum, size) => sum + size, 0))
    expect(writer.waitingCount).toBe(waiting.length)
    if (counts.told === 0 || prng.chance(0.7)) continue
    counts.told = 0
    writer.awaitReport(true)
    writer.collect()
  }
  while (reader.awaitJob(0)) work()
  expect(counts.told).toBeLessThanOrEqual(1)
  if (counts.told === 1) writer.collect()
  expect([counts.ended, counts.refused > 0, writer.isEmpty]).toEqual([counts.added, true, true])
})
