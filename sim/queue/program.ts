/** A user's program, on a machine of its own. It adds jobs, may work on them, and is restarted. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import { JobQueue, QueueError } from '#libraries/queue'
import { Violation } from '../violation.ts'
import { SCHEDULE } from './due-times.ts'
import { Handler } from './handler.ts'
import { nameOf } from './ledger.ts'
import type { Entry, Ledger } from './ledger.ts'
import { hasFaults } from './profile.ts'
import { LAYOUT, ORDERS } from './scene.ts'
import type { Scene } from './scene.ts'

/** A job's time limit, 30 s for the cluster, 30 s for a connection that is being opened, and pauses. */
const CLOSING_MS_MAX = 90_000
/** A retry's pause may outlast the close. Its timer keeps no process alive. */
const LAST_PAUSE_MS = 1_100

export class Program {
  readonly machine: Machine
  /** Null while it waits for its next start. */
  process: SimProcess | null = null
  /** Null unless the queue is open. */
  queue: JobQueue<Entry> | null = null
  readonly #scene: Scene
  readonly #ledger: Ledger
  /** 0 for a program that only adds. */
  readonly #concurrency: number
  readonly #prng: Prng
  #stop = Promise.withResolvers<void>()
  #isOver = false
  #aliveCount = 0
  /** The calls of `add` that the present process waits for. */
  #adds = new Set<Entry>()

