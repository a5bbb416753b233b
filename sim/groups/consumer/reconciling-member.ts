/**
 * A member that reconciles what heartbeats assign to it (KIP-848, KIP-1071), after the rules of
 * Java's clients: it sends more when it joins and after any error, names what it has when it has
 * reconciled, and otherwise sends bare heartbeats.
 */
import { randomUuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { Violation } from '../../violation.ts'
import { isSame, isWithin } from '../sets.ts'
import { SimulatedMember } from './member.ts'
import { LEASE_SHARE } from './owners.ts'

const LEAVE = -1
const LEAVE_FOR_A_WHILE = -2

interface Beat {
  readonly errorCode: number
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
}

export abstract class ReconcilingMember<Answer extends Beat> extends SimulatedMember {
  readonly isClassic = false
  /** What the next heartbeat has, beside the member's name and epoch. */
  protected sends = { all: true, subscription: false, owned: false }
  /** A predecessor of the new protocol may have the instance id. */
  #mayBeKeptOut = this.seat.mayBeTaken
  /** The coordinator's last word, and when the member asked for it. */
  #assigned: ReadonlySet<string> = new Set()
  #assignedAskedMs = 0
  /** When the member will have adopted `#assigned`. Null: it has. */
  #reconciledMs: number | null = null
  /** The coordinator may be waiting for it to give partitions up. */
  #isRevoking = false
  /** No rebalance timer of the coordinator has started before this time. */
  #unhurriedMs = 0
  #lastEpoch = 0

  /** All that it has, in the words of `assignmentIn`. */
  abstract get held(): string[]
  protected abstract heartbeat(): Promise<Answer | null>
  /** Sends a heartbeat with this epoch and nothing else. */
  protected abstract bareHeartbeat(memberEpoch: number): Promise<Answer | null>
  /** Null if a successful answer leaves the assignment as it is. */
  protected abstract assignmentIn(answer: Answer): Promise<ReadonlySet<string>> | null
  /** Throws Violation if it should never get one of these. */
  protected abstract checkAssigned(assigned: ReadonlySet<string>): void
  /** Gives up and takes, so that it has exactly these. */
  protected abstract hold(assigned: ReadonlySet<string>, askedMs: number): void

  /** Checks that nobody else has what it has. */
  protected confirm(): void {
    this.seat.owners.confirm(this)
  }

  protected async step(): Promise<number> {
    const { caller } = this
    this.memberId ||= randomUuid((size) => caller.prng.bytes(size))
    this.seat.mayBeTaken = true
    this.#reconcile()
    const askedMs = caller.nowMs
    const { all: followsError, owned: hasReconciled } = this.sends
    const answer = await this.heartbeat()
    this.sends = { all: answer?.errorCode !== 0, subscription: false, owned: false }
    if (answer === null) return 0
    if (answer.errorCode !== 0) return this.#failed(answer.errorCode, followsError)
    await this.#accept(answer, askedMs, followsError || hasReconciled)
    const untilReconciledMs = (this.#reconciledMs ?? Infinity) - caller.nowMs
    return Math.max(0, Math.min(answer.heartbeatIntervalMs, untilReconciledMs))
  }

  protected async leave(): Promise<void> {
    const { caller, instanceId, epoch } = this
    const memberEpoch = instanceId !== null && caller.prng.chance(0.8) ? LEAVE_FOR_A_WHILE : LEAVE
    const answer = await this.bareHeartbeat(memberEpoch)
    if (answer?.errorCode !== 0 || epoch === 0) return
    this.seat.mayBeTaken = false
    caller.scene.count('leaves')
    if (memberEpoch !== LEAVE) return
    // Clients have sent a heartbeat that was already on its way. It must not bring the member back.
    const late = await this.bareHeartbeat(epoch)
    if (late?.errorCode !== 0) return
    throw new Violation('left for good', `${this.name} has left, and its late heartbeat is taken`)
  }

  async #accept(answer: Answer, askedMs: number, hasNamedOwned: boolean): Promise<void> {
    const { caller, plan } = this
    const isJoin = this.epoch === 0
    if (isJoin && answer.memberEpoch <= this.#lastEpoch) this.seat.owners.forget(this)
    if (!isJoin && answer.memberEpoch < this.epoch) {
      throw new Violation('epochs', `${this.name} goes from ${this.epoch} to ${answer.memberEpoch}`)
    }
    if (!isJoin && answer.memberEpoch > this.epoch) caller.scene.count('new epochs')
    this.epoch = this.#lastEpoch = answer.memberEpoch
    this.#mayBeKeptOut = false
    const before = this.#assigned
    const assignment = this.assignmentIn(answer)
    if (assignment !== null) this.#adopt(await assignment, askedMs)
    if (hasNamedOwned) this.#isRevoking = !isWithin(this.held, this.#assigned)
    else this.#isRevoking ||= !isWithin(before, this.#assigned)
    if (!this.#isRevoking) this.#unhurriedMs = askedMs
    this.leaseEndMs = Math.min(
      caller.scene.sessionStartMs(this.seat.groupId, askedMs) + plan.sessionMs * LEASE_SHARE,
      this.#unhurriedMs + plan.rebalanceMs * LEASE_SHARE,
    )
    this.confirm()
    if (this.#reconciledMs === null) this.restedMs = askedMs
  }

  #adopt(assigned: ReadonlySet<string>, askedMs: number): void {
    this.note(`at epoch ${this.epoch} is assigned [${[...assigned].join(' ')}]`)
    this.checkAssigned(assigned)
    const isNews = !isSame(assigned, this.#assigned)
    this.#assigned = assigned
    this.#assignedAskedMs = askedMs
    if (!isNews) return
    const mustRevoke = !isWithin(this.held, assigned)
    if (mustRevoke) this.caller.scene.count('revocations')
    this.#reconciledMs ??= this.caller.nowMs + (mustRevoke ? this.revocationMs() : 0)
  }

  #reconcile(): void {
    // Half a millisecond, because timers round.
    if (this.#reconciledMs === null || this.#reconciledMs > this.caller.nowMs + 0.5) return
    this.#reconciledMs = null
    this.sends.owned = true
    this.note(`owns [${[...this.#assigned].join(' ')}]`)
    this.hold(this.#assigned, this.#assignedAskedMs)
  }

  /** Returns the time until the next heartbeat. */
  #failed(errorCode: number, followsError: boolean): number {
    if (this.epoch === 0) {
      // Java's client gives up here, and its application starts it again.
      if (errorCode === errorCodes.UNRELEASED_INSTANCE_ID && this.#mayBeKeptOut) return 500
      this.refused('The first heartbeat', errorCode)
    }
    switch (errorCode) {
      case errorCodes.FENCED_MEMBER_EPOCH:
        // With answers lost, the member may be more than one epoch behind.
        this.fenced(errorCode, followsError || !this.isSure)
        break
      case errorCodes.UNKNOWN_MEMBER_ID:
      case errorCodes.GROUP_ID_NOT_FOUND:
        this.fenced(errorCode)
        // franz-go takes a new id, and Java's client keeps its own.
        if (this.caller.prng.chance(0.5)) this.memberId = ''
        break
      default:
        this.refused('A heartbeat', errorCode)
    }
    this.#assigned = new Set()
    this.#reconciledMs = null
    return 0
  }
}
