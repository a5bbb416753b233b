/**
 * The quorum's interface for the rest of the node. The leader appends records, a listener receives
 * the committed ones, and the server passes in the requests of other nodes.
 */
import { assert, AssertionError, describeBug } from '#foundation/base'
import { DiskError, LogLimiter, sleep } from '#foundation/io'
import { MetadataError } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { Bypass } from './bypass-driver.ts'
import { CopyCheck } from './copies/copy-check-driver.ts'
import { isSoleVoter } from './copies/rules.ts'
import { heardMs } from './core/leader.ts'
import { lastEpochOf } from './core/log-shape.ts'
import { TIMING_DEFAULTS } from './core/state.ts'
import type { QuorumState } from './core/state.ts'
import { electionTimeoutMs } from './core/timeouts.ts'
import { leaderHighWatermark } from './core/transitions.ts'
import { upgradedVoters } from './core/version-upgrade.ts'
import { isVoter } from './core/voters.ts'
import type { VoterSet } from './core/voters.ts'
import { Delivery } from './delivery-driver.ts'
import type { MetadataListener } from './delivery-driver.ts'
import { messageOf, QuorumError } from './error.ts'
import { endpointsOf, otherVoters } from './network/peers.ts'
import { QuorumRequests } from './network/requests-driver.ts'
import { stateOf } from './quorum-options.ts'
import type { KnownLeader, LeaderChange, QuorumOptions } from './quorum-options.ts'
import { Replica } from './replica-driver.ts'
import type { QuorumDeps } from './replica-driver.ts'
import { SnapshotGenerator } from './snapshots/snapshot-generator-driver.ts'
import type { SnapshotSource } from './snapshots/snapshot-generator-driver.ts'
import { Snapshots } from './snapshots/snapshots-driver.ts'
import type { FoundSnapshot } from './snapshots/snapshots-driver.ts'
import { statsOf } from './stats.ts'
import type { QuorumStats } from './stats.ts'
import { isFullDisk, readElection } from './storage/files-driver.ts'
import type { MetadataLog } from './storage/log-driver.ts'
import {
  buildMetadataBatch,
  buildUpgradeBatch,
  METADATA_BATCH_SIZE_MAX,
} from './storage/metadata-batch.ts'
import { loadQuorumFiles } from './storage/open-driver.ts'
import type { LoadedFiles } from './storage/open-driver.ts'

/** The offsets and epoch of an appended batch. */
export interface Appended {
  readonly baseOffset: number
  /** Exclusive. */
  readonly offsetEnd: number
  readonly epoch: number
}

interface Waiter {
  readonly resolve: () => void
  readonly reject: (error: QuorumError) => void
}

const BYTES_MAX = 1024 * 1024
/** How long a stopping leader waits for the responses to EndQuorumEpoch. */
const RESIGN_WAIT_MS = 500
const LEADERLESS_EPOCHS_TO_WARN = 3

export class Quorum {
  readonly #deps: QuorumDeps
  readonly #log: MetadataLog
  readonly #listener: MetadataListener
  readonly #options: QuorumOptions
  readonly #generator: SnapshotGenerator
  readonly #delivery: Delivery
  readonly #replica: Replica
  readonly #bypass: Bypass
  readonly #requests: QuorumRequests
  readonly #copyCheck: CopyCheck
  readonly #limiter: LogLimiter
  #lastNotified: LeaderChange = { leaderId: null, epoch: 0, isSelf: false }
  #catchingUp: Waiter[] = []
  #failure: QuorumError | null = null
  #started = false
  #isLoading = true
  /** Bytes that were delivered and that the snapshot generator has not counted yet. */
  #uncountedBytes = 0
  #logged = ''

