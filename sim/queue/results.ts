/**
 * A second queue, in which a few ids are used again and again. A handler returns its job's number, so
 * the answer of `result` tells whose it is. The ledger's ids would not do: they stay taken for a day.
 */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import { FinalError, JobQueue, layoutOf, QueueError } from '#libraries/queue'
import { Violation } from '../violation.ts'
import { hasFaults, mayJumpNodeClocks } from './profile.ts'
import type { Scene } from './scene.ts'

/** A `final` job succeeds as a retried dead letter. The result of a `large` one is not kept. */
const KINDS = ['quick', 'quick', 'slow', 'flaky', 'final', 'final', 'large'] as const
const NAME = 'answers'
const ANSWER_MS_MAX = 300_000
/** A history that expires during the run. */
const SHORT_MS = 1_000
/** The job that shows that the worker runs. */
const FIRST = -1

interface Question {
  readonly id: string
  readonly number: number
  readonly kind: (typeof KINDS)[number]
  hasFailed: boolean
  mayBeCancelled: boolean
  /** When a handler has first returned, in world time. */
  doneMs: number
}

export class Results {
  readonly #scene: Scene
  readonly #prng: Prng
  /** One clock for all, so that the order of the jobs and the age of an entry are known. */
  readonly #machine: Machine
  readonly #keepHistoryMs: number
  readonly #questions: Question[] = []
  #worker: SimProcess | null = null

  constructor(scene: Scene) {
    this.#scene = scene
    this.#machine = scene.world.machine('asker')
    this.#prng = scene.world.prng('results')
    this.#keepHistoryMs = this.#prng.pick([SHORT_MS, 3_600_000])
    if (this.#keepHistoryMs === SHORT_MS) scene.expiringTopic = layoutOf(NAME).history
  }

  /**
   * Call it before the faults, which would otherwise end before the first job. The returned workload
   * resolves when they have ended, and each call is answered.
   */
  async setUp(): Promise<() => Promise<void>> {
    const process = this.#machine.process('asker')
    // Each has its own copy of the state.
    const queues = [await this.#open(process), await this.#open(process)]
    this.#replaceWorker()
    for (const queue of queues) {
      await queue
        .add(FIRST, { id: 'first' })
        .then((id) => queue.result(id))
        .catch((error: QueueError) => error.code === 'RESULT_NOT_KEPT' || this.#excuse(error))
    }
    return async () => {
      await Promise.all(['a', 'b', 'c'].map((id) => this.#useId(id, process, queues)))
      this.#worker?.kill()
      process.kill()
    }
  }

  async #open(process: SimProcess): Promise<JobQueue<number>> {
    const options = { keepHistoryMs: this.#keepHistoryMs, report: () => {} }
    for (;;) {
      const client = this.#scene.clientOn(process)
      const queue = await JobQueue.open<number>(client, NAME, options).catch(this.#excuse)
      if (queue !== null) return queue
      await sleep(process.io.clock, 500)
    }
  }

  #replaceWorker(): void {
    const { world } = this.#scene
    this.#worker?.kill()
    const process = (this.#worker = this.#machine.process('answerer'))
    const handle = async ({ value }: { value: number }): Promise<unknown> => {
      if (value === FIRST) return value
      const question = this.#questions[value] as Question
      const { kind, hasFailed } = question
      await sleep(process.io.clock, this.#prng.int(1, kind === 'slow' ? 1_500 : 20))
      question.hasFailed = true
      if (!hasFailed && kind === 'final') throw new FinalError(`job ${value}`)
      if (!hasFailed && kind === 'flaky') throw new Error(`job ${value}`)
      question.doneMs = Math.min(question.doneMs, world.nowMs)
      return kind === 'large' ? 'x'.repeat(5_000) : value
    }
    const options = { concurrency: 6, pauseMs: 20 }
    this.#scene.spawn(this.#open(process).then((queue) => queue.work(handle, options)))
  }

  async #useId(id: string, { io }: SimProcess, queues: Array<JobQueue<number>>): Promise<void> {
    const [scene, prng] = [this.#scene, this.#prng]
    while (!scene.isCalm) {
      // The pauses grow, so that a long run costs little more than a short one.
      await sleep(io.clock, prng.int(2, 200 + this.#questions.length ** 2))
      const [number, kind] = [this.#questions.length, prng.pick(KINDS)]
      const mayBeCancelled = prng.chance(0.15)
      const question = { id, number, kind, hasFailed: false, mayBeCancelled, doneMs: Infinity }
      this.#questions.push(question)
      const options = { id, uniqueForMs: 1, delayMs: mayBeCancelled ? 300 : 0 }
      const queue = prng.pick(queues)
      const adding = queue.add(number, options).then(() => mayBeCancelled && queue.cancel(id))
      // A call that has failed may take effect at any time, so nobody could say which job is the newest.
      if ((await adding.catch(this.#excuse)) === null) return
      if (hasFaults(scene.profile) && prng.chance(0.03)) this.#replaceWorker()
      // The next job overtakes this one.
      if (kind === 'slow' && prng.chance(0.7)) continue
      await Promise.all(queues.map((it) => this.#ask(it, question)))
      if (prng.chance(0.6)) continue
      if (prng.chance(0.3)) await sleep(io.clock, 1_100)
      else await queue.retryDeadLetters([id]).catch(this.#excuse)
      await this.#ask(prng.pick(queues), question)
    }
  }

  async #ask(queue: JobQueue<number>, question: Question): Promise<void> {
    const { world, profile } = this.#scene
    const { id, number, kind, mayBeCancelled } = question
    const wrong = (text: string) =>
      new Violation('result', `${text} for job ${number} (${kind}), the newest of ${id}`)
    let isAnswered = false
    world.schedule(ANSWER_MS_MAX, 'a result is due', () => {
      if (!isAnswered) throw wrong('there is no answer')
    })
    const answer = await queue.result(id).catch((error: QueueError) => error.code)
    isAnswered = true
    // Retention goes by a node's clock, which may be off by seconds or minutes.
    const mayGoEarly =
      this.#keepHistoryMs === SHORT_MS &&
      (mayJumpNodeClocks(profile) || profile.queue.nodeSkewMs > 0)
    const isExpired = world.nowMs - question.doneMs >= (mayGoEarly ? 0 : this.#keepHistoryMs - 1)
    const hasNone = question.doneMs === Infinity && (mayBeCancelled || kind === 'final')
    const isPossible: Record<string, boolean> = {
      [number]: question.doneMs < Infinity,
      JOB_DEAD: kind === 'final',
      JOB_CANCELLED: mayBeCancelled,
      RESULT_NOT_KEPT: kind === 'large' || isExpired || hasNone,
      UNAVAILABLE: hasFaults(this.#scene.profile),
    }
    if (!isPossible[String(answer)]) throw wrong(`it says ${String(answer)}`)
    this.#scene.count(answer === number ? 'results' : `results refused with ${String(answer)}`)
  }

  readonly #excuse = (error: unknown): null => {
    const isOutage = error instanceof QueueError && error.code === 'UNAVAILABLE'
    if (isOutage && hasFaults(this.#scene.profile)) return null
    throw error
  }
}
