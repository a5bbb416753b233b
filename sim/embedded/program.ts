import type { Prng } from '#foundation/base'
import type { SimProcess } from '#foundation/simulated'
import { LogError, openLog } from '#libraries/embedded-log'
import type { Log, StateAt } from '#libraries/embedded-log'
import type { OpenedLog } from '../../src/libraries/embedded-log/log.ts'
import { erases } from '../erasing.ts'
import type { EmbeddedProfile } from './profile.ts'
import { fail, stateFromElsewhere } from './shadow.ts'
import type { LogShadow } from './shadow.ts'
import { codeOfTrouble, PATH } from './trouble.ts'

/**
 * Opens a log, checks its content, and runs random operations until none is left or the log fails.
 */
export class Program {
  readonly #process: SimProcess
  readonly #profile: EmbeddedProfile
  readonly #shadow: LogShadow
  readonly #prng: Prng
  /** Counts one operation. Returns false if none is left. */
  readonly #take: () => boolean
  /** The rejection of a promise that the program did not await. */
  #failure: unknown = null

  constructor(
    process: SimProcess,
    profile: EmbeddedProfile,
    shadow: LogShadow,
    prng: Prng,
    take: () => boolean,
  ) {
    this.#process = process
    this.#profile = profile
    this.#shadow = shadow
    this.#prng = prng
    this.#take = take
  }

  /** Resolves unless the process is killed. Throws Violation. */
  async run(): Promise<void> {
    const log = await this.#open()
    if (log === null) return
    try {
      await this.#look(log)
      while (this.#take()) {
        await this.#sleep(this.#prng.float() * this.#profile.thinkMs)
        if (this.#failure !== null) throw this.#failure
        await this.#work(log)
        if (log.failure !== null || this.#prng.chance(0.01)) break
      }
      await this.#look(log)
    } catch (error) {
      this.#troubled(error)
    }
    await this.#close(log)
  }

  async #open(): Promise<Log | null> {
    const { segmentBytes, flushMs, compression, journalBytes, blockingFlush } = this.#profile
    const { io } = this.#process
    try {
      const log = await openLog(PATH, {
        io,
        segmentBytes,
        flushMs,
        compression,
        journalBytes,
        blockingFlush,
        onEvent: ({ event }) => this.#process.world.note(`program: ${event}`),
      })
      this.#process.afterStep = () => (log as OpenedLog).checkInvariants()
      this.#shadow.opened(log.start, log.end)
      // Opening the log flushes what recovery has kept.
      this.#shadow.durable(log.end)
      return log
    } catch (error) {
      // No fault of this simulation takes a flushed record, so a false alarm fails it too.
      if (error instanceof LogError && error.code === 'CORRUPT') fail('lost', error.message)
      this.#troubled(error)
      return null
    }
  }

  async #close(log: Log): Promise<void> {
    try {
      await log.close()
      if (log.failure === null) this.#shadow.durable(this.#shadow.end)
    } catch (error) {
      this.#troubled(error)
    }
  }

