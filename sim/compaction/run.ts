/** One seed of the compaction profile. The cleaners work in the background all the time. */
import type { Prng } from '#foundation/base'
import { World } from '#foundation/simulated'
import type { Trace } from '#foundation/simulated'
import { LogError, verifyLogDir } from '#storage/log'
import { scrub } from '../../src/storage/log/maintenance.ts'
import { reportAssertions } from '../cluster/invariants.ts'
import { runToEnd } from '../seeds.ts'
import type { Outcome } from '../seeds.ts'
import { Violation } from '../violation.ts'
import { checkCompacted, consume, History } from './history.ts'
import type { CompactionProfile } from './profile.ts'
import { LOG_DIR, Replica } from './replica.ts'
import { Writers } from './writers.ts'

/** Longer than a cleaner waits to retry an uncleanable log, or for a tombstone to expire. */
const QUIET_MS = 20_000
/** The slowest cleaner of the profile needs about a minute for the longest log. */
const CLEANING_MS_MAX = 200_000
const CRASH_CALLS = [['rename'], ['syncDirectory'], ['sync', 'write', 'rename']] as const

export function runCompaction(
  profile: CompactionProfile,
  { trace }: { readonly trace: Trace },
): Promise<Outcome> {
  const world = new World({ seed: profile.seed, trace })
  reportAssertions(world)
  const run = new CompactionRun(world, profile)
  return runToEnd(run, () => run.play(), { forMs: 3_600_000 })
}

class CompactionRun {
  readonly world: World
  /** The first one leads. */
  readonly replicas: Replica[]
  readonly #profile: CompactionProfile
  readonly #prng: Prng
  readonly #writers: Writers
  readonly #history = new History()
  #epoch = 0
  #committedEnd = 0
  /** The follower is away for this many more writes. */
  #awayFor = 0

  constructor(world: World, profile: CompactionProfile) {
    this.world = world
    this.#profile = profile
    this.#prng = world.prng('scenario')
    this.#writers = new Writers(world.prng('writers'), profile.keys)
    this.replicas = Array.from(
      { length: profile.replicas },
      (_, index) => new Replica(world.machine(`node${index}`), profile),
    )
  }

  get starts(): number {
    return this.replicas.reduce((sum, { starts }) => sum + starts, 0)
  }

  async play(): Promise<void> {
    const { operations, faults } = this.#profile
    const prng = this.#prng
    for (const replica of this.replicas) await replica.start()
    for (let step = 0; step < operations; step++) {
      await this.#write(Array.from({ length: prng.int(1, 6) }, () => this.#writers.next()))
      if (prng.chance(faults / operations)) await this.#strike()
      await this.#sleep(prng.int(0, 300))
      if (prng.chance(0.3)) await this.#check(prng.pick(this.#inSync))
    }
    this.#awayFor = 0
    await this.#write(this.#writers.endAll())
    for (const { log } of this.replicas) log.roll()
    await this.#untilCleanersRest()
    for (const replica of this.replicas) await this.#checkAtEnd(replica)
  }

