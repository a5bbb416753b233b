/** The handler of one worker: it does what each kind of job does, and counts its slots. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { FinalError } from '#libraries/queue'
import type { Job, QueueError } from '#libraries/queue'
import { Violation } from '../violation.ts'
import { nameOf } from './ledger.ts'
import type { Entry, Ledger } from './ledger.ts'
import type { Scene } from './scene.ts'

export class Handler {
  /** The program has called `close`. */
  isClosing = false
  readonly #scene: Scene
  readonly #ledger: Ledger
  readonly #process: SimProcess
  readonly #concurrency: number
  readonly #prng: Prng
  /** The world time at which each running job reaches its time limit. */
  readonly #limitsMs = new Map<Job<Entry>, number>()

  constructor(scene: Scene, ledger: Ledger, process: SimProcess, concurrency: number) {
    this.#scene = scene
    this.#ledger = ledger
    this.#process = process
    this.#concurrency = concurrency
    this.#prng = scene.world.prng(`handler ${process.name}`)
  }

  /** A job that is over its time limit has no slot. */
  get runningCount(): number {
    return [...this.#limitsMs.values()].filter((ms) => ms > this.#scene.world.nowMs).length
  }

  readonly handle = async (job: Job<Entry>): Promise<void> => {
    const { world, profile } = this.#scene
    // A killed process still runs its microtasks.
    if (this.#process.isDead) return never()
    this.#note(`starts attempt ${job.attempt} of ${nameOf(job.value)}`)
    this.#limitsMs.set(job, world.nowMs + profile.queue.timeoutMs)
    job.signal.addEventListener('abort', () => this.#aborted(job))
    try {
      this.#checkStart(job)
    } catch (error) {
      // The worker would take it for the job's failure.
      world.fail(error)
    }
    this.#ledger.running.add(job)
    try {
      await this.#run(job)
      if (this.#process.isDead) return
      job.value.isDone = true
      this.#note(`has done ${nameOf(job.value)}`)
    } finally {
      this.#limitsMs.delete(job)
      this.#ledger.running.delete(job)
      this.#scene.onAnswer(this.#process)
    }
  }

  #checkStart(job: Job<Entry>): void {
    const { name } = this.#process
    if (this.isClosing) throw new Violation('close', `${name} starts a job while it closes`)
    if (this.runningCount > this.#concurrency) {
      const count = `${this.runningCount} jobs, with a concurrency of ${this.#concurrency}`
      throw new Violation('concurrency', `${name} runs ${count}`)
    }
    this.#ledger.started(job)
  }

  async #run(job: Job<Entry>): Promise<void> {
    const { lockMs, timeoutMs } = this.#scene.profile.queue
    const { clock } = this.#process.io
    const prng = this.#prng
    const { isFixed, failures } = job.value
    const kind = isFixed ? 'quick' : job.value.kind
    if (kind === 'hanging') {
      this.#ledger.fails(job, timeoutMs)
      return never()
    }
    if (kind === 'slow') await sleep(clock, prng.int(lockMs, 2 * lockMs))
    else if (prng.chance(0.6)) await sleep(clock, prng.int(1, prng.pick([5, 150])))
    if (kind === 'crashing' && !this.#process.isDead) {
      this.#ledger.crashed()
      this.#process.kill()
    }
    if (prng.chance(0.5)) job.signal.throwIfAborted()
    if (kind === 'final') throw new FinalError('There is no such address')
    if (kind === 'doomed' || (kind === 'flaky' && job.attempt <= failures)) {
      this.#ledger.fails(job, 0)
      throw new Error('The provider is down')
    }
  }

  #aborted({ signal, value }: Job<Entry>): void {
    const { code } = signal.reason as QueueError
    this.#note(`${code} for ${nameOf(value)}`)
    this.#scene.count(code === 'TIMED_OUT' ? 'time limits' : 'lost locks')
    if (code === 'TIMED_OUT' || !this.#ledger.isUndisturbed) return
    this.#scene.world.fail(new Violation('lock lost', `${nameOf(value)}, without a fault`))
  }

  #note(text: string): void {
    this.#scene.world.note(`program: ${this.#process.name} ${text}`)
  }
}

function never(): Promise<never> {
  return new Promise(() => {})
}
