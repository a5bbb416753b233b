/**
 * Decides when a replicated state machine takes a snapshot and which instance stores it, and
 * detects instances whose states have diverged.
 *
 * All instances encode their state at the same offsets. The instance whose change made the snapshot
 * due stores it. The other instances compare their state with that snapshot. If no snapshot
 * appears, they choose another instance to store it.
 */
import { isDeepStrictEqual } from 'node:util'
import { LogError, CoalescingTask } from '#storage/log'
import {
  decodeCopy,
  FrozenSnapshot,
  haveSameBytes,
  keepAll,
  splitSnapshot,
  versionAt,
} from '#libraries/state-machine'
import type {
  AppliedState,
  Fingerprint,
  MachineDefinition,
  SnapshotData,
  TakenSnapshot,
} from '#libraries/state-machine'
import { checkClosedInstances } from './check.ts'
import type { LogStorage } from './storage/open.ts'
import type { Snapshot } from './storage/snapshots.ts'

/** How long an instance waits for another one's snapshot. */
const PATIENCE_MS = 10_000
/** It waits longer for a large one: this is the rate of a slow upload. */
const UPLOAD_BYTES_PER_MS = 5_000
/** Offers may come from instances that have died since. */
const OFFERS_AWAITED_MAX = 6
/** Commits wait for the snapshot after an upgrade, so a second upload is better than a long wait. */
const UPGRADE_PATIENCE_MS = 1_000

export interface DueSnapshot extends Snapshot {
  readonly data: TakenSnapshot
  /** Must be stored before the snapshot, and stay as long. */
  readonly fingerprint: Fingerprint | null
  /** It is due only to trim `NAME.meta`. */
  readonly keepsRecords: boolean
}

export class Snapshotter {
  readonly #storage: LogStorage
  readonly #applied: AppliedState
  readonly #definition: MachineDefinition
  readonly #onDiverged: (error: LogError) => void
  readonly #task = new CoalescingTask(() => this.#storeNext())
  /** Replaced by a later one while the task is busy. */
  #next: { readonly snapshot: DueSnapshot; readonly isOwn: boolean } | null = null
  #patience: AbortController | null = null
  /** Another instance has offered to store the snapshot for which this one waits. */
  #isOffered = false
  #intervalBytes: number
  #failure: LogError | null = null
  #isClosing = false

  constructor(storage: LogStorage, applied: AppliedState, onDiverged: (error: LogError) => void) {
    this.#storage = storage
    this.#applied = applied
    this.#definition = applied.definition
    this.#onDiverged = onDiverged
    this.#intervalBytes = applied.definition.snapshotBytes
  }

  /**
   * True if the count of applied bytes has passed a multiple of the interval. That is `snapshotBytes`,
   * doubled until it exceeds the state, so that a large state is rarely written. Instances with
   * different intervals thus still meet at the offsets of the larger one.
   */
  isDue(bytesBefore: number, bytesAfter: number): boolean {
    const interval = this.#intervalBytes
    return Math.floor(bytesBefore / interval) < Math.floor(bytesAfter / interval)
  }

  get intervalBytes(): number {
    return this.#intervalBytes
  }

  noteSize(sizeBytes: number): void {
    this.#intervalBytes = this.#definition.snapshotBytes
    while (this.#intervalBytes < sizeBytes) this.#intervalBytes *= 2
  }

  /**
   * Resolves when this snapshot or a later one is dealt with. It releases the snapshot. Rejects with
   * LogError.
   *
   * @param isOwn this instance must store it, and not wait for another
   */
  request(snapshot: DueSnapshot, isOwn: boolean): Promise<void> {
    this.noteSize(snapshot.data.sizeBytes)
    this.#next?.snapshot.data.release()
    const keepsRecords = snapshot.keepsRecords && this.#next?.snapshot.keepsRecords !== false
    this.#next = {
      snapshot: { ...snapshot, keepsRecords },
      isOwn: isOwn || this.#next?.isOwn === true,
    }
    if (isOwn || !this.#isOffered) this.#patience?.abort()
    return this.#task.request()
  }

  /**
   * For instances that find the last upgrade without a snapshot: gives those that came earlier time to store
   * one. Resolves with false if it is this instance's turn. Rejects with LogError.
   */
  async awaitOtherAfterUpgrade(): Promise<boolean> {
    const { uploaders, records } = this.#storage
    const offset = this.#offsetAfterUpgrade
    const waitMs = Math.min(await uploaders.offer(offset), OFFERS_AWAITED_MAX) * UPGRADE_PATIENCE_MS
    const patience = new AbortController()
    const timer = records.client.io.clock.after(waitMs, () => patience.abort())
    return this.#findAfterUpgrade(patience.signal).finally(() => timer.cancel())
  }

  /** Looks for a snapshot after the last upgrade: once, and then until the signal. Rejects with LogError. */
  async #findAfterUpgrade(signal: AbortSignal): Promise<boolean> {
    const applied = this.#applied
    const offset = this.#offsetAfterUpgrade
    const found = await this.#storage.snapshots.awaitFrom(offset, signal)
    if (found !== null && applied.lastSnapshot.offset < offset)
      applied.lastSnapshot = { offset, sizeBytes: found.sizeBytes }
    return !applied.lacksSnapshot
  }