  get #leader(): Replica {
    return this.replicas[0] as Replica
  }

  get #inSync(): Replica[] {
    return this.#awayFor > 0 ? [this.#leader] : this.replicas
  }

  async #write(batches: readonly Buffer[]): Promise<void> {
    const [leader, follower] = [this.#leader, this.replicas[1]]
    leader.isFullyReplicated = follower === undefined
    leader.append(batches, this.#epoch)
    await leader.log.flush()
    for (const batch of batches) this.#history.add(batch)
    this.#committedEnd = leader.log.highWatermark = leader.log.logEnd
    if (follower === undefined) return
    const wasAway = this.#awayFor > 0
    if (--this.#awayFor > 0) return
    await follower.follow(leader)
    if (wasAway) {
      // The follower has copied several segments without a flush. A power cut may tear any of them.
      follower.machine.powerCut()
      await follower.start()
      await follower.follow(leader)
    }
    await follower.log.flush()
    leader.isFullyReplicated = true
  }

  async #strike(): Promise<void> {
    const prng = this.#prng
    const replica = prng.pick(this.#inSync)
    const kinds = ['crash', 'crash', 'crash', 'diskFull', 'uncommitted'] as const
    const kind = prng.pick(
      this.#inSync.length > 1 ? ([...kinds, 'away', 'failover', 'rot'] as const) : kinds,
    )
    this.world.note(`nemesis: ${kind} of ${replica.machine.name}`)
    if (kind === 'crash') await this.#crash(replica)
    else if (kind === 'diskFull') await this.#fillDisk(replica)
    else if (kind === 'uncommitted') await this.#appendAndTruncate(replica)
    else if (kind === 'rot') await this.#rot(replica)
    else if (kind === 'away') this.#awayFor = prng.int(5, 25)
    else {
      this.replicas.reverse()
      this.#epoch += 1
    }
    await this.#check(replica)
  }

  /** Crashes inside a disk call of the cleaner, and perhaps again during recovery. */
  async #crash(replica: Replica): Promise<void> {
    const prng = this.#prng
    const arm = (): (() => void) =>
      replica.machine.volume.inject({
        operations: prng.pick(CRASH_CALLS),
        nth: prng.int(1, 14),
        effect: {
          kind: prng.pick(['kill', 'powerCut'] as const),
          when: prng.pick(['before', 'after'] as const),
        },
      })
    replica.log.roll()
    let disarm = arm()
    await this.#sleep(1_000)
    disarm()
    disarm = arm()
    await replica.start()
    disarm()
    if (prng.chance(0.3) && replica.isUp) replica.machine.powerCut()
    if (!replica.isUp) await replica.start()
    const { log } = replica
    if (log.logEnd !== this.#committedEnd) {
      throw new Violation('lost', `the log ends at ${log.logEnd}, wanted ${this.#committedEnd}`)
    }
    log.highWatermark = log.logEnd
  }

  async #fillDisk({ machine: { volume } }: Replica): Promise<void> {
    volume.capacityBytes = volume.usedBytes + this.#prng.int(0, 4_000)
    await this.#sleep(1_000)
    volume.capacityBytes = Infinity
  }

  /**
   * Records that are flushed but never committed must not replace older values or a producer's last
   * batch, nor be read later.
   */
  async #appendAndTruncate(replica: Replica): Promise<void> {
    // This gives the cleaner work while they are there.
    if (this.#prng.chance(0.5)) replica.log.roll()
    replica.append(this.#writers.uncommitted(), this.#epoch)
    replica.log.roll()
    await this.#sleep(this.#prng.int(200, 1_200))
    // Two followers read them, but the answers are lost.
    const { log, cache } = replica
    const options = { maxBytes: 10_000, offsetEndMax: log.logEnd, minOneBatch: true, cache }
    for (let count = 0; count < 2; count++) await log.read(this.#committedEnd, options)
    await log.truncateTo(this.#committedEnd)
  }

  /** Flips a bit under the CRC of a segment's last batch, and repairs it from the other replica. */
  async #rot(replica: Replica): Promise<void> {
    const source = this.replicas.find((other) => other !== replica) as Replica
    const { disk } = replica.machine.process('rot').io
    const { dir } = replica.log
    // The copy may take longer than `delete.retention.ms` here, so the source must remove nothing.
    source.isFullyReplicated = false
    await this.#sleep(1_000)
    await replica.manager.close()
    const paths = disk.list(dir).map(({ name }) => `${dir}/${name}`)
    const sizeOf = (path: string): number => disk.stat(path)?.sizeBytes ?? 0
    const path = this.#prng.pick(paths.filter((one) => one.endsWith('.log') && sizeOf(one) > 0))
    replica.machine.volume.flipBit(path, sizeOf(path) - this.#prng.int(1, 40), 3)
    await replica.start()
    const { log } = replica
    await scrub(log, async () => {})
    for (let tries = 0; log.damage[0] !== undefined && tries < 10; tries++) {
      await log.repair(log.damage[0], source.fetch).catch((error: unknown) => {
        if (!(error instanceof LogError)) throw error
        this.world.note(`repair failed: ${error.message}`)
        return this.#sleep(500)
      })
    }
    source.isFullyReplicated = true
  }

  /**
   * A reader that takes longer than `delete.retention.ms` may miss a tombstone, and that time can
   * be 0 here. So a read that overlaps a swap must succeed, but only an undisturbed one is judged.
   */
  async #check({ log, cache }: Replica): Promise<void> {
    for (;;) {
      const { sizeBytes } = log
      const batches = await consume(log, cache)
      if (log.sizeBytes === sizeBytes) return this.#history.check(log, batches)
    }
  }

  /** Waits until no cleaner has finished a round for {@link QUIET_MS}. */
  async #untilCleanersRest(): Promise<void> {
    const rounds = (): number =>
      this.replicas.reduce((sum, { manager }) => sum + (manager.cleaner?.stats.rounds ?? 0), 0)
    for (let waitedMs = 0; waitedMs < CLEANING_MS_MAX; waitedMs += QUIET_MS) {
      const before = rounds()
      await this.#sleep(QUIET_MS)
      if (rounds() === before) return
    }
    throw new Violation('not compacted', `a cleaner still works after ${CLEANING_MS_MAX} ms`)
  }

  async #checkAtEnd(replica: Replica): Promise<void> {
    const { log, manager, machine } = replica
    const batches = await consume(log)
    this.#history.check(log, batches)
    checkCompacted(batches, log.segmentCount + this.#epoch + this.#writers.producers.length)
    await manager.close()
    const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
    for await (const { file, message } of verifyLogDir(
      machine.process('verify').io.disk,
      LOG_DIR,
      totals,
    )) {
      // A power cut may tear an unflushed snapshot. The log removes it when it next reads it.
      if (file.endsWith('.snapshot')) continue
      if (file.endsWith('-stray') && replica.mayHaveStrays) continue
      throw new Violation('layout', `${file}: ${message}`)
    }
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.world.schedule(delayMs, 'scenario', resolve))
  }
}
