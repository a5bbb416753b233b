/**
 * Who owns which partition, in the members' own view, and the check that no two of them do.
 *
 * The coordinator may remove a member that does not know it yet. So only a member's *lease* makes
 * its view count: the time until which no timer of the coordinator can have removed it.
 */
import { Violation } from '../../violation.ts'

/** The checker trusts a lease only for this share of its time, because the nodes' clocks drift. */
export const LEASE_SHARE = 0.9

/** What the checkers know of a member. */
export interface Owner {
  readonly name: string
  readonly isClassic: boolean
  readonly instanceId: string | null
  readonly memberId: string
  /** The member epoch or generation; 0 while it joins. */
  readonly epoch: number
  /** Its lease lasts: it cannot have been removed. */
  readonly isSure: boolean
  /** The leader epoch of the coordinator that it talks to. */
  readonly coordinatorEpoch: number
}

/** One member's time with one partition. */
export interface Holding {
  readonly owner: Owner
  readonly key: string
  readonly memberId: string
  readonly takenMs: number
  readonly firstEpoch: number
  lastEpoch: number
  /** `abandoned`: the member crashed or left without giving the partition up. */
  state: 'held' | 'givenUp' | 'abandoned'
  /** The coordinator has given the partition to another member since. */
  isSuperseded: boolean
}

export class Owners {
  #holdings: Holding[] = []

  get all(): readonly Holding[] {
    return this.#holdings
  }

  heldBy(owner: Owner): Holding[] {
    return this.#holdings.filter((one) => one.owner === owner && one.state === 'held')
  }

  /** @param askedMs when the member sent the request whose answer had the partition */
  take(owner: Owner, key: string, nowMs: number, askedMs: number): void {
    for (const earlier of this.#holdings) {
      if (earlier.key !== key || earlier.owner === owner || earlier.takenMs >= askedMs) continue
      earlier.isSuperseded = true
    }
    const { memberId, epoch } = owner
    const epochs = { firstEpoch: epoch, lastEpoch: epoch }
    const fresh = { state: 'held', isSuperseded: false } as const
    this.#holdings.push({ owner, key, memberId, takenMs: nowMs, ...epochs, ...fresh })
  }

  /** Call it when the member has a new lease, a new epoch or new partitions. */
  confirm(owner: Owner): void {
    for (const holding of this.heldBy(owner)) {
      holding.lastEpoch = owner.epoch
      const rival = this.#holdings.find(
        (one) => one.key === holding.key && one !== holding && isCertain(one),
      )
      if (rival === undefined || !owner.isSure) continue
      const both = [holding, rival].map((one) => `${one.owner.name} at epoch ${one.owner.epoch}`)
      throw new Violation('one owner', `${holding.key} belongs to ${both.join(' and to ')}`)
    }
  }

  /** The member's epochs begin anew, so those of its past say nothing any more. */
  forget(owner: Owner): void {
    this.#holdings = this.#holdings.filter((one) => one.owner !== owner)
  }
}

/** The partition is the member's at the coordinator too. */
export function isCertain({ state, owner }: Holding): boolean {
  return state === 'held' && owner.isSure
}

/**
 * Whether the coordinator must refuse a commit that names this epoch. As in Kafka, it takes any
 * commit with a member's current epoch, so one that has given the partition up must have moved on.
 */
export function isFormer(holding: Holding, epoch: number): boolean {
  return holding.isSuperseded && (holding.state !== 'givenUp' || holding.owner.epoch > epoch)
}
