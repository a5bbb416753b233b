/**
 * Asks the other controllers whether this node runs from a copy of a disk: an outdated copy, or a
 * copy whose original still runs. `rules.ts` judges their answers.
 *
 * The sole voter of a quorum leads even if a listed machine does not answer, because that machine
 * may not exist yet. But the voter keeps asking, and refuses the machine's requests until it has the
 * answer. Otherwise the voters of a grown cluster could follow the old copy, and truncate their
 * logs to match it.
 */
import type { Timer } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import type { HostPort, QuorumState } from '../core/state.ts'
import { QuorumError } from '../error.ts'
import { addressOf, isAtStoredAddress, isSameAddress, otherVoters } from '../network/peers.ts'
import type { QuorumOptions } from '../quorum-options.ts'
import type { QuorumDeps } from '../replica-driver.ts'
import { fetchView, hasSameIds } from './probes-driver.ts'
import {
  isSoleVoter,
  leavesAllAddresses,
  rollbackProblem,
  storedAddress,
  twinProblem,
  unlistedVoterProblem,
} from './rules.ts'

const ASK_EVERY_MS = 5_000
/** A voter without a leader asks for votes sooner. So a node that only fetches for this long is none. */
const OBSERVER_AFTER_MS = 10_000

interface CheckedReplica {
  readonly dir: string
  state(): QuorumState
  image(): MetadataImage
  fail(error: unknown): void
}

/** A listed machine that has not answered since this node started. */
interface SilentMember {
  readonly address: HostPort
  isAsking: boolean
  /** Since when it has fetched without a pause; Infinity once it has acted as a voter. */
  fetchesSinceMs: number
  lastRequestMs: number
}

export class CopyCheck {
  readonly #deps: QuorumDeps
  readonly #options: QuorumOptions
  readonly #replica: CheckedReplica
  readonly #stored: QuorumState
  readonly #silent = new Map<number, SilentMember>()
  /** The last epoch that another replica can have learned from this one. */
  #epochMax = 0
  #timer: Timer | null = null

  constructor(deps: QuorumDeps, options: QuorumOptions, replica: CheckedReplica) {
    this.#deps = deps
    this.#options = options
    this.#replica = replica
    this.#stored = replica.state()
  }

  /** False for a single node, a broker and static voters. */
  get isNeeded(): boolean {
    const { canVote, kraftVersion, selfEndpoints } = this.#stored
    return canVote && kraftVersion > 0 && selfEndpoints.length > 0
  }

