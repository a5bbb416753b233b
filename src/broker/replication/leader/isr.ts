/**
 * A partition's in-sync replica set (ISR) as its leader sees it: the set that the controller has
 * committed, and at most one pending change (KIP-497). Does no I/O.
 */
import { assert } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'

/** A change that the controller is asked to make. */
export interface IsrProposal {
  /**
   * A `handover` proposes an ISR without the current leader, which makes the controller elect
   * another ISR member (a leadership transfer).
   */
  readonly kind: 'expand' | 'shrink' | 'handover'
  readonly isr: readonly number[]
  /**
   * The broker epoch of each member of `isr` when the change was proposed; -1 skips the check. A
   * broker that has restarted since then may have lost records (KIP-903).
   */
  readonly brokerEpochs: readonly number[]
  readonly leaderEpoch: number
  /** The partition epoch that the change is based on. */
  readonly partitionEpoch: number
}

/** The controller's response to a proposal: the partition's current state, or an error code. */
export type IsrResponse = IsrSuccess | { readonly errorCode: Exclude<number, 0> }

interface IsrSuccess {
  readonly errorCode: 0
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  readonly isr: readonly number[]
}

/**
 * The result of a proposal:
 * - `committed`: the controller made the change.
 * - `reverted`: the controller definitely refused it.
 * - `awaitMetadata`: the result is unknown until new metadata arrives.
 * - `retry`: send the proposal again.
 * - `ignored`: the response is stale.
 */
export type IsrOutcome = 'committed' | 'reverted' | 'awaitMetadata' | 'retry' | 'ignored'

const REVERTING_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.OPERATION_NOT_ATTEMPTED,
  errorCodes.INELIGIBLE_REPLICA,
])
const AWAIT_METADATA_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.UNKNOWN_TOPIC_ID,
  errorCodes.FENCED_LEADER_EPOCH,
  errorCodes.INVALID_UPDATE_VERSION,
  errorCodes.INVALID_REQUEST,
  errorCodes.NEW_LEADER_ELECTED,
])

export class Isr {
  #committed: readonly number[]
  #pending: IsrProposal | null = null
  #partitionEpoch: number

  constructor(committed: readonly number[], partitionEpoch: number) {
    this.#committed = committed
    this.#partitionEpoch = partitionEpoch
  }

  get committed(): readonly number[] {
    return this.#committed
  }

  get pending(): IsrProposal | null {
    return this.#pending
  }

  get partitionEpoch(): number {
    return this.#partitionEpoch
  }

  /**
   * True if the replica is in the maximal ISR (KIP-497). A joining replica counts as soon as it is
   * proposed. A leaving replica counts until its removal is committed.
   */
  isMaximalMember(nodeId: number): boolean {
    return (
      this.#committed.includes(nodeId) ||
      (this.#pending?.kind === 'expand' && this.#pending.isr.includes(nodeId))
    )
  }

  get maximalIsrSize(): number {
    return this.#pending?.kind === 'expand' ? this.#pending.isr.length : this.#committed.length
  }

  /**
   * Applies the ISR from the metadata. Returns false, and changes nothing, unless its partition
   * epoch is higher than the current one.
   */
  applyMetadata(isr: readonly number[], partitionEpoch: number): boolean {
    if (partitionEpoch <= this.#partitionEpoch) return false
    this.#commit(isr, partitionEpoch)
    return true
  }

  /** Starts a change. Returns null if another one is pending. */
  propose(change: Omit<IsrProposal, 'partitionEpoch'>): IsrProposal | null {
    if (this.#pending !== null) return null
    this.#pending = { ...change, partitionEpoch: this.#partitionEpoch }
    return this.#pending
  }

  /**
   * Handles the controller's response (Partition.handleAlterPartitionUpdate and
   * handleAlterPartitionError in Apache Kafka).
   */
  handleResponse(proposal: IsrProposal, response: IsrResponse): IsrOutcome {
    if (this.#pending !== proposal)
      return confirmsProposal(proposal, response) ? 'committed' : 'ignored'
    if (response.errorCode === 0) {
      const { leaderEpoch, partitionEpoch, isr } = response as IsrSuccess
      // The response is stale. Wait for the metadata to show the result.
      if (leaderEpoch !== proposal.leaderEpoch || partitionEpoch < this.#partitionEpoch) {
        return 'awaitMetadata'
      }
      this.#commit(isr, partitionEpoch)
      return 'committed'
    }
    if (REVERTING_ERRORS.has(response.errorCode) || isHandoverUnsupported(proposal, response)) {
      // Only these errors guarantee that the change has not been made and never will be.
      this.#pending = null
      return 'reverted'
    }
    return AWAIT_METADATA_ERRORS.has(response.errorCode) ? 'awaitMetadata' : 'retry'
  }

  #commit(isr: readonly number[], partitionEpoch: number): void {
    assert(partitionEpoch >= this.#partitionEpoch, 'Cannot go back to an older partition epoch')
    this.#committed = isr
    this.#partitionEpoch = partitionEpoch
    this.#pending = null
  }
}

/**
 * True if the controller does not support handovers: it is Apache Kafka's.
 */
export function isHandoverUnsupported({ kind }: IsrProposal, { errorCode }: IsrResponse): boolean {
  return kind === 'handover' && errorCode === errorCodes.INVALID_REQUEST
}

/**
 * True if the response shows that the controller applied the proposal. Needed when the metadata
 * update arrives before the response, and has already cleared the pending proposal.
 */
function confirmsProposal(
  { leaderEpoch, partitionEpoch }: IsrProposal,
  response: IsrResponse,
): boolean {
  if (response.errorCode !== 0) return false
  const success = response as IsrSuccess
  return success.leaderEpoch === leaderEpoch && success.partitionEpoch === partitionEpoch + 1
}