  constructor(scene: Scene, ledger: Ledger, name: string, concurrency: number) {
    this.machine = scene.world.machine(name)
    this.#scene = scene
    this.#ledger = ledger
    this.#concurrency = concurrency
    this.#prng = scene.world.prng(name)
    const { programSkewMs } = scene.profile.queue
    this.machine.jumpWall(this.#prng.int(-programSkewMs, programSkewMs))
    this.#start()
  }

  get isAdding(): boolean {
    return this.#adds.size > 0
  }

  get isReady(): boolean {
    return this.queue !== null && this.process?.isFrozen === false
  }

  get hasEnded(): boolean {
    return this.#isOver && this.#aliveCount === 0
  }

  /** Resolves with null if the call has failed, the process has died, or there is no open queue. */
  async call<T>(use: (queue: JobQueue<Entry>) => Promise<T>): Promise<T | null> {
    const { queue, process } = this
    if (queue === null || process === null) return null
    const died = new Promise<null>((resolve) => process.own({ die: () => resolve(null) }))
    const answered = use(queue).catch((error: unknown) => {
      if (!process.isDead) this.check(error)
      return null
    })
    return Promise.race([answered, died])
  }

  /** Sets the schedule, if the run has one, with a value that it has not had. */
  async schedule(): Promise<void> {
    const { timing } = this.#scene.profile.queue
    if (timing === null || this.#scene.isCalm) return
    await this.call((queue) => queue.schedule(SCHEDULE, timing, this.#ledger.enter('scheduled')))
  }

  /** As on SIGTERM: closes the queue. Another process follows. */
  restart(): void {
    if (this.process === null) return
    this.#scene.world.schedule(0, 'SIGTERM', this.#stop.resolve, this.process)
  }

  end(): void {
    this.#isOver = true
    this.restart()
  }

  #start(): void {
    if (this.#isOver) return
    if (!this.machine.isOn) this.machine.powerOn()
    this.#stop = Promise.withResolvers()
    this.#aliveCount += 1
    const process = this.machine.start('app', (it) => this.#main(it))
    this.process = process
    process.own({
      die: () => {
        this.#aliveCount -= 1
        this.#replace(process)
      },
    })
  }

  #replace(process: SimProcess): void {
    if (this.process !== process) return
    this.process = null
    this.queue = null
    const waitMs = this.#prng.int(1, this.#prng.pick([100, 1_500]))
    this.#scene.world.schedule(waitMs, `start ${this.machine.name} again`, () => this.#start())
  }

  async #main(process: SimProcess): Promise<void> {
    const { world } = this.#scene
    const clock = new CountingClock(process.io.clock)
    const queue = await this.#open(process, clock)
    if (queue !== null) await this.#use(process, queue)
    if (process.isDead) return
    this.#replace(process)
    await sleep(process.io.clock, LAST_PAUSE_MS)
    const links = [...world.network.links].filter(({ client }) => client.process === process)
    const openCount = links.filter(({ client }) => !client.isClosed).length
    if (openCount + clock.timers.size > 0) {
      const left = `${openCount} connections and ${clock.timers.size} timers`
      throw new Violation('close', `${process.name} has left ${left}`)
    }
    process.kill()
  }

  /** Null if the cluster is not available. */
  async #open(process: SimProcess, clock: Clock): Promise<JobQueue<Entry> | null> {
    const { partitions, hasTopic } = this.#scene.profile.queue
    try {
      return await JobQueue.open(this.#scene.clientOn(process, clock), LAYOUT.name, {
        partitions,
        topic: hasTopic ? ORDERS : undefined,
        codec: { encode: ({ number }) => String(number), decode: this.#decode },
        report: this.check,
      })
    } catch (error) {
      this.check(error)
      return null
    }
  }

  async #use(process: SimProcess, queue: JobQueue<Entry>): Promise<void> {
    const { world, profile } = this.#scene
    const { attempts, pauseMs, timeoutMs } = profile.queue
    const concurrency = this.#concurrency
    const handler = new Handler(this.#scene, this.#ledger, process, concurrency)
    if (concurrency > 0) queue.work(handler.handle, { concurrency, attempts, pauseMs, timeoutMs })
    this.queue = queue
    this.#scene.spawn(this.schedule())
    this.#scene.spawn(this.#addJobs(process, queue))
    await this.#stop.promise

    world.note(`program: ${process.name} closes`)
    this.queue = null
    handler.isClosing = true
    const late = process.io.clock.after(CLOSING_MS_MAX, () => {
      throw new Violation('close', `${process.name} has not closed in ${CLOSING_MS_MAX} ms`)
    })
    if (handler.runningCount > 0) this.#scene.count('closes with running jobs')
    await queue.close()
    late.cancel()
    if (handler.runningCount > 0) throw new Violation('close', `${process.name} still runs a job`)
  }

  async #addJobs(process: SimProcess, queue: JobQueue<Entry>): Promise<void> {
    const prng = this.#prng
    const pauseMsMax = this.#scene.profile.queue.cuts?.hasBacklog === true ? 300 : 2_000
    const adds = (this.#adds = new Set<Entry>())
    while (this.queue === queue && !this.#scene.isCalm && !this.#scene.isFilled) {
      for (let count = prng.pick([1, 1, 2, 6]); count > 0; count--) {
        const entry = this.#ledger.drawJob()
        const confirm = (id: string): void => {
          this.#scene.world.note(`program: ${process.name} has added ${nameOf(entry)}`)
          this.#ledger.confirmed(entry, id)
        }
        const options = { delayMs: entry.delayMs, id: entry.id ?? undefined }
        const added = queue.add(entry, options).then(confirm, this.check)
        adds.add(entry)
        this.#scene.spawn(added.finally(() => adds.delete(entry)))
      }
      await sleep(process.io.clock, prng.int(1, pauseMsMax))
    }
  }

  readonly #decode = (bytes: Buffer): Entry => {
    const entry = this.#ledger.entryOf(bytes)
    if (entry.kind === 'undecodable' && !entry.isFixed) throw new SyntaxError('Unexpected token')
    return entry
  }

  /** Fails the seed unless the run explains this error of the queue. */
  readonly check = (error: unknown): void => {
    const { world, profile } = this.#scene
    if (error instanceof Violation) return world.fail(error)
    const { code, message } = error as QueueError
    if (code === 'JOB_FAILED' || code === 'JOB_DEAD') return
    world.note(`program: ${this.machine.name} is told ${code}: ${message}`)
    const mayBeAway = hasFaults(profile) && error instanceof QueueError && code === 'UNAVAILABLE'
    if (!mayBeAway) world.fail(new Violation('error', `${code}: ${message}`))
  }
}

/** Knows the timers that have neither run nor been cancelled. */
class CountingClock implements Clock {
  readonly timers = new Set<Timer>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly monotonicMs = (): number => this.#clock.monotonicMs()
  readonly wallMs = (): number => this.#clock.wallMs()
  readonly soon = (callback: () => void): void => this.#clock.soon(callback)

  after(delayMs: number, callback: () => void): Timer {
    const timer = this.#clock.after(delayMs, () => {
      this.timers.delete(timer)
      callback()
    })
    this.timers.add(timer)
    return {
      cancel: () => {
        this.timers.delete(timer)
        timer.cancel()
      },
    }
  }
}
