/**
 * Feeds events to the core and performs its effects. All effects of one event finish, including
 * disk waits, before the next event is taken. So a vote is on disk before its response is sent, and
 * nothing is appended during a truncation. Only the leader's own appends, which are synchronous,
 * bypass the queue, and the leader's id is written in the background.
 *
 * If a full disk blocks the election state or an epoch's first record, the queue stalls and the
 * other nodes continue without this one.
 */
import { assert, unreachable } from '#foundation/base'
import type { Clock, Entropy, Network, Telemetry, Timer } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { offsetEndOf, readBatchHeader, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { ClientSecurity } from '#kafka/rpc'
import { lastEpochOf } from './core/log-shape.ts'
import { nextTickMs, step } from './core/quorum.ts'
import type {
  AppendedBatch,
  LeaderAndEpoch,
  Moment,
  QuorumEffect,
  QuorumEvent,
  QuorumState,
  Reply,
} from './core/state.ts'
import { timeoutFactor } from './core/timeouts.ts'
import type { VoterSet } from './core/voters.ts'
import type { Delivery } from './delivery-driver.ts'
import { checkAgainstLog, checkState } from './invariants.ts'
import { Peers } from './network/peers-driver.ts'
import type { PeersDeps, PeersOptions } from './network/peers-driver.ts'
import { knownEndpoint } from './network/peers.ts'
import { SnapshotFetcher } from './snapshots/snapshot-exchange-driver.ts'
import type { SnapshotDeps } from './snapshots/snapshots-driver.ts'
import { RecordCounts } from './stats.ts'
import { isFullDisk, writeElection } from './storage/files-driver.ts'
import { FullDiskRetry } from './storage/full-disk-driver.ts'
import type { MetadataLog } from './storage/log-driver.ts'
import {
  buildEpochStart,
  buildVotersBatch,
  applyControlBatch,
  noControlState,
} from './storage/metadata-batch.ts'
import type { Election } from './storage/quorum-state.ts'

/** How slow this node is: see `FailureDetector.timeoutMultiplier`. */
export interface LocalHealth {
  readonly timeoutMultiplier: number
}

/** The I/O that a quorum uses. */
export interface QuorumDeps extends SnapshotDeps {
  readonly clock: Clock
  readonly network: Network
  /** How to connect to controllers. */
  readonly security?: ClientSecurity
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  /** Default: the node is never slow. */
  readonly health?: LocalHealth
}

export interface ReplicaEvents {
  /** Called after the state has changed and before the effects run. */
  onStep(before: QuorumState): void
  onFailure(error: unknown): void
  /** False during startup, when a full disk is an error and not a reason to wait. */
  mayWait(): boolean
}

/** The core's reply, with the epoch and leader at that moment. */
export interface ReplyWithLeader<R extends Reply = Reply> {
  readonly reply: R
  readonly leaderInfo: LeaderAndEpoch
}

export type ReplicaOptions = PeersOptions & { readonly snapshotBytesMax: number }

export class Replica {
  readonly #deps: QuorumDeps
  readonly #log: MetadataLog
  readonly #delivery: Delivery
  readonly #events: ReplicaEvents
  readonly peers: Peers
  readonly records = new RecordCounts()
  readonly #fetcher: SnapshotFetcher
  readonly #fullDisk: FullDiskRetry
  readonly #queue: QuorumEvent[] = []
  readonly #pendingReplies = new Map<number, (answer: ReplyWithLeader) => void>()
  #state: QuorumState
  #checkedState: QuorumState | null = null
  #token = 0
  #isWorking = false
  #working: Promise<void> = Promise.resolve()
  /** The writes of the election state, one after the other. It never rejects. */
  #persisting: Promise<void> = Promise.resolve()
  #persistedEpoch = -1
  #timer: Timer | null = null
  #timerAtMs = Infinity
  /** Epoch whose first record this node has written. */
  #begunEpoch = -1
  #isStopped = false

  constructor(
    deps: QuorumDeps,
    log: MetadataLog,
    delivery: Delivery,
    state: QuorumState,
    options: ReplicaOptions,
    events: ReplicaEvents,
  ) {
    this.#deps = deps
    this.#log = log
    this.#delivery = delivery
    this.#state = state
    this.#events = events
    const report = (event: QuorumEvent): void => this.feed(event)
    this.#fullDisk = new FullDiskRetry(deps.clock, deps.telemetry, () => events.mayWait())
    // Connections use this clock for their timeouts, which grow with those of the core.
    const clock: PeersDeps['clock'] = {
      monotonicMs: () => deps.clock.monotonicMs(),
      after: (delayMs, callback) =>
        deps.clock.after(delayMs * timeoutFactor(this.#state), callback),
    }
    this.peers = new Peers({ ...deps, clock }, options, report)
    const { id: nodeId, directoryId } = state.self
    const { clusterId, snapshotBytesMax: bytesMax } = options
    const fetchOptions = { nodeId, directoryId, clusterId, bytesMax }
    this.#fetcher = new SnapshotFetcher(deps, log.dir, this.peers, fetchOptions, report)
  }

  get state(): QuorumState {
    return this.#state
  }

  /** False while events wait, perhaps for the disk. */
  get isIdle(): boolean {
    return !this.#isWorking
  }

  /** True if this node leads and has appended the first record of its epoch. */
  get mayAppend(): boolean {
    return this.#state.role.name === 'leader' && this.#begunEpoch === this.#state.epoch
  }

  /** Throws AssertionError: see invariants.ts. */
  checkInvariants(): void {
    const state = this.#state
    if (this.#isWorking || this.#isStopped || !this.#log.isUsable) return
    checkAgainstLog(state, this.#log, this.#delivery.offset)
    if (state !== this.#checkedState) checkState(state)
    this.#checkedState = state
  }

  /** Queues an event for the core. */
  feed(event: QuorumEvent): void {
    if (this.#isStopped) return
    this.#queue.push(event)
    if (this.#isWorking) return
    this.#isWorking = true
    this.#working = this.#work()
  }

  /** Resolves when no event waits, and the election state is on disk. */
  async idle(): Promise<void> {
    while (this.#isWorking) await this.#working
    await this.#persisting
  }

  /** Passes another node's request to the core and resolves with the reply. */
  ask(event: (token: number) => QuorumEvent): Promise<ReplyWithLeader> {
    if (this.#isStopped) return Promise.resolve(this.#refusal())
    return new Promise((resolve) => {
      const token = ++this.#token
      this.#pendingReplies.set(token, resolve)
      this.feed(event(token))
    })
  }

  /** Stops processing events and refuses all waiting requests. */
  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#state = step(this.#state, { kind: 'failed' }, this.#moment()).state
    this.#queue.length = 0
    this.#timer?.cancel()
    this.#fullDisk.stop()
    this.#fetcher.stop()
    this.peers.close()
    for (const resolve of this.#pendingReplies.values()) resolve(this.#refusal())
    this.#pendingReplies.clear()
  }

  /** Appends a batch as the leader, at once. Throws LogError. */
  appendOwn(batch: Buffer): void {
    const checked = { buffer: batch, header: readBatchHeader(batch, 0) }
    const { epoch, role, log } = this.#state
    assert(role.name === 'leader' && epoch >= lastEpochOf(log), 'Only the leader appends')
    assert(log.end === this.#log.logEnd, 'The core knows where the metadata log ends')
    const appended = this.#log.append(checked, { leaderEpoch: epoch })
    assert(appended.kind === 'appended', 'A batch without a producer is never refused')
    const [{ controlState }] = this.#describe(batch, [checked.header]) as [AppendedBatch]
    const own = { epoch, offsetEnd: appended.lastOffset + 1, controlState }
    this.records.noteAppended(log.end, own.offsetEnd, this.#deps.clock.monotonicMs())
    this.#processNow({ kind: 'appended', batches: [own] })
  }

  /** The epoch and leader to put into a response. */
  leaderInfo(errorCode: number): LeaderAndEpoch {
    const { epoch, leader, role } = this.#state
    const isKnown = leader !== null && role.name !== 'resigned' && role.name !== 'failed'
    const leaderId = isKnown ? leader.id : null
    const leaderEndpoint = isKnown
      ? (leader.endpoint ?? knownEndpoint(this.#state, leader.id))
      : null
    return { errorCode, epoch, leaderId, leaderEndpoint }
  }

  /**
   * Where this node's broker looks for the active controller. While a full disk stalls the queue, the
   * core learns of no new leader, but the broker must reach one to give up its partitions. So it tries
   * the candidate that has this node's vote, or a leader whose announcement waits in the queue. A wrong
   * guess gets NOT_CONTROLLER.
   */
  get likelyLeader(): Omit<LeaderAndEpoch, 'errorCode'> {
    const known = this.leaderInfo(errorCodes.NONE)
    if (!this.#fullDisk.isFull) return known
    let { epoch } = known
    let leaderId = known.leaderId ?? this.#state.votedFor?.id ?? null
    for (const event of this.#queue) {
      if (event.kind !== 'beginEpochAsked' || event.request.epoch < epoch) continue
      epoch = event.request.epoch
      leaderId = event.request.leaderId
    }
    if (leaderId === null || [known.leaderId, this.#state.self.id].includes(leaderId)) return known
    return { epoch, leaderId, leaderEndpoint: knownEndpoint(this.#state, leaderId) }
  }

  #refusal(): ReplyWithLeader {
    const errorCode = errorCodes.NOT_LEADER_OR_FOLLOWER
    return { reply: { kind: 'plain', errorCode }, leaderInfo: this.leaderInfo(errorCode) }
  }

  #moment(): Moment {
    const { clock, entropy, health } = this.#deps
    return {
      nowMs: clock.monotonicMs(),
      random: entropy.random(),
      timeoutMultiplier: health?.timeoutMultiplier ?? 1,
    }
  }

  async #work(): Promise<void> {
    try {
      for (let event = this.#queue.shift(); event !== undefined; event = this.#queue.shift()) {
        for (const effect of this.#step(event)) {
          if (this.#isStopped) return
          const pending = this.#perform(effect)
          if (pending !== null) await pending
        }
        this.#armTimer()
      }
    } catch (error) {
      this.#events.onFailure(error)
    } finally {
      this.#isWorking = false
    }
  }

  #step(event: QuorumEvent): readonly QuorumEffect[] {
    if (this.#isStopped) return []
    const before = this.#state
    // The log may have been truncated while the event was queued, so read its durable end again.
    const now: QuorumEvent =
      event.kind === 'synced'
        ? { kind: 'synced', durableEnd: Math.min(this.#log.durableEnd, before.log.end) }
        : event
    const moment = this.#moment()
    const { state, effects } = step(before, now, moment)
    this.#state = state
    this.records.follow(state, moment.nowMs)
    this.#events.onStep(before)
    return effects
  }

  /** Processes an event at once, bypassing the queue. All its effects must be synchronous. */
  #processNow(event: QuorumEvent): void {
    for (const effect of this.#step(event)) {
      const pending = this.#perform(effect)
      assert(pending === null, `The effects of '${event.kind}' must not wait`)
    }
    this.#armTimer()
  }

  /** Effects without a promise are done when this returns. */
  #perform(effect: QuorumEffect): Promise<void> | null {
    switch (effect.kind) {
      case 'persistElection':
        this.#connectToCandidate(effect.election)
        return this.#persist(effect.election)
      case 'appendEpochStart':
        return this.#fullDisk.run(() => this.#appendEpochStart(effect))
      case 'appendVoters':
        this.#appendVoters(effect.voters)
        return null
      case 'append':
        this.#appendFetched(effect.payload as Buffer, effect.epoch)
        return null
      case 'truncate':
        return this.#truncate(effect.offset)
      case 'sync':
        this.#sync(effect.logEnd)
        return null
      case 'commit':
        this.#log.highWatermark = effect.highWatermark
        this.#delivery.upTo(effect.highWatermark)
        return null
      case 'send':
        this.peers.send(effect.to, effect.request)
        return null
      case 'answer': {
        const { reply, token } = effect
        this.#pendingReplies.get(token)?.({ reply, leaderInfo: this.leaderInfo(reply.errorCode) })
        this.#pendingReplies.delete(token)
        return null
      }
      case 'fetchSnapshot':
        this.#fetcher.start(effect.from, effect.epoch, effect.id)
        return null
      case 'installSnapshot':
        return this.#installSnapshot()
      case 'fail':
        throw new Error(effect.message)
      default:
        return unreachable(effect)
    }
  }

  /** A new leader commits nothing before a voter has fetched, so the voter connects while it votes. */
  #connectToCandidate({ votedFor, leaderId }: Election): void {
    if (votedFor === null || votedFor.id === this.#state.self.id || leaderId !== null) return
    const endpoint = knownEndpoint(this.#state, votedFor.id)
    if (endpoint !== null) this.peers.prepareFetch(endpoint)
  }

  /**
   * Nothing waits for a write that only adds the leader to a stored epoch and vote. A replica that
   * forgets its leader in a crash still cannot vote twice, and runs for election only in a later
   * epoch.
   */
  #persist(election: Election): Promise<void> | null {
    const { kraftVersion, voters, role } = this.#state
    const write = (): Promise<void> =>
      writeElection(this.#deps.disk, this.#log.dir, election, kraftVersion, voters)
    const written = this.#persisting.then(() => this.#fullDisk.run(write))
    this.#persisting = written.catch((error: unknown) => this.#events.onFailure(error))
    const knowsLeader = role.name === 'follower' || role.name === 'leader'
    const canSkipWait = knowsLeader && election.epoch === this.#persistedEpoch
    this.#persistedEpoch = election.epoch
    return canSkipWait ? null : written
  }

  #appendEpochStart(effect: Extract<QuorumEffect, { kind: 'appendEpochStart' }>): void {
    const { kraftVersion, voters, self } = this.#state
    const start = {
      leaderId: self.id,
      voters: effect.voters ?? voters,
      grantingVoters: effect.grantingVoters,
      repeat: effect.voters === null ? null : { kraftVersion, voters: effect.voters },
    }
    this.#log.assignEpoch(effect.epoch)
    this.appendOwn(buildEpochStart(start, this.#deps.clock.wallMs()))
    this.#begunEpoch = effect.epoch
  }

  #appendVoters(voters: VoterSet): void {
    try {
      this.appendOwn(buildVotersBatch(voters, this.#deps.clock.wallMs()))
    } catch (error) {
      if (!isFullDisk(error)) throw error
      this.#processNow({ kind: 'votersRefused' })
    }
  }

  #appendFetched(fetched: Buffer, epoch: number): void {
    const headers = [...wholeBatches(fetched)]
    const lastEpoch = lastEpochOf(this.#state.log)
    const isOrdered = headers.every(
      ({ leaderEpoch }, index) =>
        leaderEpoch <= epoch && leaderEpoch >= (headers[index - 1]?.leaderEpoch ?? lastEpoch),
    )
    let problem = isOrdered ? null : 'its epochs are not those of the leader'
    if (problem === null) {
      try {
        const result = this.#log.appendFollower(fetched)
        if (result.kind === 'refused') problem = result.message
        this.records.fetched += this.#log.logEnd - this.#state.log.end
        this.#fullDisk.noteWritten()
      } catch (error) {
        if (!isFullDisk(error)) throw error
        return this.#appendedInPart(fetched, headers, error)
      }
    }
    if (problem === null) {
      return this.#processNow({ kind: 'appended', batches: this.#describe(fetched, headers) })
    }
    const message = `Cannot append what the leader of epoch ${epoch} sent: ${problem}`
    this.#deps.telemetry.log('warn', 'quorum.fetch.refused', message)
    this.#processNow({ kind: 'appendRefused' })
  }

  /** The disk was full before the last of the batches was written. */
  #appendedInPart(fetched: Buffer, headers: readonly BatchHeader[], error: unknown): void {
    this.#fullDisk.noteFull(error)
    const written = headers.filter((header) => offsetEndOf(header) <= this.#log.logEnd)
    if (written.length === 0) return this.#processNow({ kind: 'diskFull' })
    this.#processNow({ kind: 'appended', batches: this.#describe(fetched, written) })
  }

  #describe(buffer: Buffer, headers: readonly BatchHeader[]): AppendedBatch[] {
    let controlState = this.#state.controlHistory.at(-1)?.controlState ?? noControlState
    return headers.map((header) => {
      const after = applyControlBatch(controlState, buffer, header)
      const offsetEnd = header.baseOffset + header.lastOffsetDelta + 1
      const batch = {
        epoch: header.leaderEpoch,
        offsetEnd,
        controlState: after === controlState ? null : after,
      }
      controlState = after
      return batch
    })
  }

  async #truncate(offset: number): Promise<void> {
    const from = this.#log.logEnd
    await this.#fullDisk.run(() => this.#log.truncateTo(offset))
    if (this.#log.logEnd !== offset) {
      throw new Error(`The leader's log parts from this one at ${offset}, where no batch ends`)
    }
    const message = `Cut the metadata log from ${from} to ${offset}: the leader has other records`
    this.#deps.telemetry.log('info', 'quorum.truncated', message, { from, offset })
    this.#processNow({ kind: 'truncated' })
  }

  #sync(logEnd: number): void {
    if (logEnd > this.#log.logEnd) return
    this.#log.whenDurable(logEnd).then(
      () => this.feed({ kind: 'synced', durableEnd: logEnd }),
      (error: unknown) => {
        if (!isTruncated(error)) this.#events.onFailure(error)
      },
    )
  }

  async #installSnapshot(): Promise<void> {
    const found = await this.#fetcher.install()
    if (found === null) return this.#processNow({ kind: 'snapshotFailed', leaderInfo: null })
    const { id, snapshot } = found
    await this.#delivery.idle()
    await this.#fullDisk.run(() => this.#log.truncateFully(id.offsetEnd))
    if (this.#isStopped) return
    this.#log.highWatermark = id.offsetEnd
    if (this.#delivery.offset < id.offsetEnd) await this.#delivery.loadSnapshot(found)
    const { telemetry } = this.#deps
    telemetry.log('info', 'quorum.snapshot.installed', `Went on from the leader's snapshot`, {
      offsetEnd: id.offsetEnd,
      epoch: id.epoch,
    })
    this.#processNow({ kind: 'snapshotInstalled', id, controlState: snapshot.controlState })
  }

  #armTimer(): void {
    if (this.#isStopped) return
    const atMs = nextTickMs(this.#state)
    if (atMs === this.#timerAtMs) return
    this.#timer?.cancel()
    this.#timer = null
    this.#timerAtMs = atMs
    if (atMs === Infinity) return
    const { clock } = this.#deps
    this.#timer = clock.after(Math.max(0, atMs - clock.monotonicMs()), () => {
      this.#timerAtMs = Infinity
      this.feed({ kind: 'tick' })
    })
  }
}

function isTruncated(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'TRUNCATED'
}
