/**
 * Checks in the background that the newest points can be restored. It alternates between two
 * checks:
 *
 * - A "look" lists the points' objects. It is cheap, and finds within about a minute any object that
 *   is missing or has the wrong size.
 * - A "pass" reads the objects, the newest pack first, and finds damaged content. A pass begins once
 *   in each check interval, and its reads are spread out in time.
 *
 * This file only finds damage. The archiver repairs the damage: see `Mirror.leave`.
 */
import { retryDelayMs } from '#foundation/base'
import { ObjectStoreError, within } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import type { Archive } from '../archive.ts'
import { ArchiveError, isDamage, missing } from '../errors.ts'
import { Folder } from '../folder.ts'
import { IDENTITY, PACKS } from '../format/names.ts'
import type { CheckProgress } from '../format/names.ts'
import type { Pack, Point } from '../point.ts'
import { readIdentity } from '../reading/find.ts'
import { faultOfPack } from '../reading/verify.ts'
import type { ArchiveWriter } from '../writing/writer.ts'
import { faultOfChain, faultOfSize, placeOfPoint } from './faults.ts'
import type { BadPack } from './faults.ts'
import {
  bytesPerMsOf,
  loadProgress,
  NO_PROGRESS,
  pauseMsAfterRead,
  pausesAfterLook,
  saveProgress,
} from './progress.ts'
import type { Intervals } from './progress.ts'

const RETRY_MS = { first: 1_000, max: 60_000 }
const SAVE_MS = { first: 5_000, max: 10 * 60_000 }
const FINISH_MS_MAX = 250
/** A call to a folder has no timeout. */
const HANG_MS = 2 * 60_000
/** What fails so often in a row, while the store answers a look, lies on a bad disk. */
const READ_FAILURES_MAX = 3

export interface CheckOptions extends Intervals {
  /** What the check of the writer before has found. */
  readonly badPacks: ReadonlyMap<string, BadPack> | undefined
  /** A point has turned out to be broken. */
  onDamage(message: string): void
  /** The archive's own file is gone or damaged. */
  onLoss(): void
  /** The check has ended by an error that is not the store's. */
  onBug(error: unknown): void
}

/** The points from `place` up to `placeEnd` build on an object that is damaged or missing. */
interface BrokenChain {
  readonly place: string
  readonly placeEnd: string
  readonly message: string
}

/** For the points of one writer. It goes on after that writer has failed, until it is closed. */
export class Check {
  readonly #clock: Clock
  readonly #archive: Archive
  readonly #writer: ArchiveWriter
  readonly #options: CheckOptions
  readonly #badPacks: Map<string, BadPack>
  #brokenChains: BrokenChain[] = []
  /** Why nothing in the archive can be opened. */
  #loss: string | null = null
  /** The store's errors at the last look and the last read. */
  #lookError: string | null = null
  #readError: string | null = null
  #lookFailures = 0
  #readFailures = 0
  #progress = NO_PROGRESS
  #savedProgress = NO_PROGRESS
  #saveCount = 0
  #saving: Promise<void> | null = null
  /** The packs that this pass has yet to read, the next one last. Null until it has chosen them. */
  #unread: { readonly names: string[]; readonly bytesPerMs: number } | null = null
  /** The writer's points knew all its packs at this time, by the wall clock. */
  #packsKnownAtMs: number
  /** By the monotonic clock. */
  readonly #dueMs = { look: 0, askedLook: 0, read: 0, save: 0 }
  /** When the store last answered during the step that runs. Null between steps. */
  #answeredMs: number | null = null
  readonly #lookWaiters: Array<() => void> = []
  #timer: Timer | null = null
  #isClosed = false

  constructor(writer: ArchiveWriter, options: CheckOptions) {
    const { deps, store, prefix } = writer.archive.folder
    this.#clock = deps.clock
    this.#archive = { ...writer.archive, folder: new Folder(deps, store, prefix) }
    this.#writer = writer
    this.#options = options
    this.#badPacks = new Map(options.badPacks)
    this.#packsKnownAtMs = deps.clock.wallMs()
  }

  get badPacks(): ReadonlyMap<string, BadPack> {
    return this.#badPacks
  }

  /** All that the newest points need was written or read after this time. Null until a pass has ended. */
  get checkedAtMs(): number | null {
    return this.#progress.checkedAtMs
  }

