/** What people do to a running queue, each time through any of its programs. */
import type { Prng } from '#foundation/base'
import { isRetriable } from '#client'
import type { ClusterClient } from '#client'
import { JobQueue, QueueError, SharedState } from '#libraries/queue'
import { erases, isRefusedByFault } from '../erasing.ts'
import { Violation } from '../violation.ts'
import { SCHEDULE } from './due-times.ts'
import { lettersOf } from './inspector.ts'
import type { Ledger } from './ledger.ts'
import { mayJumpNodeClocks } from './profile.ts'
import type { Program } from './program.ts'
import { LAYOUT } from './scene.ts'
import type { Scene } from './scene.ts'

/** In three seeds of ten, because no checker knows the delay of a job that `runNow` has got. */
function runsEarly({ seed }: { readonly seed: number }): boolean {
  return [1, 2, 7].includes(seed % 10)
}

export class Operator {
  readonly #scene: Scene
  readonly #ledger: Ledger
  readonly #client: ClusterClient
  readonly #programs: readonly Program[]
  readonly #prng: Prng
  /** A `resume` has failed, and may still take effect. */
  #mayResumeLate = false

  constructor(scene: Scene, ledger: Ledger, client: ClusterClient, programs: readonly Program[]) {
    this.#scene = scene
    this.#ledger = ledger
    this.#client = client
    this.#programs = programs
    this.#prng = scene.world.prng('operator')
  }