  /** Reads the snapshot and all records, and compares them with the shadow. */
  async #look(log: Log): Promise<void> {
    const snapshot = this.#snapshotOf(log)
    if (snapshot === null) this.#shadow.loadedNone(log.start)
    else this.#shadow.loaded(snapshot.offset, snapshot.data)
    let next = log.start
    for await (const { offset, value } of log.iterate()) {
      if (offset !== next) fail('gap', `read offset ${offset}, next was ${next}`)
      this.#shadow.read(offset, value)
      next = offset + 1
    }
    if (next !== this.#shadow.end) {
      fail('lost', `reading ended at ${next}, the end is ${this.#shadow.end}`)
    }
  }

  #snapshotOf(log: Log): StateAt | null {
    try {
      return log.loadSnapshot()
    } catch (error) {
      // The program also removes the start of the log without saving a snapshot.
      if (error instanceof LogError && error.code === 'CORRUPT') return null
      throw error
    }
  }

  async #work(log: Log): Promise<void> {
    const prng = this.#prng
    const shadow = this.#shadow
    const dice = prng.float()
    this.#process.world.note(`program: ${log.start} to ${log.end}`)
    if (dice < 0.45) return this.#append(log)
    if (dice < 0.6) return this.#commit(log)
    if (dice < 0.71) return this.#read(log)
    if (dice < 0.75) return this.#follow(log)
    if (dice < 0.82) {
      const { end } = shadow
      await log.flush()
      return shadow.durable(end)
    }
    if (dice < 0.86) return log.roll()
    if (dice < 0.9) return this.#truncateBefore(log)
    if (dice < 0.94) return this.#truncateFrom(log)
    if (dice < 0.98 || !this.#profile.restarts) return this.#snapshot(log)
    return this.#restart(log)
  }

  /** Starts several commits at once. They must resolve in order. */
  async #commit(log: Log): Promise<void> {
    const prng = this.#prng
    const shadow = this.#shadow
    const first = shadow.end
    let offset = first
    const commits = Array.from({ length: prng.pick([1, 3, 20]) }, async (_, index) => {
      const count = prng.pick([1, 1, 3])
      const sizeBytes = prng.pick([30, 90, 400])
      const values =
        index === 0 ? shadow.trying(count, sizeBytes) : shadow.tryingMore(count, sizeBytes)
      const expected = offset
      offset += count
      const found = await log.commitAll(values)
      if (found !== expected) fail('offset', `committed at ${found}, it was to be ${expected}`)
      if (shadow.durableEnd > found) fail('order', `${found} is told after what comes behind it`)
      shadow.committed(found + count)
    })
    const results = await Promise.allSettled(commits)
    for (const result of results) if (result.status === 'rejected') throw result.reason
    // These commits share batches, so most of their boundaries lie inside one.
    if (commits.length > 1 && prng.chance(0.2)) await this.#truncateFrom(log, first)
  }

  async #append(log: Log): Promise<void> {
    const prng = this.#prng
    const shadow = this.#shadow
    const values = shadow.trying(prng.pick([1, 1, 2, 7]), prng.pick([30, 90, 400]))
    const [first = ''] = values
    const appended =
      values.length === 1 && prng.chance(0.5) ? log.append(first) : log.appendAll(values)
    shadow.appended(appended.offset)
    if (prng.chance(0.4)) return
    const isDurable = appended.durable.then(() => shadow.durable(appended.offsetEnd))
    if (prng.chance(0.7)) return isDurable
    isDurable.catch((error: unknown) => {
      // The program may have truncated these records before they became durable.
      if (error instanceof LogError && error.code === 'TRUNCATED') return
      this.#failure = error
    })
  }

  async #read(log: Log): Promise<void> {
    if (log.start === log.end) return
    const offset = this.#prng.int(log.start, log.end - 1)
    const maxBytes = this.#prng.pick([1, 500, 100_000])
    const records = await log.read(offset, { maxBytes })
    if (records[0]?.offset !== offset) {
      fail('gap', `asked for offset ${offset}, got ${records[0]?.offset}`)
    }
    for (const record of records) this.#shadow.read(record.offset, record.value)
  }

  /** What `tail` or a read-only log gives must survive a power cut, even one that comes at once. */
  async #follow(log: Log): Promise<void> {
    const { faults, faultKinds } = this.#profile
    const { world, machine } = this.#process
    // A read-only log flushes by itself, and would take the writer's disk errors.
    if (faultKinds.includes('syncError') || this.#prng.chance(0.5)) await this.#tail(log)
    else await this.#readOnly()
    if (faults === 0 || !faultKinds.includes('powerCut') || this.#prng.chance(0.7)) return
    world.schedule(0, 'nemesis: powerCut', () => machine.powerCut())
    await this.#sleep(1)
  }

  async #tail(log: Log): Promise<void> {
    const stop = new AbortController()
    this.#process.io.clock.after(this.#profile.thinkMs, () => stop.abort())
    const from = Math.max(log.start, log.end - 3)
    for await (const { offset, value } of log.tail(from, { signal: stop.signal })) {
      this.#shadow.read(offset, value)
      this.#shadow.durable(offset + 1)
    }
  }

  async #readOnly(): Promise<void> {
    const log = await openLog(PATH, { io: this.#process.io, readOnly: true })
    if (log.end !== this.#shadow.end) fail('lost', `a read-only log ends at ${log.end}`)
    this.#shadow.durable(log.end)
    await log.close()
  }

  async #truncateBefore(log: Log): Promise<void> {
    const offset = this.#prng.int(log.start, log.end)
    this.#shadow.startMax = Math.max(this.#shadow.startMax, offset)
    const start = await log.truncateBefore(offset)
    this.#shadow.startMin = Math.max(this.#shadow.startMin, offset)
    if (start !== offset) fail('undeleted', `truncated before ${offset}, the start is ${start}`)
    if (erases(this.#process.world)) await log.erase()
  }

  async #truncateFrom(log: Log, offsetMin = log.start): Promise<void> {
    const shadow = this.#shadow
    const offset = shadow.boundary((ends) =>
      this.#prng.pick([offsetMin, ...ends.filter((end) => end > offsetMin)]),
    )
    const { end } = shadow
    shadow.cutting = offset
    await log.truncateFrom(offset)
    if (log.end !== offset) fail('offset', `truncated from ${offset}, the end is ${log.end}`)
    shadow.cut(offset)
    // A truncation flushes the log, but only if it removes something.
    if (offset < end) shadow.durable(offset)
  }

  async #snapshot(log: Log): Promise<void> {
    const shadow = this.#shadow
    const offset = this.#prng.int(log.start, log.end)
    const truncate = this.#prng.chance(0.3)
    if (truncate) shadow.startMax = Math.max(shadow.startMax, offset)
    await log.saveSnapshot({ offset, data: shadow.stateAt(offset) }, { truncate })
    shadow.durable(offset)
    const found = log.loadSnapshot()
    if (found === null) fail('snapshot', `saved at ${offset}, found none`)
    shadow.loaded(found.offset, found.data)
  }

  /** Saves a snapshot beyond the log end, as a Raft follower does. The log restarts there. */
  async #restart(log: Log): Promise<void> {
    const shadow = this.#shadow
    const offset = log.end + this.#prng.pick([1, 5, 300])
    shadow.restarting = offset
    await log.saveSnapshot({ offset, data: stateFromElsewhere(offset) }, { truncate: true })
    shadow.restarted(offset)
    if (log.start !== offset || log.end !== offset) {
      fail('undeleted', `began anew at ${offset}, the log has ${log.start} to ${log.end}`)
    }
    await this.#look(log)
  }

  /**
   * Rethrows an error unless a disk fault explains it. After FAILED, unflushed records may be lost.
   */
  #troubled(error: unknown): void {
    const code = codeOfTrouble(error, this.#process, this.#profile)
    if (code === 'FAILED') this.#shadow.mayHaveLostTail = true
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#process.io.clock.after(delayMs, resolve))
  }
}