  /** Call it before the replica starts, and before its port opens. Throws QuorumError `COPY`. */
  async beforeStart(storedEpoch: number): Promise<void> {
    const stored = this.#stored
    const { self, listedAddresses } = stored
    this.#epochMax = storedEpoch
    this.#refuseIf(unlistedVoterProblem(stored))
    const hasMoved = !isAtStoredAddress(stored)
    const asked = hasMoved || isSoleVoter(stored) ? this.#peerAddresses() : []
    const [answers] = await Promise.all([
      Promise.all(asked.map((address) => fetchView(this.#deps, this.#options, address))),
      this.#refuseTwinAt([
        ...(this.#options.ownAddresses ?? []),
        hasMoved && !leavesAllAddresses(stored) ? storedAddress(stored, self.id) : null,
      ]),
    ])
    const views = answers.filter((view) => view !== null)
    await this.#refuseTwinAt(views.map(({ voters }) => voters.get(self.id) ?? null))
    if (!isSoleVoter(stored)) return
    for (const view of views) this.#refuseIf(rollbackProblem(stored, storedEpoch, view))
    for (const [id, address] of listedAddresses) {
      if (id === self.id || views.some((view) => isSameAddress(view.address, address))) continue
      this.#silent.set(id, {
        address,
        isAsking: false,
        fetchesSinceMs: 0,
        lastRequestMs: -Infinity,
      })
    }
    if (this.#silent.size === 0) return
    const message = `Leads as the only voter without an answer from node ${[...this.#silent.keys()].join(', ')}. It stops if they show that this disk is an old copy`
    this.#deps.telemetry.log('info', 'quorum.unconfirmed', message)
    this.#askLater()
  }

  /** Call it when the replica first has the current voters: its node may have moved meanwhile. */
  onCaughtUp(): void {
    const state = this.#replica.state()
    // A node that has moved itself has asked at its start.
    if (!this.isNeeded || isAtStoredAddress(state) || !isAtStoredAddress(this.#stored)) return
    const address = storedAddress(state, state.self.id)
    this.#refuseTwinAt([address]).catch((error: unknown) => this.#replica.fail(error))
  }

  /**
   * Whether the replica may see a request of this node.
   *
   * @param fetchOffset null for the requests that only voters send
   */
  admits(nodeId: number, fetchOffset: number | null): boolean {
    if (this.#silent.size === 0 || nodeId < 0) return true
    const state = this.#replica.state()
    const member = this.#silent.get(nodeId)
    if (
      member !== undefined &&
      isSoleVoter(state) &&
      !this.#isObserver(nodeId, member, fetchOffset)
    ) {
      this.#ask(nodeId, member)
      return false
    }
    this.#silent.delete(nodeId)
    this.#epochMax = state.epoch
    return true
  }

  stop(): void {
    this.#silent.clear()
    this.#timer?.cancel()
  }

  /** An observer may have no controller port, or one that this node cannot reach. */
  #isObserver(nodeId: number, member: SilentMember, fetchOffset: number | null): boolean {
    const nowMs = this.#deps.clock.monotonicMs()
    if (fetchOffset === null) member.fetchesSinceMs = Infinity
    if (nowMs - member.lastRequestMs > ASK_EVERY_MS)
      member.fetchesSinceMs = Math.max(member.fetchesSinceMs, nowMs)
    member.lastRequestMs = nowMs
    if (fetchOffset === null) return false
    const { brokers, controllers } = this.#replica.image().cluster
    const isOnlyBroker = brokers.has(nodeId) && !controllers.has(nodeId)
    return fetchOffset === 0 || isOnlyBroker || nowMs - member.fetchesSinceMs > OBSERVER_AFTER_MS
  }

  #askLater(): void {
    this.#timer = this.#deps.clock.after(ASK_EVERY_MS, () => {
      for (const [id, member] of this.#silent) this.#ask(id, member)
      if (this.#silent.size > 0) this.#askLater()
    })
  }

  #ask(nodeId: number, member: SilentMember): void {
    if (member.isAsking) return
    member.isAsking = true
    fetchView(this.#deps, this.#options, member.address)
      .then((view) => {
        member.isAsking = false
        if (!isSoleVoter(this.#replica.state())) this.stop()
        if (view === null || !this.#silent.has(nodeId)) return
        this.#refuseIf(rollbackProblem(this.#stored, this.#epochMax, view))
        this.#silent.delete(nodeId)
      })
      .catch((error: unknown) => this.#replica.fail(error))
  }

  #peerAddresses(): HostPort[] {
    const stored = this.#stored
    const voters = otherVoters(stored).map((voter) => addressOf(stored, voter))
    return distinct([...voters, ...stored.listedAddresses.values(), ...stored.bootstrapServers])
  }

  async #refuseTwinAt(addresses: readonly (HostPort | null)[]): Promise<void> {
    const check = async (address: HostPort): Promise<void> => {
      const isTwin = await hasSameIds(this.#deps, this.#options, address)
      if (isTwin) this.#refuseIf(twinProblem(this.#stored, address))
    }
    await Promise.all(distinct(addresses).map(check))
  }

  #refuseIf(problem: string | null): void {
    if (problem === null) return
    throw new QuorumError('COPY', `Cannot run with ${this.#replica.dir}: ${problem}`)
  }
}

function distinct(addresses: readonly (HostPort | null)[]): HostPort[] {
  return addresses
    .filter((address) => address !== null)
    .filter((address, index, all) => all.findIndex((it) => isSameAddress(it, address)) === index)
}