  /** Resolves when the faults have ended, and all its calls are answered. */
  async run(): Promise<void> {
    const { retriesLetters, cancels, pauses, timing, customIdChance, cuts, empties } =
      this.#scene.profile.queue
    await Promise.all([
      retriesLetters && this.#repeat(3_000, () => this.retryLetters()),
      cancels && this.#repeat(800, () => this.#cancel()),
      cancels && this.#repeat(3_000, () => this.#cancel()),
      runsEarly(this.#scene.world) && this.#repeat(1_000, () => this.#runNow()),
      // Each call excuses the loss of all earlier jobs, so there are few.
      empties && this.#repeat(3_000, () => this.#cancelAll(), 2),
      empties && this.#repeat(6_000, () => this.#cancelAll(), 1),
      customIdChance > 0 && this.#repeat(600, () => this.#get()),
      this.#repeat(4_000, () => this.#count()),
      (cuts?.erases ?? erases(this.#scene.world)) && this.#repeat(2_000, () => this.#erase()),
      pauses && this.#repeat(3_000, () => this.#pause()),
      timing !== null && this.#repeat(1_000, () => this.#changeSchedule()),
    ])
  }

  /** Runs some dead letters again, most with their cause fixed, and often from two programs at once. */
  async retryLetters(): Promise<void> {
    const prng = this.#prng
    const letters = await lettersOf(this.#client).catch((error: unknown) => {
      if (isRetriable(error)) return []
      throw error
    })
    const chosen = letters.filter(() => prng.chance(0.6))
    const callers = this.#ready().filter((_, index) => index === 0 || prng.chance(0.6))
    if (chosen.length === 0 || callers.length === 0) return
    for (const entry of chosen.map((letter) => this.#ledger.checkLetter(letter))) {
      entry.isFixed ||= ['hanging', 'crashing'].includes(entry.kind) || prng.chance(0.7)
      // A job that fails again is a new letter, which the next caller may find.
      entry.retries += entry.isFixed ? 1 : callers.length
    }
    if (callers.length > 1) this.#scene.count('concurrent retries')
    const ids = chosen.map(({ job }) => job.id)
    const calls = callers.map((program) => program.call((queue) => queue.retryDeadLetters(ids)))
    for (const count of await Promise.all(calls)) this.#scene.count('retried letters', count ?? 0)
  }

  /** Resumes the queue. Returns what keeps it from running, or null. */
  async resume(): Promise<string | null> {
    if (!this.#scene.profile.queue.pauses) return null
    const program = this.#anyProgram()
    if (program === null) return 'no program can resume the queue'
    this.#ledger.pausedMs = Infinity
    const isResumed = await program.call((queue) => queue.resume().then(() => true))
    this.#mayResumeLate ||= isResumed === null
    return isResumed === null ? 'the queue may be paused' : null
  }

  /** Removes the schedule once it has caught up. Returns what keeps it from that, or null. */
  async endSchedule(): Promise<string | null> {
    const { cluster, profile } = this.#scene
    if (profile.queue.timing === null) return null
    const schedules = await this.#readSchedules()
    if (schedules === null) return 'the schedule cannot be read'
    const nowMs = Math.min(...cluster.nodes.map(({ machine }) => machine.wallMs))
    const isBehind = schedules.some(({ nextDueMs }) => (nextDueMs ?? 0) < nowMs - 1_000)
    if (isBehind && !mayJumpNodeClocks(profile)) return 'the schedule is behind'
    const wasThere = await this.#anyProgram()?.call((queue) => queue.removeSchedule(SCHEDULE))
    return wasThere === false ? null : 'the schedule is not removed'
  }

  /** Call it when the queue is empty. Returns an answer that does not say so, or null. */
  async checkAtRest(): Promise<string | null> {
    const [ledger, program] = [this.#ledger, this.#anyProgram()]
    const counts = JSON.stringify(await program?.call((queue) => queue.counts()))
    const dead = (await lettersOf(this.#client)).length
    if (counts !== JSON.stringify({ waiting: 0, delayed: 0, dead })) return `counts says ${counts}`
    const ids = [...ledger.customIds]
    const jobs = await program?.call((queue) =>
      Promise.all(ids.map((id) => queue.get(id).then(ledger.getting(id)))),
    )
    if (!jobs) return 'get fails'
    const open = jobs.find((it) => it !== null && !['done', 'dead', 'cancelled'].includes(it.state))
    if (open) return `get says ${JSON.stringify(open)}`
    // Counts end at 0, which would hide this.
    const shared = new SharedState(this.#client, LAYOUT)
    try {
      const summary = await shared.summary()
      return summary?.delayed === 0 && summary.waiting === 0
        ? null
        : `counts subtracts ${JSON.stringify(summary)}`
    } catch (error) {
      if (error instanceof QueueError) return error.message
      throw error
    } finally {
      await shared.close()
    }
  }

  /** Call it when the queue is empty and its programs have ended. Nothing moves, so answers are exact. */
  async checkWithoutWorkers(): Promise<void> {
    const [scene, prng] = [this.#scene, this.#prng]
    if (scene.profile.queue.restores) return
    // These programs repeat no call.
    Object.assign(scene.world.network.options, { cutChance: 0, stallChance: 0 })
    const process = scene.world.machine('last').process('last')
    const open = () => JobQueue.open(scene.clientOn(process), LAYOUT.name, { report: () => {} })
    const [queue, counter] = [await open(), await open()]
    const states = new Map<string, string>()
    const check = (call: string, answer: unknown, expected: unknown): void => {
      if (answer !== expected)
        throw new Violation(
          call,
          `without workers it says ${String(answer)}, not ${String(expected)}`,
        )
    }
    for (let step = 0; step < 8; step++) {
      const [id, list] = [`last ${prng.int(1, 3)}`, prng.pick(['waiting', 'delayed'] as const)]
      const waits = (states.get(id) ?? 'cancelled') !== 'cancelled'
      if (prng.chance(0.3)) {
        check('cancel', await queue.cancel(id), waits)
        if (waits) states.set(id, 'cancelled')
      } else {
        await queue.add(0, { id, delayMs: list === 'delayed' ? 86_400_000 : 0 })
        if (!waits) states.set(id, list)
      }
      check('get', (await queue.get(id))?.state, states.get(id))
      const counts = await counter.counts()
      for (const it of ['waiting', 'delayed'] as const)
        check('counts', counts[it], [...states.values()].filter((state) => state === it).length)
    }
    scene.count('exact checks')
    process.kill()
  }

  async #erase(): Promise<void> {
    const onError = (error: unknown): void => {
      if (isRefusedByFault(error)) return
      if (!(error instanceof QueueError && error.code === 'CLOSED')) throw error
    }
    await this.#anyProgram()?.call((queue) =>
      queue.erase({ force: true }).then(() => this.#scene.count('erasures'), onError),
    )
  }

  async #get(): Promise<void> {
    const ids = [...this.#ledger.customIds].slice(-8)
    if (ids.length === 0) return
    const id = this.#prng.pick(ids)
    await this.#anyProgram()?.call((queue) => queue.get(id).then(this.#ledger.getting(id)))
  }

  async #count(): Promise<void> {
    await this.#anyProgram()?.call((queue) => queue.counts().then(this.#ledger.counting()))
  }

  async #repeat(pauseMsMax: number, step: () => Promise<void>, times = Infinity): Promise<void> {
    for (let count = 0; count < times; count++) {
      await this.#client.sleep(this.#prng.int(1, pauseMsMax))
      if (this.#scene.isCalm) return
      await step()
    }
  }

  async #cancel(): Promise<void> {
    const [program, entry] = [this.#anyProgram(), this.#ledger.pickToCancel()]
    if (program === null || entry === null) return
    const onAnswer = this.#ledger.cancelling(entry)
    await program.call((queue) => queue.cancel(String(entry.id)).then(onAnswer))
  }

  async #runNow(): Promise<void> {
    const [program, entry] = [this.#anyProgram(), this.#ledger.pickToCancel()]
    if (program === null || entry === null) return
    const onAnswer = this.#ledger.runningNow(entry)
    await program.call((queue) => queue.runNow(String(entry.id)).then(onAnswer))
  }

  async #cancelAll(): Promise<void> {
    const program = this.#anyProgram()
    if (program === null) return
    const onEnd = this.#ledger.cancellingAll()
    onEnd(await program.call((queue) => queue.cancelAll()))
  }

  async #pause(): Promise<void> {
    const { world } = this.#scene
    const isPaused = await this.#anyProgram()?.call((queue) => queue.pause().then(() => true))
    if (isPaused === true && !this.#mayResumeLate) {
      world.note('operator: the queue is paused')
      this.#ledger.pausedMs = world.nowMs
      this.#scene.count('pauses')
    }
    await this.#client.sleep(this.#prng.int(1, 2_500))
    await this.resume()
  }

  async #changeSchedule(): Promise<void> {
    await this.#anyProgram()?.schedule()
    await this.#readSchedules()
  }

  async #readSchedules() {
    const onNextDue = this.#ledger.readingSchedule()
    const schedules = (await this.#anyProgram()?.call((queue) => queue.schedules())) ?? null
    for (const { lastDueMs, nextDueMs } of schedules ?? []) {
      if (nextDueMs !== null) onNextDue(nextDueMs)
      if (lastDueMs !== null) this.#ledger.dueTimes.confirmed(lastDueMs)
    }
    return schedules
  }

  #ready(): Program[] {
    return this.#programs.filter(({ isReady }) => isReady)
  }

  #anyProgram(): Program | null {
    const ready = this.#ready()
    return ready.length === 0 ? null : this.#prng.pick(ready)
  }
}
