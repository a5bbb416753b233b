/**
 * The commit journal of a log dir. It makes the appends of many partitions durable with one write
 * and one fdatasync. The file is written in advance, so a sync costs half as much as that of a
 * growing file. The segments have the same bytes in the page cache, and are flushed later.
 *
 * After its first page, the file is a *ring* of *frames*. Each flush writes one frame with the new
 * bytes of all waiting logs. A frame's *number* is the position that it would have if the ring never
 * wrapped. Its room is free once the segments have synced its bytes and a later durable frame says so.
 *
 * The journal *declines* a commit that it cannot take (new segment file, large batch, no room, no
 * journal yet). The log then flushes its own segments.
 *
 * Invariants:
 *
 * - Every record below a log's durable end is in a synced segment, or in a *needed* frame: one that
 *   a replay would read.
 * - A replay never writes stale bytes. Before a log is truncated or its name is reused, a *void*
 *   entry cancels its older entries.
 * - After its synced part, a segment holds only this process's appends. If older bytes were there,
 *   recovery could mistake them for the batches that follow the replayed ones
 *   (`SegmentDurability.isEndSynced`).
 * - Callers hold the log's lock: in mode `flush` for `commit`, in mode `end` for `release` and
 *   `forget`. So no log is truncated while its commit waits here. `commitNow` does not wait, and
 *   needs the lock only to be free.
 *
 * The file is long because commits, the growth (growth.ts) and the removal all take their turns in
 * one loop, `#run`, which is what keeps them apart.
 */
import { assert, AssertionError, randomUuid, uuidToBytes } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { DiskError, nextTurn } from '../../io/index.ts'
import { LogFile } from '../disk/log-file.ts'
import { isJournalable, JournalDraft, topicIdOnDisk } from './draft.ts'
import type { Member } from './draft.ts'
import { journalPath, removeJournal, removeLargerJournal, writeEmptyJournal } from './file.ts'
import { encodeFrame, entryBytes, frameBytes, PAGE_BYTES, positionOf } from './format.ts'
import type { FramePlace, VoidEntry, WrittenDraft } from './format.ts'
import { firstRingBytes, GROWTH, LargerJournal } from './growth.ts'
import { JournalRing } from './ring.ts'
import { JournaledSegments } from './journaled-segments.ts'
import { syncSegments } from '../flush/log-flush.ts'
import type { CommitJournal, LogEnv, LogState } from '../log-state.ts'
import type { JournalFigures, LogManagerOptions } from '../manager-options.ts'

/** For more unflushed bytes, syncing the segment takes less CPU time than writing them twice. */
const ENTRY_BYTES_MAX = 64 * 1024
/** The journal file is created only after this many commits. */
const COMMITS_BEFORE = 8
/** Creating a journal needs this many times its size in free space. */
const FREE_JOURNALS_MIN = 4
const FLUSHED_AT_ONCE = 4
/**
 * With fewer frames than this per forced segment flush, the ring is too small. Such a flush delays
 * the commits by as much as ten frames do.
 */
const FRAMES_PER_FLUSH_MIN = 200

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
  file: LogFile
  readonly id: Uuid
  /** The id as each frame repeats it. */
  readonly idBytes: Buffer
  readonly ring: JournalRing
  /** A change to the file's name that may not be durable yet. The next round finishes it first. */
  unsynced: 'removal' | 'rename' | null
}