  get isWriting(): boolean {
    return this.#saving !== null
  }

  get isArchiveLost(): boolean {
    return this.#loss !== null
  }

  /** Why the store cannot confirm now that it has the newest points, or null. */
  get doubt(): string | null {
    const silentMs = this.#answeredMs === null ? 0 : this.#clock.monotonicMs() - this.#answeredMs
    const reason = silentMs > HANG_MS ? 'the store does not answer' : null
    return reason ?? this.#lookError ?? this.#readError
  }

  /** Why one of the writer's newest points is known not to restore, or null. */
  damageOf(point: Point | null): string | null {
    if (point === null || this.#loss !== null) return this.#loss
    for (const [name, { message }] of this.#badPacks) if (point.packs.has(name)) return message
    return this.#brokenChainOf(point)?.message ?? null
  }

  /** Resolves when it knows that the packs of the writer's first points are there, or are not. */
  async start(): Promise<void> {
    const { last } = this.#writer
    const { folder } = this.#archive
    if (last !== null) this.#progress = await loadProgress(folder, placeOfPoint(last))
    this.#savedProgress = this.#progress
    await this.#lookAtPacks()
    this.#schedule()
  }

  /** Call it after each round, when the writer has no pack that its points do not know. */
  noteRound(): void {
    this.#packsKnownAtMs = this.#clock.wallMs()
    this.#schedule()
  }

  /** Resolves after a look that begins now, or at once if there was one just before. Never rejects. */
  lookNow(): Promise<void> {
    return this.#clock.monotonicMs() < this.#dueMs.askedLook ? Promise.resolve() : this.lookAgain()
  }

  /** The same, however recent the last look is. */
  lookAgain(): Promise<void> {
    if (this.#isClosed) return Promise.resolve()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#lookWaiters.push(resolve)
    this.lookSoon()
    return promise
  }

  lookSoon(): void {
    this.#dueMs.look = 0
    this.#schedule()
  }

  /** Begins no other step, and lets a write end, so that the caller may delete the folder afterwards. */
  async finish(): Promise<void> {
    this.#isClosed = true
    if (this.#saving !== null) await within(this.#clock, FINISH_MS_MAX, this.#saving)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#archive.folder.close()
    for (const resolve of this.#lookWaiters.splice(0)) resolve()
  }

  /** The newest point counts even if it is inexact: the next exact one will build on it. */
  get #points(): Point[] {
    return [...new Set([this.#writer.lastExact, this.#writer.last])].filter((it) => it !== null)
  }

  #neededPacks(): Map<string, Pack> {
    const lists = [this.#writer.pendingPacks, ...this.#points.map(({ packs }) => packs)]
    return new Map(lists.flatMap((packs) => [...packs]))
  }

  #neededPack(name: string): Pack | undefined {
    const { last, lastExact, pendingPacks } = this.#writer
    return last?.packs.get(name) ?? lastExact?.packs.get(name) ?? pendingPacks.get(name)
  }

  #brokenChainOf(point: Point): BrokenChain | undefined {
    if (this.#brokenChains.length === 0) return undefined
    const at = placeOfPoint(point)
    return this.#brokenChains.find(({ place, placeEnd }) => place <= at && at < placeEnd)
  }

  #schedule(): void {
    if (this.#isClosed || this.#answeredMs !== null) return
    const nowMs = this.#clock.monotonicMs()
    const readMs = this.#isPassDue ? this.#dueMs.read : Infinity
    this.#timer?.cancel()
    this.#timer = this.#clock.after(Math.max(0, Math.min(this.#dueMs.look, readMs) - nowMs), () => {
      this.#step().catch((error: unknown) => this.#isClosed || this.#options.onBug(error))
    })
  }

  get #isPassDue(): boolean {
    const { passMs } = this.#options
    const { checkedAtMs, pass } = this.#progress
    if (passMs === Infinity || this.#writer.last === null) return false
    if (this.#loss !== null || this.#lookError !== null) return false
    // A clock that was far ahead must not put the next pass off.
    return pass !== null || Math.abs(this.#packsKnownAtMs - (checkedAtMs ?? -Infinity)) >= passMs
  }

  async #step(): Promise<void> {
    const nowMs = (this.#answeredMs = this.#clock.monotonicMs())
    if (nowMs >= this.#dueMs.look) await this.#look()
    if (nowMs >= this.#dueMs.read && this.#isPassDue) await this.#read()
    await this.#save()
    this.#answeredMs = null
    this.#schedule()
  }

  async #look(): Promise<void> {
    const waiters = this.#lookWaiters.splice(0)
    this.#dueMs.look = Infinity
    try {
      if (await this.#confirmIdentity()) {
        await this.#checkChains(false)
        await this.#lookAtPacks()
      } else this.#retryLook()
      this.#lookError = null
    } catch (error) {
      this.#lookError = messageOf(error)
      this.#readFailures = 0
      this.#retryLook()
    } finally {
      for (const resolve of waiters) resolve()
    }
  }

  #retryLook(): void {
    const nextMs = retryDelayMs(this.#lookFailures++, RETRY_MS.max, RETRY_MS.first)
    this.#lookAgainIn({ nextMs, askedMs: RETRY_MS.first })
  }

  /** A call of {@link lookSoon} during the look stays in force. */
  #lookAgainIn({ nextMs, askedMs }: ReturnType<typeof pausesAfterLook>): void {
    const nowMs = this.#clock.monotonicMs()
    this.#dueMs.look = Math.min(this.#dueMs.look, nowMs + nextMs)
    this.#dueMs.askedLook = nowMs + askedMs
  }

  /** A folder that is not mounted has lost nothing, so no object counts as bad unless this is true. */
  async #confirmIdentity(): Promise<boolean> {
    const { folder } = this.#archive
    const wasLost = this.isArchiveLost
    try {
      if ((await readIdentity(folder)) === null) throw missing(folder.pathOf(IDENTITY))
      this.#loss = null
    } catch (error) {
      const isGone = error instanceof ObjectStoreError && error.code === 'NO_STORE'
      if (!isGone && !isDamage(error)) throw error
      this.#loss = messageOf(error)
      if (!wasLost) this.#options.onLoss()
    }
    return !this.isArchiveLost
  }

  async #lookAtPacks(): Promise<void> {
    const { folder } = this.#archive
    const absent = this.#neededPacks()
    for (const name of this.#badPacks.keys()) if (!absent.delete(name)) this.#badPacks.delete(name)
    let listedCount = 0
    const resized: Array<[string, BadPack]> = []
    for await (const { name, sizeBytes } of absent.size === 0 ? [] : folder.listWithSizes(PACKS)) {
      const writtenBytes = absent.get(name)?.sizeBytes ?? sizeBytes
      const message = await faultOfSize(folder, PACKS + name, sizeBytes, writtenBytes)
      if (message !== null) resized.push([name, { message, isReadable: true }])
      absent.delete(name)
      listedCount += 1
      if (this.#answeredMs !== null) this.#answeredMs = this.#clock.monotonicMs()
    }
    const lost = [...absent.keys()].map((name): [string, BadPack] => {
      return [name, { message: missing(folder.pathOf(PACKS + name)).message, isReadable: false }]
    })
    await this.#notePacks([...lost, ...resized])
    this.#lookFailures = 0
    if (this.#answeredMs === null) this.#dueMs.look = Infinity
    this.#lookAgainIn(pausesAfterLook(listedCount, this.#options))
  }

  async #notePacks(found: ReadonlyArray<[string, BadPack]>): Promise<void> {
    if (found.length === 0 || !(await this.#confirmIdentity())) return
    // Cleaning may have taken what the writer has ceased to need meanwhile.
    const needed = found.filter(([name]) => this.#neededPack(name) !== undefined)
    for (const [name, bad] of needed) this.#badPacks.set(name, bad)
    const others = needed.length > 1 ? `, and so are ${needed.length - 1} more packs` : ''
    if (needed[0] !== undefined) this.#options.onDamage(needed[0][1].message + others)
  }

  async #checkChains(isRead: boolean): Promise<void> {
    const inUse = this.#points.map((point) => this.#brokenChainOf(point))
    // A point that is being written may still join a broken chain.
    this.#brokenChains = inUse.filter((chain) => chain !== undefined)
    for (const point of this.#points) {
      if (this.#brokenChainOf(point) !== undefined) continue
      const fault = await faultOfChain(this.#archive, point, this.#writer.pointSizes, isRead)
      if (fault === null || (fault.isCleaned && !this.#points.includes(point))) continue
      if (await this.#confirmIdentity()) this.#noteChain(point, fault.message)
    }
  }

  #noteChain(point: Point, message: string): void {
    const placeEnd = this.#writer.endChain()
    this.#brokenChains.push({ place: placeOfPoint(point), placeEnd, message })
    this.#options.onDamage(message)
  }

  /** Takes the pass one step further. */
  async #read(): Promise<void> {
    try {
      const pauseMs = await (this.#progress.pass === null ? this.#beginPass() : this.#readPack())
      this.#dueMs.read = this.#clock.monotonicMs() + pauseMs
      this.#readError = null
      this.#readFailures = 0
    } catch (error) {
      this.#readError = messageOf(error)
      const delayMs = retryDelayMs(this.#readFailures++, RETRY_MS.max, RETRY_MS.first)
      this.#dueMs.read = this.#clock.monotonicMs() + delayMs
      this.lookSoon()
    }
  }

  /** The error by which an object counts as unreadable. Throws it again if it may still pass. */
  #lasting(error: unknown): ObjectStoreError {
    if (error instanceof ObjectStoreError && this.#readFailures + 1 >= READ_FAILURES_MAX)
      return error
    throw error
  }

  async #beginPass(): Promise<number> {
    const beganMs = this.#packsKnownAtMs
    if (!(await this.#confirmIdentity())) return 0
    await this.#checkChains(true).catch((error: unknown) => {
      const { message } = this.#lasting(error)
      this.#noteChain(this.#points[0] as Point, message)
    })
    if (this.isArchiveLost) return 0
    this.#progress = { ...this.#progress, pass: { beganMs, pack: null } }
    return 0
  }

  async #readPack(): Promise<number> {
    const { checkedAtMs, pass } = this.#progress as CheckProgress & { pass: object }
    const { names, bytesPerMs } = (this.#unread ??= this.#unreadBefore(pass.pack))
    const name = names.at(-1)
    const pack = name === undefined ? undefined : this.#neededPack(name)
    if (name !== undefined && pack !== undefined && !this.#badPacks.has(name)) {
      const bad = await this.#faultOf(name, pack)
      if (bad !== null) await this.#notePacks([[name, bad]])
      if (this.isArchiveLost) return 0
    }
    names.pop()
    if (name !== undefined && names.length > 0) {
      this.#progress = { checkedAtMs, pass: { ...pass, pack: name } }
      return pack === undefined ? 0 : pauseMsAfterRead(pack, bytesPerMs)
    }
    this.#progress = { checkedAtMs: pass.beganMs, pass: null }
    this.#unread = null
    return 0
  }

  #unreadBefore(nameEnd: string | null) {
    const packs = this.#neededPacks()
    const names = [...packs.keys()].filter((name) => nameEnd === null || name < nameEnd).sort()
    return { names, bytesPerMs: bytesPerMsOf(packs.values(), this.#options.passMs) }
  }

  async #faultOf(name: string, pack: Pack): Promise<BadPack | null> {
    try {
      const fault = await faultOfPack(this.#archive, PACKS + name, pack)
      return fault && { message: fault.message, isReadable: fault.code === 'DAMAGED' }
    } catch (error) {
      return { message: this.#lasting(error).message, isReadable: false }
    }
  }

  /**
   * Damage that is not repaired yet keeps the stored progress back, so the next writer finds it
   * too.
   */
  async #save(): Promise<void> {
    const progress = this.#progress
    const { last } = this.#writer
    const nowMs = this.#clock.monotonicMs()
    if (progress === this.#savedProgress || last === null || this.#isClosed) return
    if (progress.pass !== null && (progress.pass.pack === null || nowMs < this.#dueMs.save)) return
    if (this.#badPacks.size > 0 || this.#points.some((it) => this.damageOf(it) !== null)) return
    this.#savedProgress = progress
    this.#dueMs.save = nowMs + retryDelayMs(this.#saveCount++, SAVE_MS.max, SAVE_MS.first)
    await (this.#saving = saveProgress(this.#archive.folder, placeOfPoint(last), progress))
    this.#saving = null
  }
}

/** Throws `error` again unless it is the store's or the archive's. */
function messageOf(error: unknown): string {
  if (error instanceof ObjectStoreError || error instanceof ArchiveError) return error.message
  throw error
}