  /** Finishes this instance's own snapshots. */
  close(): Promise<void> {
    this.#isClosing = true
    this.#patience?.abort()
    return this.#task.idle()
  }

  get #offsetAfterUpgrade(): number {
    return (this.#applied.upgrades.at(-1)?.offset ?? 0) + 1
  }

  async #storeNext(): Promise<void> {
    const next = this.#next
    this.#next = null
    try {
      if (this.#failure !== null) throw this.#failure
      if (next !== null) await this.#store(next.snapshot, next.isOwn)
    } finally {
      next?.snapshot.data.release()
    }
  }

  async #store(snapshot: DueSnapshot, isOwn: boolean): Promise<void> {
    if (!isOwn && ((await this.#isLeftToOthers(snapshot)) || this.#isClosing)) return
    const { snapshots, records, commitPermission } = this.#storage
    await commitPermission.check()
    const { builtIn, acceptDifference } = this.#definition
    if (builtIn === null && !acceptDifference)
      await checkClosedInstances(this.#storage, this.#definition)
    if (snapshot.fingerprint !== null) await this.#storage.fingerprints.add(snapshot.fingerprint)
    if (await snapshots.save(snapshot, (other) => this.#differs(other, snapshot.data))) {
      // Store this first, because the program may exit as soon as it hears of the failure.
      const held = await this.#storage.retention.holdForDispute().then(
        () => `No instance trims the log until you call removeReader('highwater.diverged')`,
        (error: Error) => `Other instances may still trim the log. ${error.message}`,
      )
      const message = `This instance of '${records.topic.name}' has another state at offset ${snapshot.offset} than the instance that stored the snapshot there. Either apply is not deterministic, or the instances run different versions of it. Open it again to take over the stored state. ${held}`
      this.#failure = new LogError('DIVERGED', message)
      this.#onDiverged(this.#failure)
      throw this.#failure
    }
    // Another instance's manifest may lie between the first one and ours, and trimming goes up to there.
    if (snapshot.fingerprint !== null) await this.#storage.fingerprints.add(snapshot.fingerprint)
    await snapshots.trimTo(snapshot.offset - 1, snapshot.keepsRecords ? 'snapshots' : 'records too')
  }

  /** False if this instance must store the snapshot, or compare it with one that has other bytes. */
  async #isLeftToOthers(snapshot: Snapshot): Promise<boolean> {
    const isNeedless = await this.#awaitOther(snapshot, 1)
    if (isNeedless !== null || this.#isClosing) return isNeedless ?? true
    const earlierCount = await this.#storage.uploaders.offer(snapshot.offset)
    if (earlierCount === 0) return false
    const isOwnNext = (): boolean => this.#next?.isOwn === true
    if (isOwnNext()) return true
    this.#isOffered = true
    try {
      const copyCount = Math.min(earlierCount, OFFERS_AWAITED_MAX)
      return (await this.#awaitOther(snapshot, copyCount)) ?? isOwnNext()
    } finally {
      this.#isOffered = false
    }
  }

  /** Gives so many instances time to store it. Resolves with whether it is needless; null if none came. */
  async #awaitOther(snapshot: Snapshot, copyCount: number): Promise<boolean | null> {
    if (this.#isClosing) return true
    const patience = (this.#patience = new AbortController())
    const waitMs =
      copyCount * (PATIENCE_MS + Math.floor(snapshot.data.sizeBytes / UPLOAD_BYTES_PER_MS))
    const timer = this.#storage.records.client.io.clock.after(waitMs, () => patience.abort())
    try {
      const isNeedless = await this.#storage.snapshots.awaitOther(snapshot, patience.signal)
      return isNeedless || (patience.signal.aborted ? null : false)
    } finally {
      timer.cancel()
    }
  }

  /** Equal states may have different bytes, as when their keys are in another order. */
  async #differs(stored: SnapshotData, own: SnapshotData): Promise<boolean> {
    if (await haveSameBytes(stored, own)) return false
    if (own instanceof FrozenSnapshot) return this.#differsWhenEncodedAgain(stored, own)
    const [a, b] = [await keepAll(stored), await keepAll(own)]
    const decode = (bytes: Buffer): object => {
      const { upgrades, state } = splitSnapshot(bytes)
      const rules = this.#definition.rulesOf(versionAt(upgrades, Infinity), 'its snapshot')
      return [upgrades, rules.decodeState(state)]
    }
    return !isDeepStrictEqual(decode(a), decode(b))
  }

  /** A streamed format gives equal states equal bytes, but perhaps only within one release. */
  async #differsWhenEncodedAgain(stored: SnapshotData, own: SnapshotData): Promise<boolean> {
    const { clock } = this.#storage.records.client.io
    const again = new FrozenSnapshot(await decodeCopy(this.#definition, stored, clock), clock)
    return !(await haveSameBytes(again, own).finally(() => again.release()))
  }
}