export class Journal implements CommitJournal {
  readonly isShared: boolean
  readonly isBlocking: boolean
  readonly #host: LogEnv
  readonly #entryBytesMax: number
  readonly #ringBytesMax: number
  readonly #segments = new JournaledSegments()
  /** For each partition name, the last frame that holds its bytes. */
  readonly #frameOf = new Map<string, number>()
  readonly #topicIds = new WeakMap<LogState, Buffer>()
  /** The ring size for the next journal file. */
  #ringBytes: number
  #ready: Ready | null = null
  readonly #requests: Request[] = []
  readonly #releases: Release[] = []
  #isRunning = false
  /** The running background task: creating the file or flushing segments. */
  #chore: Promise<void> | null = null
  /** Runs beside the chore, because the old ring needs its room freed until it is replaced. */
  #growth: Promise<void> | null = null
  /** Work that waits for a moment at which no frame is being written. It does not reject. */
  #interlude: (() => Promise<void>) | null = null
  /** Takes no commits any more: closed, out of space, or creating the file failed. */
  #isStopped = false
  /** How many commits were declined because there was no file. */
  #asked = 0
  /** The number of flushes when segments were last flushed to make room. */
  #flushesAtDrain = 0
  readonly #counts = { flushes: 0, flushMs: 0, commits: 0 }

  /** @param sizeBytesMax limit of the ring, which is created on demand and may stay much smaller */
  constructor(
    host: LogEnv,
    sizeBytesMax: number,
    options: Pick<LogManagerOptions, 'journalEntryBytesMax' | 'hasOneLog' | 'blockingFlush'>,
  ) {
    this.isShared = options.hasOneLog !== true
    this.isBlocking = options.blockingFlush ?? false
    this.#host = host
    this.#entryBytesMax = options.journalEntryBytesMax ?? ENTRY_BYTES_MAX
    this.#ringBytesMax = Math.ceil(sizeBytesMax / PAGE_BYTES) * PAGE_BYTES
    this.#ringBytes = firstRingBytes(this.#ringBytesMax)
  }

  get figures(): JournalFigures {
    const ring = this.#ready?.ring
    return {
      sizeBytes: ring?.ringBytes ?? 0,
      usedBytes: ring?.usedBytes ?? 0,
      ...this.#counts,
    }
  }

  /** True while the journal takes commits. */
  get isReady(): boolean {
    return this.#ready !== null && !this.#isStopped
  }

