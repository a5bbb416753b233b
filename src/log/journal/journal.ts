/**
 * The commit journal of a log dir. What many partitions appended is made durable by one write and one fdatasync, of a file that was written
 * before: that costs half of what a file costs that grows, and is shared by all. Their segments have the same bytes in the page cache, and are flushed later.
 *
 * Whatever the journal cannot take (a file that is new, a large batch, no room, no journal yet) is *declined*: the log then flushes its segments, as it
 * would without a journal.
 *
 * What must hold:
 *
 * - All below a log's durable end lies in its segments by a completed sync, or in a frame that is needed.
 * - A needed frame says of a log nothing but what is true: before records are taken off its end, or another log gets its name, a frame says that the
 *   older ones count no more.
 * - Behind what was synced of a segment there is only what this process appended: what lies behind the bytes of a frame would look as if it
 *   followed them (`SegmentDurability.isEndSynced`).
 */
import { randomUuid } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { LogFile } from '../disk/log-file.ts'
import { JournalDraft, topicIdOnDisk } from './draft.ts'
import type { Member } from './draft.ts'
import { journalPath, makeJournal, removeJournal } from './file.ts'
import { encodeFrame, entryBytes, frameBytes, PAGE_BYTES, positionOf } from './format.ts'
import type { FramePlace, VoidEntry, WrittenDraft } from './format.ts'
import { JournalRing } from './ring.ts'
import { JournaledSegments } from './journaled-segments.ts'
import { syncSegments } from '../flush/log-flush.ts'
import type { CommitJournal, LogEnv, LogState } from '../log-state.ts'

/** A journal is made for a log dir that flushes more than a few times. */
const COMMITS_BEFORE = 8
/** A disk must have room for so many journals before it gets one. */
const FREE_JOURNALS_MIN = 4
const FLUSHED_AT_ONCE = 4
/** A journal begins small, and grows by this factor when segments have to be flushed too often on its account. */
const RING_BYTES_FIRST = 4 * 1024 * 1024
const GROWTH = 4
/** More flushes of segments for so many of the journal are too many. */
const FRAMES_PER_FLUSH_MIN = 20

/** Of the journal of one log dir, since the process began. */
export interface JournalFigures {
  /** Size of the ring; 0 while there is none. */
  readonly sizeBytes: number
  /** Of these, what a crash now would have to read. */
  readonly usedBytes: number
  /** Flushes of the journal, and how long they took together. */
  readonly flushes: number
  readonly flushMs: number
  /** Commits of single partitions that these flushes stood for. */
  readonly commits: number
}

interface Request {
  readonly log: LogState
  readonly resolve: (isDurable: boolean) => void
  readonly reject: (error: unknown) => void
}

interface Release {
  readonly entry: VoidEntry
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

interface Ready {
  readonly file: LogFile
  readonly id: Uuid
  readonly ring: JournalRing
  /** Its name is gone, though perhaps not for good: nothing is committed into it any more. */
  isUnlinked: boolean
}

export class Journal implements CommitJournal {
  readonly #host: LogEnv
  readonly #ringBytesMax: number
  readonly #segments = new JournaledSegments()
  /** By directory of a partition: the last frame with bytes of it. */
  readonly #frameOf = new Map<string, number>()
  readonly #topicIds = new WeakMap<LogState, Buffer>()
  /** Of the next one that is made. */
  #ringBytes: number
  #ready: Ready | null = null
  #isTooSmall = false
  readonly #requests: Request[] = []
  readonly #releases: Release[] = []
  #isRunning = false
  /** Making the file, or flushing segments; one at a time. */
  #chore: Promise<void> | null = null
  /** Takes no commits any more: closed, or the disk has no room for a journal. */
  #isOver = false
  #asked = 0
  #flushesAtDrain = 0
  readonly #counts = { flushes: 0, flushMs: 0, commits: 0 }

  /** `sizeBytesMax`: of the ring; it may be much smaller. Nothing is written before it is worth it. */
  constructor(host: LogEnv, sizeBytesMax: number) {
    this.#host = host
    this.#ringBytesMax = Math.ceil(sizeBytesMax / PAGE_BYTES) * PAGE_BYTES
    this.#ringBytes = Math.min(RING_BYTES_FIRST, this.#ringBytesMax)
  }

  get figures(): JournalFigures {
    const ring = this.#ready?.ring
    return {
      sizeBytes: ring?.ringBytes ?? 0,
      usedBytes: ring?.usedBytes ?? 0,
      ...this.#counts,
    }
  }

  /** It takes commits. */
  get isReady(): boolean {
    return this.#ready !== null && !this.#isOver
  }