  private constructor(
    deps: QuorumDeps,
    log: MetadataLog,
    listener: MetadataListener,
    options: QuorumOptions,
    found: LoadedFiles,
  ) {
    this.#deps = deps
    this.#log = log
    this.#listener = listener
    this.#options = options
    this.#limiter = new LogLimiter(deps.telemetry, deps.clock)
    const fail = (error: unknown): void => this.#fail(error)
    this.#delivery = new Delivery(log, listener, {
      onDelivered: (sizeBytes) => this.#onDelivered(sizeBytes),
      onFailure: fail,
    })
    this.#replica = new Replica(
      deps,
      log,
      this.#delivery,
      stateOf(options, found),
      {
        nodeId: options.nodeId,
        clusterId: options.clusterId ?? null,
        requestTimeoutMs: { ...TIMING_DEFAULTS, ...options.timings }.requestTimeoutMs,
        fetchBytesMax: options.fetchBytesMax ?? BYTES_MAX,
        snapshotBytesMax: options.snapshotBytesMax ?? BYTES_MAX,
      },
      {
        onStep: (before) => this.#onStep(before),
        onFailure: fail,
        mayWait: () => this.#started,
      },
    )
    this.#bypass = new Bypass(deps, this.#replica, this.#delivery, {
      onLoaded: () => void this.#acceptsImage(),
      onFailure: fail,
    })
    const snapshots = new Snapshots(deps, log.dir)
    const events = {
      onWritten: (id: FoundSnapshot['id']) => this.#replica.feed({ kind: 'snapshotWritten', id }),
      onStartMoved: (base: FoundSnapshot['id']) =>
        this.#replica.feed({ kind: 'logStartMoved', base }),
      onFailure: fail,
    }
    const { retention } = options
    const source = (): ReturnType<SnapshotSource> => this.#snapshotSource()
    this.#generator = new SnapshotGenerator(deps, log, snapshots, retention, source, events)
    const checked = { dir: log.dir, state: () => this.#state, image: () => listener.image, fail }
    this.#copyCheck = new CopyCheck(deps, options, checked)
    this.#requests = new QuorumRequests(deps, log, this.#replica, snapshots, {
      ...options,
      admits: (nodeId, fetchOffset) => this.#copyCheck.admits(nodeId, fetchOffset),
    })
  }

  /**
   * Loads snapshot and log. A quorum of one takes the leadership of a new epoch, and this resolves
   * when the listener has everything that is committed; else it resolves when the files are read:
   * see {@link whenCaughtUp}.
   *
   * @param log as {@link openMetadataLog} gives it
   * @throws QuorumError `LOG_DIR_FAILED`, `DAMAGED`, `UNSUPPORTED`, `NO_VOTERS`, `NOT_VOTER`,
   *   `NO_SPACE`, `COPY`
   */
  static async start(
    deps: QuorumDeps,
    log: MetadataLog,
    listener: MetadataListener,
    options: QuorumOptions,
  ): Promise<Quorum> {
    try {
      const found = await loadQuorumFiles(deps, log)
      const quorum = new Quorum(deps, log, listener, options, found)
      await quorum.#start(found.snapshot)
      return quorum
    } catch (error) {
      throw error instanceof QuorumError ? error : failureOf(error)
    }
  }

  /** Node id of the leader; null: not known. */
  get leaderId(): number | null {
    return this.#replica.leaderInfo(errorCodes.NONE).leaderId
  }
  get leader(): KnownLeader {
    return this.#bypass.leader
  }
  get epoch(): number {
    return this.#state.epoch
  }
  /** One past the last committed record. */
  get highWatermark(): number {
    return this.#state.highWatermark ?? 0
  }
  /** Offset that the first record of the next proposal gets. */
  get nextOffset(): number {
    return this.#state.log.end
  }
  get voters(): VoterSet {
    return this.#state.voters
  }
  /** The other voters, with the endpoints at which this node looks for them. */
  get peers(): VoterSet {
    return otherVoters(this.#state).map((it) => ({
      ...it,
      endpoints: endpointsOf(this.#state, it),
    }))
  }
  get kraftVersion(): number {
    return this.#state.kraftVersion
  }
  /** True when the leader's high watermark is known and the listener has everything below it. */
  get isCaughtUp(): boolean {
    const { role } = this.#state
    const known =
      role.name === 'follower' ? role.leaderHighWatermark : leaderHighWatermark(this.#state)
    return known !== null && this.#delivery.offset >= known
  }
  /** When the leader last answered a fetch of this node (monotonic); Infinity if this node leads. */
  get leaderHeardMs(): number {
    const { role, leaderHeardMs } = this.#state
    return role.name === 'leader' ? Infinity : Math.max(leaderHeardMs, this.#bypass.leaderHeardMs)
  }
  /** True while a peer's fetch waits for this node's disk. */
  get isReadingForPeer(): boolean {
    return this.#requests.isReading
  }
  /**
   * True until this process has caught up for the first time: the listener may have only a part of
   * the log.
   */
  get isLoading(): boolean {
    return this.#isLoading
  }
  /** When this node, as leader, last heard another one (monotonic); null if it cannot say. */
  heardMs(nodeId: number): number | null {
    return heardMs(this.#state, nodeId)
  }
  get stats(): QuorumStats {
    const { records, peers } = this.#replica
    return statsOf(this.#state, { records, traffic: peers.traffic })
  }
  /** The error that stopped the quorum; null while it runs. */
  get failure(): QuorumError | null {
    return this.#failure
  }

  /**
   * Appends framed metadata records as one batch, before it returns: the first gets offset
   * {@link nextOffset}. They are committed when {@link whenCommitted} resolves.
   *
   * @throws QuorumError `NOT_LEADER`; `TOO_LARGE` and `NO_SPACE` refuse this batch only, nothing
   *   was written; `LOG_DIR_FAILED`, `DAMAGED` and `CLOSED` are final. A leader that keeps finding
   *   its disk full resigns if the other voters form a majority.
   */
  append(values: readonly Buffer[]): Appended {
    assert(values.length > 0, 'A batch has at least one record')
    this.#checkMayAppend()
    const batch = buildMetadataBatch(values, { timestampMs: this.#deps.clock.wallMs() })
    if (batch.length > METADATA_BATCH_SIZE_MAX) {
      throw new QuorumError(
        'TOO_LARGE',
        `Cannot write ${values.length} metadata records at once: they take ${batch.length} bytes, at most ${METADATA_BATCH_SIZE_MAX} are allowed`,
      )
    }
    const baseOffset = this.nextOffset
    const { epoch } = this
    this.#appendBatch(batch)
    return { baseOffset, offsetEnd: baseOffset + values.length, epoch }
  }

  /** While the log's disk stalls, the listener gets committed records straight from the leader. */
  set isDiskStalled(isStalled: boolean) {
    this.#bypass.isOn = isStalled && !this.#isLoading && this.#failure === null
  }

  /** Call it twice a second while the disk is busy, so that a long flush causes no election. */
  keepAlive(): void {
    if (this.#replica.isIdle) this.#replica.feed({ kind: 'keepAlive' })
  }

  /**
   * A leader resigns, if those of these other voters that are caught up form a majority.
   *
   * @param isUnreadable it cannot read its log, so those that are behind count too
   */
  handOverLeadership(voterIds: readonly number[], isUnreadable: boolean): void {
    if (this.#state.role.name === 'leader')
      this.#replica.feed({ kind: 'handOverLeadership', voterIds, isUnreadable })
  }

  /** Why {@link upgrade} cannot be called now; null: it can. */
  upgradeProblem(): string | null {
    const voters = upgradedVoters(this.#state)
    return typeof voters === 'string' ? voters : null
  }

  /**
   * Raises kraft.version from 0 to 1. The batch is committed, and errors are thrown, as with
   * {@link append}.
   */
  upgrade(): void {
    this.#checkMayAppend()
    const voters = upgradedVoters(this.#state)
    assert(this.kraftVersion === 0 && typeof voters !== 'string', 'The upgrade was checked first')
    this.#appendBatch(buildUpgradeBatch(voters, this.#deps.clock.wallMs()))
  }

  #checkMayAppend(): void {
    if (this.#failure !== null) throw this.#failure
    if (!this.#replica.mayAppend) throw notLeader()
  }

  #appendBatch(batch: Buffer): void {
    try {
      this.#replica.appendOwn(batch)
    } catch (error) {
      const failure = failureOf(error)
      if (failure.code !== 'NO_SPACE') this.#fail(failure)
      // Deferred, so that the caller sees NO_SPACE before any loss of leadership.
      else if (this.#options.resignsWhenFull !== false)
        this.#deps.clock.soon(() => this.#replica.feed({ kind: 'ownRefused' }))
      throw failure
    }
  }

  /**
   * Resolves when everything below `offsetEnd` is committed and the listener has it; by default
   * everything appended so far.
   *
   * @throws QuorumError by rejection: `NOT_LEADER` (the records may or may not be committed),
   *   `LOG_DIR_FAILED`, `DAMAGED`, `CLOSED`
   */
  whenCommitted(offsetEnd: number = this.nextOffset): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    if (offsetEnd <= this.#delivery.offset) return Promise.resolve()
    if (this.#state.role.name !== 'leader') return Promise.reject(notLeader())
    return this.#delivery.whenDelivered(offsetEnd)
  }

  /**
   * Resolves when a high watermark is known and the listener has everything below it. Rejects with
   * QuorumError.
   */
  whenCaughtUp(): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    if (this.isCaughtUp) return Promise.resolve()
    return new Promise((resolve, reject) => this.#catchingUp.push({ resolve, reject }))
  }

  /** {@link append} and {@link whenCommitted} in one; all errors come by rejection. */
  async propose(values: readonly Buffer[]): Promise<Appended> {
    const appended = this.append(values)
    await this.whenCommitted(appended.offsetEnd)
    return appended
  }

  readonly vote: QuorumRequests['vote'] = (...args) => this.#requests.vote(...args)

  readonly beginQuorumEpoch: QuorumRequests['beginEpoch'] = (...args) =>
    this.#requests.beginEpoch(...args)

  readonly endQuorumEpoch: QuorumRequests['endEpoch'] = (...args) =>
    this.#requests.endEpoch(...args)

  /** Waits up to the request's `maxWaitMs` for new records or a higher high watermark. */
  readonly fetch: QuorumRequests['fetch'] = (...args) => this.#requests.fetch(...args)

  readonly fetchSnapshot: QuorumRequests['fetchSnapshot'] = (...args) =>
    this.#requests.fetchSnapshot(...args)

  readonly describeQuorum: QuorumRequests['describe'] = (request) =>
    this.#requests.describe(request)

  readonly addRaftVoter: QuorumRequests['addVoter'] = (request) => this.#requests.addVoter(request)

  readonly removeRaftVoter: QuorumRequests['removeVoter'] = (request) =>
    this.#requests.removeVoter(request)

  readonly updateRaftVoter: QuorumRequests['updateVoter'] = (...args) =>
    this.#requests.updateVoter(...args)

  /**
   * Stops the quorum. A leader resigns first, so that its successor need not wait for a timeout.
   * Waiting proposals fail with `CLOSED`. The log stays open, because its manager owns it.
   */
  async close(): Promise<void> {
    await this.#resignBeforeClose()
    this.#end(new QuorumError('CLOSED', 'The metadata quorum was closed'))
    await this.#replica.idle()
    await this.#delivery.idle()
    await this.#generator.close()
  }

  /** For the simulator. Throws AssertionError if a rule of invariants.ts is broken. */
  checkInvariants(): void {
    this.#replica.checkInvariants()
  }

  get #state(): QuorumState {
    return this.#replica.state
  }

  async #start(snapshot: FoundSnapshot | null): Promise<void> {
    this.#checkVoters()
    if (snapshot !== null) await this.#delivery.loadSnapshot(snapshot)
    await this.#checkBeforeElection()
    const election = readElection(this.#deps.disk, this.#log.dir)
    const epoch = Math.max(election?.epoch ?? 0, lastEpochOf(this.#state.log))
    if (this.#copyCheck.isNeeded) await this.#copyCheck.beforeStart(epoch)
    this.#replica.feed({ kind: 'started', election })
    await this.#replica.idle()
    if (isSoleVoter(this.#state)) await this.whenCommitted()
    if (this.#failure !== null) throw this.#failure
    this.#started = true
  }

  /**
   * A sole voter is going to commit its whole log, so the listener can have it now. Metadata that
   * the node refuses then stays as it was found, without a new epoch.
   */
  async #checkBeforeElection(): Promise<void> {
    if (!isSoleVoter(this.#state) || this.#options.refusalOf === undefined) return
    this.#delivery.upTo(this.#log.logEnd)
    await this.#delivery.idle()
    this.#acceptsImage()
    if (this.#failure !== null) throw this.#failure
  }

  /** Ends the quorum if the node refuses the listener's image. */
  #acceptsImage(): boolean {
    const refusal = this.#options.refusalOf?.(this.#listener.image, this.kraftVersion) ?? null
    if (refusal !== null) this.#fail(new QuorumError('UNSUPPORTED', refusal))
    return refusal === null
  }

  /** Throws if this node is not a voter and knows no peer to ask. */
  #checkVoters(): void {
    const { voters, self, bootstrapServers } = this.#state
    if (bootstrapServers.length > 0) return
    if (voters.length === 0) {
      const message = `Cannot start the metadata quorum in ${this.#log.dir}: no voters in log or snapshot, and none configured`
      throw new QuorumError('NO_VOTERS', message)
    }
    if (isVoter(voters, self) || otherVoters(this.#state).length > 0) return
    const ids = voters.map((voter) => `${voter.id} with directory ${voter.directoryId}`)
    const message = `Cannot start the metadata quorum: this is node ${self.id} with directory ${self.directoryId}, the voters are ${ids.join(', ')}`
    throw new QuorumError('NOT_VOTER', message)
  }

  async #resignBeforeClose(): Promise<void> {
    const { role } = this.#state
    if (this.#failure !== null || role.name !== 'leader') return
    if (otherVoters(this.#state).length === 0) return
    this.#replica.feed({ kind: 'resign' })
    // The node may still be leader here: a full disk can delay the `resign` event.
    const isAcknowledged = (): boolean => {
      const { role: now } = this.#state
      return now.name === 'resigned' ? now.askAtMs.size === 0 : now.name !== 'leader'
    }
    const { clock } = this.#deps
    const endMs = clock.monotonicMs() + RESIGN_WAIT_MS
    while (!isAcknowledged() && clock.monotonicMs() < endMs) {
      await sleep(clock, 10)
    }
  }

  /**
   * Runs before a step's effects, so that a loss of leadership is reported before anything else.
   */
  #onStep(before: QuorumState): void {
    const { role, leader, epoch } = this.#state
    const isNewRole = before.role.name !== role.name || before.epoch !== epoch
    if (before.role.name === 'leader' && isNewRole) this.#delivery.refuse(notLeader())
    if (isNewRole) {
      this.#logRole()
      this.#logFailedElection(before)
    }
    if (role.name === 'leader' || role.name === 'failed') {
      if (role.name === 'leader') this.#notifyLeadership()
    } else {
      const isOther = leader !== null && leader.id !== this.#options.nodeId
      this.#notifyLeaderChange({ leaderId: isOther ? leader.id : null, epoch, isSelf: false })
    }
    this.#wakeCaughtUp()
  }

  /** Logs each new leader once at info level, and other role changes at debug level. */
  #logRole(): void {
    const { role, leader, epoch, log } = this.#state
    const name = `${epoch}/${leader?.id ?? ''}/${role.name}`
    const isNewLeader =
      name !== this.#logged && (role.name === 'leader' || role.name === 'follower')
    if (isNewLeader) this.#logged = name
    const text =
      role.name === 'leader' ? 'Leads the metadata quorum' : `Metadata quorum: ${role.name}`
    this.#deps.telemetry.log(isNewLeader ? 'info' : 'debug', `quorum.${role.name}`, text, {
      epoch,
      leaderId: leader?.id ?? null,
      logStart: log.base.offsetEnd,
      logEnd: log.end,
    })
  }

  /** A few failures are normal while voters start, so only a series of epochs is a warning. */
  #logFailedElection({ role: was, epoch, voters }: QuorumState): void {
    const { role, epoch: epochNow, leaderlessEpochs } = this.#state
    if (was.name !== 'prospective' && was.name !== 'candidate') return
    // It is no failure if a leader has emerged, or if a pre-vote has led to a new epoch.
    const isOver = role.name === 'leader' || (role.name === 'follower' && !role.isLost)
    if (isOver || (was.name === 'prospective' && epochNow > epoch)) return
    const what = was.name === 'candidate' ? 'election' : 'pre-vote'
    const message = `The ${what} in epoch ${epoch} has failed: ${was.ballot.granted.length} of ${voters.length} voters agreed`
    const level = leaderlessEpochs >= LEADERLESS_EPOCHS_TO_WARN ? 'warn' : 'info'
    const fields = { epoch, timeoutMs: Math.round(electionTimeoutMs(this.#state)) }
    this.#limiter.log(level, 'quorum.election.failed', message, fields)
  }

  #notifyLeaderChange(change: LeaderChange): void {
    const { leaderId, epoch, isSelf } = this.#lastNotified
    if (leaderId === change.leaderId && epoch === change.epoch && isSelf === change.isSelf) return
    this.#lastNotified = change
    this.#options.onLeaderChange?.(change)
  }

  /** Reports this node as leader once the listener has the first record of its epoch. */
  #notifyLeadership(): void {
    const { role, self, epoch } = this.#state
    if (role.name !== 'leader' || this.#delivery.offset <= role.epochStart) return
    if (this.#acceptsImage()) this.#notifyLeaderChange({ leaderId: self.id, epoch, isSelf: true })
  }

  #onDelivered(sizeBytes: number): void {
    this.#uncountedBytes += sizeBytes
    this.#notifyLeadership()
    this.#wakeCaughtUp()
  }

  #wakeCaughtUp(): void {
    if (!this.isCaughtUp || !this.#acceptsImage()) return
    if (this.#isLoading) this.#copyCheck.onCaughtUp()
    this.#isLoading = false
    // A snapshot waits for an accepted image, because it drops what this version cannot read.
    if (this.#uncountedBytes > 0) this.#generator.count(this.#uncountedBytes)
    this.#uncountedBytes = 0
    for (const { resolve } of this.#catchingUp.splice(0)) resolve()
  }

  #snapshotSource(): ReturnType<SnapshotSource> {
    const { image } = this.#listener
    const { controlHistory } = this.#state
    const offsetEnd = image.provenance.offsetLast + 1
    if (offsetEnd > this.#delivery.offset) return null
    const known = controlHistory.findLast((at) => at.offsetEnd <= offsetEnd) ?? controlHistory[0]
    const controlState = known?.controlState ?? { kraftVersion: 0, voters: null }
    return { image, controlState }
  }

  #fail(cause: unknown): void {
    if (this.#failure !== null) return
    const failure = failureOf(cause)
    this.#end(failure)
    this.#deps.telemetry.log('error', 'quorum.failed', failure.message, { code: failure.code })
    if (this.#started) this.#options.onFailure(failure)
    // The node now shuts down, and must not mark this log dir as stopped cleanly.
    if (failure.cause instanceof AssertionError) this.#log.failDir(failure.cause)
  }

  #end(failure: QuorumError): void {
    if (this.#failure !== null) return
    this.#failure = failure
    this.#bypass.isOn = false
    this.#replica.stop()
    this.#copyCheck.stop()
    this.#delivery.stop(failure)
    for (const { reject } of this.#catchingUp.splice(0)) reject(failure)
  }
}

function notLeader(): QuorumError {
  return new QuorumError('NOT_LEADER', 'This node does not lead the metadata quorum')
}

function failureOf(error: unknown): QuorumError {
  if (error instanceof QuorumError) return error
  if (error instanceof AssertionError) {
    return new QuorumError('DAMAGED', `The metadata quorum stops: ${describeBug(error)}`, error)
  }
  if (isFullDisk(error)) {
    const message = `Cannot write to the metadata log dir, the disk is full: ${messageOf(error)}`
    return new QuorumError('NO_SPACE', message, error)
  }
  if (error instanceof LogError || error instanceof DiskError) {
    const message = `Cannot go on without the metadata log dir: ${messageOf(error)}`
    return new QuorumError('LOG_DIR_FAILED', message, error)
  }
  if (error instanceof MetadataError && error.code === 'UNSUPPORTED_RECORD') {
    const message = `${error.message}. Newer software has written it: use a version that knows it`
    return new QuorumError('UNSUPPORTED', message, error)
  }
  return new QuorumError('DAMAGED', `Cannot follow the metadata log: ${messageOf(error)}`, error)
}
