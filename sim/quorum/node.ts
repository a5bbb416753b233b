/** One node of the quorum profile: the real state machine, with a plain object as its disk. */
import { assert } from '#foundation/base'
import {
  afterSnapshot,
  emptyLog,
  startingAt,
  withBatch,
} from '../../src/broker/quorum/core/log-shape.ts'
import type { LogShape } from '../../src/broker/quorum/core/log-shape.ts'
import { initialState, nextTickMs, step } from '../../src/broker/quorum/core/quorum.ts'
import type {
  ControlStateAt,
  QuorumEffect,
  QuorumEvent,
  QuorumState,
  QuorumTimings,
} from '../../src/broker/quorum/core/state.ts'
import type { VoterSet } from '../../src/broker/quorum/core/voters.ts'
import { checkState } from '../../src/broker/quorum/invariants.ts'
import type { SnapshotId } from '../../src/broker/quorum/snapshots/snapshot-file.ts'
import { noControlState } from '../../src/broker/quorum/storage/metadata-batch.ts'
import type { ControlState } from '../../src/broker/quorum/storage/metadata-batch.ts'
import type { Election } from '../../src/broker/quorum/storage/quorum-state.ts'

/** A record. Its name is unique. */
export interface Entry {
  readonly offset: number
  readonly epoch: number
  readonly name: string
  readonly controlState: ControlState | null
}

/** A snapshot, with the names of all records that it covers. */
export interface StoredSnapshot {
  readonly id: SnapshotId
  readonly controlState: ControlState
  readonly names: readonly string[]
}

/** What survives a crash. */
export interface Disk {
  directoryId: string
  election: Election | null
  snapshot: StoredSnapshot | null
  base: SnapshotId
  entries: Entry[]
  /** How many of the entries are synced. */
  syncedCount: number
}

export function emptyDisk(directoryId: string): Disk {
  const base = { offsetEnd: 0, epoch: 0 }
  return { directoryId, election: null, snapshot: null, base, entries: [], syncedCount: 0 }
}

export interface NodeSetup {
  readonly id: number
  readonly canVote: boolean
  readonly autoJoin: boolean
  readonly timings: QuorumTimings
  readonly firstControlState: ControlState
  readonly staticVoters: VoterSet
  readonly bootstrap: VoterSet
}

export class Node {
  readonly setup: NodeSetup
  readonly disk: Disk
  state: QuorumState | null = null
  /** Grows with each start and crash, so that events for an earlier process can be dropped. */
  life = 0
  isPaused = false
  /** The end of the records that the node knows as committed, or has from a snapshot. */
  delivered = 0
  epochStartAppended = false
  /** Its disk was wiped, and with it the voters that it was formatted with. */
  forgetsVoters = false

  constructor(setup: NodeSetup, directoryId: string) {
    this.setup = setup
    this.disk = emptyDisk(directoryId)
  }

  get id(): number {
    return this.setup.id
  }

  get logEnd(): number {
    return this.disk.base.offsetEnd + this.disk.entries.length
  }

  entryAt(offset: number): Entry | undefined {
    return this.disk.entries[offset - this.disk.base.offsetEnd]
  }

  endpointOf(id: number): { name: string; host: string; port: number } {
    return { name: 'CONTROLLER', host: `n${id}`, port: 9093 }
  }

  /** Starts the state machine from what is on the disk. */
  boot(): void {
    const { disk, setup } = this
    this.life += 1
    this.isPaused = false
    this.epochStartAppended = false
    // If the log ends before the snapshot, it restarts at the snapshot's end.
    if (disk.snapshot !== null && disk.snapshot.id.offsetEnd > this.logEnd) {
      disk.base = disk.snapshot.id
      disk.entries = []
      disk.syncedCount = 0
    }
    let log: LogShape = {
      ...(disk.base.offsetEnd === 0 ? emptyLog : afterSnapshot(disk.base)),
      snapshot: disk.snapshot?.id ?? null,
    }
    const formatted = this.forgetsVoters ? noControlState : setup.firstControlState
    const first: ControlStateAt = {
      offsetEnd: disk.base.offsetEnd,
      controlState:
        disk.base.offsetEnd === 0 ? formatted : (disk.snapshot?.controlState ?? formatted),
      isBootstrap: disk.base.offsetEnd === 0 && formatted.voters !== null,
    }
    const controlHistory: ControlStateAt[] = [first]
    for (const { epoch, offset, controlState } of disk.entries) {
      log = withBatch(log, epoch, offset + 1)
      if (controlState !== null) controlHistory.push({ offsetEnd: offset + 1, controlState })
    }
    log = { ...log, durableEnd: disk.base.offsetEnd + disk.syncedCount }
    this.delivered = disk.snapshot?.id.offsetEnd ?? 0
    this.state = initialState({
      self: { id: setup.id, directoryId: disk.directoryId },
      selfEndpoints: [this.endpointOf(setup.id)],
      staticVoters: setup.staticVoters,
      bootstrapServers: setup.bootstrap.map(({ id }) => this.endpointOf(id)),
      log,
      controlHistory,
      canVote: setup.canVote,
      autoJoin: setup.autoJoin,
      timings: setup.timings,
      highWatermark: disk.snapshot?.id.offsetEnd ?? null,
    })
  }

  /** A power cut. `keep` decides how many of the unsynced records survive. */
  crash(keep: (count: number) => number): void {
    const { disk } = this
    const unsynced = disk.entries.length - disk.syncedCount
    disk.entries.length = disk.syncedCount + keep(unsynced)
    disk.syncedCount = Math.min(disk.syncedCount, disk.entries.length)
    this.state = null
    this.life += 1
  }

  step(event: QuorumEvent, nowMs: number, random: number): readonly QuorumEffect[] {
    assert(this.state !== null, 'a dead node does nothing')
    const { state, effects } = step(this.state, event, { nowMs, random })
    checkState(state)
    this.state = state
    return effects
  }

  get nextTickMs(): number {
    return this.state === null ? Infinity : nextTickMs(this.state)
  }

  append(entry: Entry): void {
    assert(entry.offset === this.logEnd, 'entries are contiguous')
    this.disk.entries.push(entry)
  }

  truncate(offset: number): void {
    const { disk } = this
    disk.entries.length = offset - disk.base.offsetEnd
    disk.syncedCount = Math.min(disk.syncedCount, disk.entries.length)
  }

  installSnapshot(snapshot: StoredSnapshot): void {
    const { disk } = this
    disk.snapshot = snapshot
    disk.base = snapshot.id
    disk.entries = []
    disk.syncedCount = 0
    this.delivered = Math.max(this.delivered, snapshot.id.offsetEnd)
  }

  /** Deletes the records that the snapshot covers. */
  trim(): void {
    const { disk } = this
    if (disk.snapshot === null) return
    const { id } = disk.snapshot
    const count = id.offsetEnd - disk.base.offsetEnd
    if (count <= 0 || count > disk.syncedCount) return
    disk.entries.splice(0, count)
    disk.syncedCount -= count
    disk.base = id
    assert(this.state !== null, 'only a living node trims')
    assert(startingAt(this.state.log, id).end === this.logEnd, 'core and log agree')
  }
}