  /**
   * Makes all that the log holds durable, together with others, and moves its durable end. False: nothing was done, flush the segments. Rejects with
   * the LogError with which the dir failed.
   */
  commit(log: LogState): Promise<boolean> {
    if (this.#isOver || !log.listed) return Promise.resolve(false)
    if (this.#ready === null) {
      this.#asked += 1
      if (this.#asked >= COMMITS_BEFORE) this.#beginChore(() => this.#make())
      return Promise.resolve(false)
    }
    return new Promise((resolve, reject) => {
      this.#requests.push({ log, resolve, reject })
      this.#wake()
    })
  }

  async release(log: LogState): Promise<void> {
    if (!this.#mayHold(log.name)) return
    await syncSegments(log)
    this.forget(log)
    await this.invalidate(log.name)
  }

  forget(log: LogState): void {
    this.#segments.forget(log)
  }

  /** Resolves when a replay will skip all earlier entries with this name. Rejects with LogError. */
  async invalidate(name: string): Promise<void> {
    if (!this.#mayHold(name)) return
    await new Promise<void>((resolve, reject) => {
      this.#releases.push({ entry: { kind: 'void', name }, resolve, reject })
      this.#wake()
    })
  }

  /** Takes no commits any more; what was begun is finished. */
  async quiesce(): Promise<void> {
    this.#isOver = true
    while (this.#isRunning || this.#chore !== null) {
      await this.#chore
      await new Promise<void>((resolve) => this.#host.clock.soon(resolve))
    }
  }

  /** After {@link quiesce}. The file goes if the segments have all that it holds; false: the next start has to replay it. Rejects with DiskError. */
  async remove(): Promise<boolean> {
    if (this.#ready === null) return true
    if (this.#segments.oldest() !== null) return false
    this.close()
    await removeJournal(this.#host.disk, this.#host.path)
    return true
  }

  close(): void {
    this.#ready?.file.close()
    this.#ready = null
  }

  #mayHold(name: string): boolean {
    const number = this.#frameOf.get(name)
    return number !== undefined && this.#ready !== null && number >= this.#ready.ring.oldestDurable
  }

  #wake(): void {
    if (this.#isRunning) return
    this.#isRunning = true
    void this.#run()
  }

  async #run(): Promise<void> {
    // What is ready at this moment shares the first flush as well.
    await new Promise<void>((resolve) => this.#host.clock.soon(resolve))
    while (this.#requests.length > 0 || this.#releases.length > 0) {
      const requests = this.#requests.splice(0)
      const releases = this.#releases.splice(0)
      try {
        await this.#round(requests, releases)
      } catch (error) {
        const failure = this.#host.health.failed(error)
        for (const { reject } of requests) reject(failure)
        for (const { reject } of releases) reject(failure)
      }
    }
    this.#isRunning = false
  }

  async #round(requests: readonly Request[], releases: readonly Release[]): Promise<void> {
    this.#host.health.check()
    if (this.#ready?.isUnlinked === true) await this.#retire(this.#ready)
    else if (this.#isTooSmall && this.#ready !== null) await this.#grow(this.#ready)
    const voids = releases.map(({ entry }) => entry)
    const draft = new JournalDraft(voids, (log) => this.#topicIdOf(log))
    const choices = requests.map(({ log }) => (this.isReady ? draft.add(log) : 'declined'))
    const isDurable = await this.#flush(draft, voids)
    // The dir may have failed meanwhile, by another file: then nothing that a sync said may be believed.
    this.#host.health.check()
    for (const { entry, resolve } of releases) {
      this.#frameOf.delete(entry.name)
      resolve()
    }
    if (isDurable) {
      for (const member of draft.members) markDurable(member)
      this.#counts.commits += draft.members.length
    }
    for (const [index, request] of requests.entries()) {
      if (choices[index] === 'later') this.#requests.push(request)
      else request.resolve(choices[index] === 'taken' && isDurable)
    }
    this.#lookAhead()
  }

  /** True when the frame is durable. Else its voids are all the same, or the journal is gone. */
  async #flush(draft: JournalDraft, voids: readonly VoidEntry[]): Promise<boolean> {
    const ready = this.#ready
    if (ready === null) return false
    if (draft.entries.length === 0) return true
    try {
      if (await this.#commitFrame(ready, draft.entries, draft.members)) return true
      // There is no room, or a log cannot be read. What makes room and what must be said goes all the same.
      const isStuck = this.#segments.oldest() === ready.ring.oldestDurable
      if (voids.length === 0 && isStuck) return false
      if (await this.#commitFrame(ready, voids, [])) return false
    } catch (error) {
      // Where a file system takes new room for what is written anew.
      if (this.#host.health.failed(error).code !== 'NO_SPACE') throw error
      this.#isOver = true
    }
    await this.#retire(ready)
    return false
  }

  /** False when it was not written. Rejects with LogError, DiskError. */
  async #commitFrame(
    ready: Ready,
    entries: readonly (WrittenDraft | VoidEntry)[],
    members: readonly Member[],
  ): Promise<boolean> {
    const place = this.#write(ready, entries)
    if (place === null) return false
    for (const { log, segment, end } of members) {
      this.#segments.add(log, segment, end, place.number)
      this.#frameOf.set(log.name, place.number)
    }
    const { clock } = this.#host
    const startedMs = clock.monotonicMs()
    await this.#host.health.synced(ready.file.sync('inPlace'))
    this.#counts.flushes += 1
    this.#counts.flushMs += clock.monotonicMs() - startedMs
    const flushedAtMs = this.#host.flushed(startedMs)
    for (const { log, target } of members) {
      if (target > log.durableEnd) log.backlog.flushedAtMs = flushedAtMs
    }
    ready.ring.committed(place)
    return true
  }

  /** Into the page cache. Null when there is no room, or an entry could not be filled. Throws DiskError; then nothing was written that counts. */
  #write(
    { file, id, ring }: Ready,
    entries: readonly (WrittenDraft | VoidEntry)[],
  ): FramePlace | null {
    let bytes = 0
    for (const entry of entries) bytes += entryBytes(entry)
    const size = frameBytes(bytes)
    const isForRoom = entries.every(({ kind }) => kind === 'void')
    const place = ring.place(size, this.#segments.oldest(), isForRoom)
    const frame = place === null ? null : encodeFrame(id, place, entries)
    if (place === null || frame === null) return null
    file.overwrite(frame, positionOf(place.number, ring.ringBytes))
    ring.wrote(place, size)
    return place
  }

  /** Flushes segments in time, the one first whose frames are oldest. */
  #lookAhead(): void {
    const ring = this.#ready?.ring
    if (ring === undefined || ring.usedBytes * 2 < ring.ringBytes) return
    this.#beginChore(() => this.#drain(ring))
  }

  /** Until what is needed takes less than a quarter of the ring. */
  async #drain(ring: JournalRing): Promise<void> {
    const isEnough = (): boolean => {
      const oldest = this.#segments.oldest()
      return oldest === null || ring.head - oldest < ring.ringBytes / 4
    }
    const flushed = await this.#flushUntil(isEnough)
    const frames = this.#counts.flushes - this.#flushesAtDrain
    this.#flushesAtDrain = this.#counts.flushes
    this.#isTooSmall =
      ring.ringBytes < this.#ringBytesMax && flushed * FRAMES_PER_FLUSH_MIN > frames
    if (this.#frameOf.size > 0) this.#forgetNames()
  }

  /** How many segments were flushed. Rejects with DiskError. */
  async #flushUntil(isEnough: () => boolean): Promise<number> {
    let flushed = 0
    const worker = async (): Promise<void> => {
      while (
        !isEnough() &&
        this.#host.health.failure === null &&
        (await this.#segments.flushOldest())
      ) {
        flushed += 1
      }
    }
    await Promise.all(Array.from({ length: FLUSHED_AT_ONCE }, worker))
    return flushed
  }

  #forgetNames(): void {
    for (const name of this.#frameOf.keys()) if (!this.#mayHold(name)) this.#frameOf.delete(name)
  }

  #beginChore(work: () => Promise<void>): void {
    if (this.#isOver || this.#chore !== null) return
    this.#chore = work()
      .catch((error: unknown) => {
        // A dir that failed has said so to everybody; another time there may be room.
        this.#host.health.syncFailed(error)
      })
      .finally(() => {
        this.#chore = null
      })
  }

  async #make(): Promise<void> {
    const { path, entropy, telemetry } = this.#host
    try {
      const { freeBytes } = this.#host.disk.space(path)
      if (freeBytes < this.#ringBytes * FREE_JOURNALS_MIN) {
        this.#isOver = true
        return
      }
      const id = randomUuid((size) => entropy.randomBytes(size))
      const ringBytes = this.#ringBytes
      await makeJournal(this.#host.disk, path, { id, ringBytes })
      const file = new LogFile(this.#host.writer, journalPath(path))
      this.#ready = { file, id, ring: new JournalRing(ringBytes), isUnlinked: false }
    } catch (error) {
      this.#isOver = true
      const failure = this.#host.health.failed(error)
      if (failure.code === 'FAILED') return
      telemetry.log('warn', 'log.journal.none', `${failure.message}; going on without a journal`)
      await removeJournal(this.#host.disk, path)
    }
  }

  async #grow(ready: Ready): Promise<void> {
    this.#isTooSmall = false
    this.#ringBytes = Math.min(ready.ring.ringBytes * GROWTH, this.#ringBytesMax)
    await this.#retire(ready)
    this.#beginChore(() => this.#make())
  }

  /**
   * The segments get all that the journal has, and it goes. Only when that is durable it counts as gone: what is cut or made anew until then must be void in a file that
   * a power cut may bring back. Rejects with LogError, DiskError; whatever is left to do is done by the next round.
   */
  async #retire(ready: Ready): Promise<void> {
    await this.#chore
    const { path, disk, health } = this.#host
    await health.synced(this.#flushUntil(() => false))
    await disk.removeLater(journalPath(path))
    ready.isUnlinked = true
    await health.synced(disk.syncDirectory(path))
    this.close()
    this.#asked = 0
    this.#frameOf.clear()
  }

  #topicIdOf(log: LogState): Buffer {
    const known = this.#topicIds.get(log)
    if (known !== undefined) return known
    const topicId = topicIdOnDisk(log)
    this.#topicIds.set(log, topicId)
    return topicId
  }
}

function markDurable({ log, segment: { durability }, end, target }: Member): void {
  durability.journaledBytes = Math.max(durability.journaledBytes, end)
  log.durableEnd = Math.max(log.durableEnd, target)
}
