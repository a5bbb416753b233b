/**
 * Keeps the node's metadata current while the disk of its metadata log stalls. The replica can then
 * store neither records nor a new epoch, so its broker would not find the next controller, and
 * would keep sending its clients to old leaders.
 *
 * The bypass fetches committed batches from the leader, and gives them straight to the listener.
 * Its fetches carry no replica id, so they acknowledge nothing. The bypass changes neither the log
 * nor the core's state.
 */
import { ZERO_UUID } from '#foundation/base'
import { Wakeup } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { offsetEndOf, verifyBatch, wholeBatches } from '#kafka/records'
import type { FetchAnswer } from './core/state.ts'
import { DISCOVERY_EVERY_MS } from './core/transitions.ts'
import type { Delivery } from './delivery-driver.ts'
import { reasonOf } from './network/peers-driver.ts'
import { knownEndpoint, randomPeerAddress } from './network/peers.ts'
import type { KnownLeader } from './quorum-options.ts'
import type { QuorumDeps, Replica } from './replica-driver.ts'
import { committedBatch } from './storage/log-driver.ts'

const FETCH_WAIT_MS = 500

interface BypassEvents {
  onLoaded(): void
  onFailure(error: unknown): void
}

export class Bypass {
  /** When the leader last answered the bypass (monotonic). */
  leaderHeardMs = -Infinity
  readonly #deps: QuorumDeps
  readonly #replica: Replica
  readonly #delivery: Delivery
  readonly #events: BypassEvents
  readonly #wakeup: Wakeup
  #leader: KnownLeader = { id: null, epoch: -1, endpoint: null }
  #isOn = false
  #isRunning = false

  constructor(deps: QuorumDeps, replica: Replica, delivery: Delivery, events: BypassEvents) {
    this.#deps = deps
    this.#replica = replica
    this.#delivery = delivery
    this.#events = events
    this.#wakeup = new Wakeup(deps.clock)
  }

  /** The leader that the replica knows, unless the bypass knows more. */
  get leader(): KnownLeader {
    const { leaderId: id, epoch, leaderEndpoint: endpoint } = this.#replica.likelyLeader
    const own = this.#leader
    const isNewer = own.epoch > epoch || (own.epoch === epoch && id === null)
    return this.#isRunning && isNewer ? own : { id, epoch, endpoint }
  }

  set isOn(isOn: boolean) {
    this.#isOn = isOn
    if (!isOn) this.#wakeup.wake()
    else if (!this.#isRunning) this.#run().catch((error: unknown) => this.#events.onFailure(error))
  }

  /** A leader must learn that it has lost its role before it gets the records of the next one. */
  get #mayLoad(): boolean {
    return this.#isOn && this.#replica.state.role.name !== 'leader'
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#isOn) {
      this.#wakeup.clear()
      const hasLoaded = this.#mayLoad && (await this.#fetch())
      if (!hasLoaded) await this.#wakeup.sleep(DISCOVERY_EVERY_MS)
    }
    this.#isRunning = false
  }

  /** Asks the leader, or any peer for its name. Resolves with true if the listener got records. */
  async #fetch(): Promise<boolean> {
    const { state, peers } = this.#replica
    const to = this.#leader.endpoint ?? randomPeerAddress(state, this.#deps.entropy.random())
    if (to === null) return false
    const { offsetEnd: offset, epoch: lastEpoch } = this.#delivery.loaded
    const epoch = Math.max(this.#leader.epoch, lastEpoch)
    const replica = { id: -1, directoryId: ZERO_UUID }
    const request = { replica, epoch, offset, lastEpoch, highWatermark: offset }
    const answer = await peers
      .fetch(to, 'bypass', { ...request, maxWaitMs: FETCH_WAIT_MS })
      .catch((error: unknown) => void reasonOf(error))
    this.#leader = { id: null, epoch: Math.max(epoch, answer?.epoch ?? -1), endpoint: null }
    if (answer === undefined || answer.epoch < epoch) return false
    const { leaderId: id, leaderEndpoint, errorCode } = answer
    if (id === null || id === state.self.id) return false
    const isFromLeader = errorCode === errorCodes.NONE
    const endpoint = isFromLeader ? to : (leaderEndpoint ?? knownEndpoint(state, id))
    this.#leader = { id, epoch: answer.epoch, endpoint }
    if (isFromLeader) this.leaderHeardMs = this.#deps.clock.monotonicMs()
    return isFromLeader && this.#mayLoad && this.#load(answer, offset)
  }

  #load({ payload, highWatermark }: FetchAnswer, offset: number): boolean {
    if (payload === null) return false
    const buffer = payload as Buffer
    const batches = []
    for (const header of wholeBatches(buffer)) {
      if (header.baseOffset !== offset || offsetEndOf(header) > (highWatermark ?? 0)) break
      if (verifyBatch(buffer, header.position, buffer.length) !== null) break
      batches.push(committedBatch(buffer, header))
      offset = offsetEndOf(header)
    }
    this.#delivery.load(batches)
    if (offset === highWatermark) this.#events.onLoaded()
    return batches.length > 0
  }
}