  wouldTake(log: LogState): boolean {
    return this.isReady && log.listed && isJournalable(log, this.#entryBytesMax)
  }

  /**
   * Makes the log durable in a shared frame and moves its durable end. Returns false if it
   * declines: flush the segments then. Rejects with LogError if the log dir fails.
   */
  commit(log: LogState): Promise<boolean> {
    assert(!log.lock.isFree('end'), 'no log is truncated while its commit waits for the journal')
    if (this.#isStopped || !log.listed) return Promise.resolve(false)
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

  /**
   * Makes the log durable in a frame of its own, while the event loop waits. Returns false in all
   * but the plain case, and leaves those to {@link commit}. Throws LogError if the log dir fails.
   */
  commitNow(log: LogState): boolean {
    const ready = this.#ready
    if (ready?.unsynced !== null || this.#isRunning || !this.wouldTake(log)) return false
    const { clock, health } = this.#host
    const draft = this.#newDraft([])
    let place: FramePlace | null = null
    try {
      draft.add(log)
      if (draft.entries.length > 0) place = this.#write(ready, draft.entries, draft.members)
    } catch (error) {
      health.failed(error)
    }
    health.check()
    if (place === null) return false
    const startedMs = clock.monotonicMs()
    try {
      ready.file.syncNow()
    } catch (error) {
      throw health.syncFailed(error)
    }
    this.#synced(ready, place, draft.members, startedMs)
    this.#markDurable(draft.members)
    this.#drainIfNeeded()
    return true
  }

  async release(log: LogState): Promise<void> {
    assert(!log.lock.isFree('flush'), 'no commit journals a log again while it is released')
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

  /** Stops taking commits and waits for the running work. */
  async quiesce(): Promise<void> {
    this.#isStopped = true
    while (this.#isRunning || this.#chore !== null || this.#growth !== null) {
      await (this.#chore ?? this.#growth)
      await nextTurn(this.#host.clock)
    }
  }

  /**
   * Call after {@link quiesce}. Removes the file if the segments have synced all its bytes. Returns
   * false if the next start must replay it. Rejects with DiskError.
   */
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
    // Wait one turn, so that the other commits of this turn share the first flush. A single log has
    // gathered its callers already, and wants the disk to work while the others run.
    if (this.isShared) await nextTurn(this.#host.clock)
    while (this.#requests.length > 0 || this.#releases.length > 0 || this.#interlude !== null) {
      if (this.#interlude !== null) await this.#interlude()
      const requests = this.#requests.splice(0)
      const releases = this.#releases.splice(0)
      try {
        await this.#round(requests, releases)
      } catch (error) {
        // The loop must end in order even after a bug, because a stop waits for it.
        const { health } = this.#host
        const failure = error instanceof AssertionError ? health.fail(error) : health.failed(error)
        for (const { reject } of requests) reject(failure)
        for (const { reject } of releases) reject(failure)
      }
    }
    this.#isRunning = false
  }

  async #round(requests: readonly Request[], releases: readonly Release[]): Promise<void> {
    this.#host.health.check()
    if (this.#ready?.unsynced === 'removal') await this.#retire(this.#ready)
    else if (this.#ready?.unsynced === 'rename') await this.#syncName(this.#ready)
    const voids = releases.map(({ entry }) => entry)
    const draft = this.#newDraft(voids)
    const choices = requests.map(({ log }) => (this.wouldTake(log) ? draft.add(log) : 'declined'))
    const isDurable = await this.#flush(draft, voids)
    // If another file has failed the log dir meanwhile, the sync cannot be trusted.
    this.#host.health.check()
    for (const { entry, resolve } of releases) {
      this.#frameOf.delete(entry.name)
      resolve()
    }
    if (isDurable) this.#markDurable(draft.members)
    for (const [index, request] of requests.entries()) {
      if (choices[index] === 'later') this.#requests.push(request)
      else request.resolve(choices[index] === 'taken' && isDurable)
    }
    this.#drainIfNeeded()
  }

  #newDraft(voids: readonly VoidEntry[]): JournalDraft {
    return new JournalDraft(voids, (log) => this.#topicIdOf(log))
  }

  #markDurable(members: readonly Member[]): void {
    const oldestDurable = this.#ready?.ring.oldestDurable ?? Infinity
    for (const { log, segment, end, target } of members) {
      if (!this.#segments.isSafe(segment, end, oldestDurable)) {
        throw log.ends.bug(`count ${end} bytes as durable that no needed journal frame holds`)
      }
      segment.durability.journaledBytes = Math.max(segment.durability.journaledBytes, end)
      log.ends.flushed(target)
    }
    this.#counts.commits += members.length
  }

  /**
   * Returns true if the draft is durable. Even if it returns false, the voids are durable or the
   * journal file was removed.
   */
  async #flush(draft: JournalDraft, voids: readonly VoidEntry[]): Promise<boolean> {
    const ready = this.#ready
    if (ready === null) return false
    if (draft.entries.length === 0) return true
    try {
      if (await this.#commitFrame(ready, draft.entries, draft.members)) return true
      // The ring is full or a log is unreadable. Still write a frame if it has voids or frees
      // space.
      const isStuck = this.#segments.oldest() === ready.ring.oldestDurable
      if (voids.length === 0 && isStuck) return false
      if (await this.#commitFrame(ready, voids, [])) return false
    } catch (error) {
      // On a copy-on-write file system, even overwriting can run out of space.
      if (this.#host.health.failed(error).code !== 'NO_SPACE') throw error
      this.#isStopped = true
    }
    await this.#retire(ready)
    return false
  }

  /**
   * Writes and syncs one frame. Returns false if it wrote nothing. Rejects with LogError,
   * DiskError.
   */
  async #commitFrame(
    ready: Ready,
    entries: readonly (WrittenDraft | VoidEntry)[],
    members: readonly Member[],
  ): Promise<boolean> {
    const place = this.#write(ready, entries, members)
    if (place === null) return false
    const startedMs = this.#host.clock.monotonicMs()
    await this.#host.health.synced(ready.file.sync('inPlace'))
    this.#synced(ready, place, members, startedMs)
    return true
  }

  /** Records that a sync, begun at `startedMs`, has made the frame durable. */
  #synced({ ring }: Ready, place: FramePlace, members: readonly Member[], startedMs: number): void {
    this.#counts.flushes += 1
    this.#counts.flushMs += this.#host.clock.monotonicMs() - startedMs
    const flushedAtMs = this.#host.flushed(startedMs)
    for (const { log, target } of members) {
      if (target.logEnd > log.ends.durableEnd) log.backlog.flushedAtMs = flushedAtMs
    }
    ring.committed(place)
  }

  /**
   * Writes a frame to the page cache. Returns null if there is no room or an entry could not be
   * filled. Throws DiskError, which leaves no valid frame.
   */
  #write(
    { file, idBytes, ring, unsynced }: Ready,
    entries: readonly (WrittenDraft | VoidEntry)[],
    members: readonly Member[],
  ): FramePlace | null {
    let bytes = 0
    for (const entry of entries) bytes += entryBytes(entry)
    const size = frameBytes(bytes)
    const isForRoom = entries.every(({ kind }) => kind === 'void')
    const place = ring.place(size, this.#segments.oldest(), isForRoom)
    if (place === null) return null
    assert(unsynced === null, 'no power cut can take the file that gets a journal frame')
    ring.assertFits(place, size)
    const { buffers } = this.#host.writer
    const frame = encodeFrame(idBytes, place, entries, (sizeBytes) => buffers.take(sizeBytes))
    if (frame === null) return null
    file.overwrite(frame, positionOf(place.number, ring.ringBytes))
    buffers.give(frame)
    ring.wrote(place, size)
    for (const { log, segment, end } of members) {
      this.#segments.add(log, segment, end, place.number)
      this.#frameOf.set(log.name, place.number)
    }
    return place
  }

  /** Flushes segments before the ring fills up, starting with those of the oldest frames. */
  #drainIfNeeded(): void {
    const ready = this.#ready
    if (ready === null || ready.ring.usedBytes * 2 < ready.ring.ringBytes) return
    this.#beginChore(() => this.#drain(ready))
  }

  /** Flushes segments until the needed frames take less than a quarter of the ring. */
  async #drain(ready: Ready): Promise<void> {
    const { ring } = ready
    await this.#flushUntil((flushed) => {
      // Decide as the drain goes, because under a steady load on many partitions it never ends.
      const frames = this.#counts.flushes - this.#flushesAtDrain
      if (flushed * FRAMES_PER_FLUSH_MIN > frames) this.#beginGrowth(ready)
      const oldest = this.#segments.oldest()
      return oldest === null || ring.head - oldest < ring.ringBytes / 4
    })
    this.#flushesAtDrain = this.#counts.flushes
    if (this.#frameOf.size > 0) this.#forgetNames()
  }

  /** Flushes the oldest journaled segments. `isEnough` gets their count. Rejects with LogError. */
  async #flushUntil(isEnough: (flushed: number) => boolean): Promise<void> {
    let flushed = 0
    const worker = async (): Promise<void> => {
      while (
        !isEnough(flushed) &&
        this.#host.health.failure === null &&
        (await this.#segments.flushOldest())
      ) {
        flushed += 1
      }
    }
    await this.#host.health.allSynced(Array.from({ length: FLUSHED_AT_ONCE }, worker))
  }

  #forgetNames(): void {
    for (const name of this.#frameOf.keys()) if (!this.#mayHold(name)) this.#frameOf.delete(name)
  }

  #beginChore(work: () => Promise<void>): void {
    if (this.#isStopped || this.#chore !== null) return
    this.#chore = work()
      .catch((error: unknown) => {
        // A failed log dir logs its own error. After other errors a later attempt may succeed.
        this.#host.health.syncFailed(error)
      })
      .finally(() => {
        this.#chore = null
      })
  }

  async #make(): Promise<void> {
    const { path, entropy, telemetry } = this.#host
    try {
      if (!this.#hasSpaceFor(this.#ringBytes)) {
        this.#isStopped = true
        return
      }
      const id = randomUuid((size) => entropy.randomBytes(size))
      const ringBytes = this.#ringBytes
      await writeEmptyJournal(this.#host.disk, journalPath(path), { id, ringBytes })
      await this.#host.disk.syncDirectory(path)
      const file = new LogFile(this.#host.writer, journalPath(path))
      const ring = new JournalRing(ringBytes)
      this.#ready = { file, id, idBytes: uuidToBytes(id), ring, unsynced: null }
    } catch (error) {
      this.#isStopped = true
      const failure = this.#host.health.failed(error)
      if (failure.code === 'FAILED') return
      telemetry.log('warn', 'log.journal.none', `${failure.message}; going on without a journal`)
      await removeJournal(this.#host.disk, path)
    }
  }

  #hasSpaceFor(ringBytes: number): boolean {
    return this.#host.disk.space(this.#host.path).freeBytes >= ringBytes * FREE_JOURNALS_MIN
  }

  #beginGrowth(ready: Ready): void {
    const ringBytes = ready.ring.ringBytes * GROWTH
    if (ringBytes > this.#ringBytesMax || this.#isStopped || this.#growth !== null) return
    const { disk, path, health } = this.#host
    // If the log dir survives an error, the old journal stays, and may grow later.
    const onError = (error: unknown): void => {
      // A retirement may remove the old file while it is being copied.
      if (!(error instanceof DiskError && error.code === 'NOT_FOUND')) health.failed(error)
    }
    this.#growth = this.#grow(ready, new LargerJournal(this.#host, ready, ringBytes))
      .catch(onError)
      .then(() => removeLargerJournal(disk, path))
      .catch(onError)
      .finally(() => (this.#growth = null))
  }

  /** Commits wait only for the last frames to be copied, and for the rename. */
  async #grow(ready: Ready, larger: LargerJournal): Promise<void> {
    if (!this.#hasSpaceFor(larger.ringBytes)) return
    await larger.prepare()
    await new Promise<void>((resolve, reject) => {
      this.#interlude = () => {
        this.#interlude = null
        return this.#replaceBy(ready, larger).then(resolve, reject)
      }
      this.#wake()
    })
  }

  async #replaceBy(ready: Ready, larger: LargerJournal): Promise<void> {
    if (this.#isStopped || ready !== this.#ready || ready.unsynced !== null) return
    const { disk, path, writer, health } = this.#host
    await health.guard(() => larger.copyFrames())
    health.check()
    assert(larger.hasAllFrames, 'the larger journal has all frames of the one that it replaces')
    // Windows cannot replace an open file. A LogFile opens its path at the first use.
    ready.file.close()
    ready.file = new LogFile(writer, journalPath(path))
    await health.guard(() => disk.renameLater(larger.path, journalPath(path)))
    ready.unsynced = 'rename'
    ready.ring.ringBytes = this.#ringBytes = larger.ringBytes
  }

  /** Until this is done, a power cut may bring back the old file, which would lack new frames. */
  async #syncName(ready: Ready): Promise<void> {
    const { disk, path, health } = this.#host
    await health.synced(disk.syncDirectory(path))
    ready.unsynced = null
  }

  /**
   * Flushes all journaled segments and removes the file. A power cut may bring the file back until
   * the removal is durable, so truncated and recreated logs need their voids until then. Rejects
   * with LogError or DiskError; the next round then finishes the work.
   */
  async #retire(ready: Ready): Promise<void> {
    await this.#chore
    const { path, disk, health } = this.#host
    await this.#flushUntil(() => false)
    assert(this.#segments.oldest() === null, 'a journal is removed only when no segment needs it')
    await disk.removeLater(journalPath(path))
    ready.unsynced = 'removal'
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
