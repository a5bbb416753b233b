/**
 * Whether an acknowledged record survives a failure, from what its topic promises. Pure.
 *
 * The verdict assumes the worst case that the settings allow. With `min.insync.replicas=1`, for example, the leader may have been the only
 * in-sync replica when it acknowledged the record. There is one failure at a time: all other replicas are up and in sync.
 */

/** The producer's `acks` setting. */
export type Acks = 'all' | '1' | '0'

/**
 * `process`: killed, the kernel lives on. `power`: what was not flushed is gone. `disk`: all that the node had is gone. Nodes come back in any order.
 */
export type FailureKind = 'process' | 'power' | 'disk'

/** The guarantees behind an acknowledgement in one partition. */
export interface Guard {
  readonly acks: Acks
  readonly replicas: number
  /** The least number of in-sync replicas that have the record when acks=all is answered. From 1 to `replicas`. */
  readonly copies: number
  /** Who has it on disk before the acknowledgement. `all`: every in-sync replica. */
  readonly flushedBy: 'all' | 'nobody'
  /** A replica that is not in sync may become leader. */
  readonly isUncleanAllowed: boolean
}

export type Verdict = 'kept' | 'may lose' | 'lost'

/** A reason for a verdict. For the same acks and number of replicas, only the listed reasons can change the verdict. */
export type Ground = 'acks' | 'replicas' | 'copies' | 'placement' | 'flush' | 'unclean'

export interface Survival {
  readonly verdict: Verdict
  readonly grounds: readonly Ground[]
}

/** @param hit how many of the partition's replicas fail; at least 1 */
export function survival(guard: Guard, kind: FailureKind, hit: number): Survival {
  const { acks, replicas } = guard
  if (kind === 'disk' && hit >= replicas) return is('lost', 'replicas', 'placement')
  const placement: Ground[] = kind === 'disk' ? ['placement'] : []
  if (acks === '0') return is('may lose', 'acks', ...placement)
  if (replicas === 1) return ofOnlyCopy(guard, kind)
  // Another replica may be elected, which has not fetched the record yet.
  if (acks === '1') return is('may lose', 'acks', 'replicas', ...placement)
  return ofCopies(guard, kind, hit)
}

function ofOnlyCopy({ flushedBy }: Guard, kind: FailureKind): Survival {
  if (kind === 'process') return is('kept', 'replicas')
  return is(flushedBy === 'nobody' ? 'may lose' : 'kept', 'replicas', 'flush')
}

function ofCopies(guard: Guard, kind: FailureKind, hit: number): Survival {
  const { replicas, copies, flushedBy, isUncleanAllowed } = guard
  // An in-sync replica with the record survives, and becomes the leader.
  if (hit < copies) return is('kept', 'copies', 'placement')
  if (kind === 'disk') return is('may lose', 'copies', 'placement')
  if (isUncleanAllowed && copies < replicas) {
    return is('may lose', 'unclean', 'copies', 'placement')
  }
  const election: Ground = isUncleanAllowed ? 'copies' : 'unclean'
  if (kind === 'process') return is('kept', election)
  if (flushedBy === 'all') return is('kept', 'flush', election)
  return is('may lose', 'flush', 'copies', 'placement')
}

function is(verdict: Verdict, ...grounds: readonly Ground[]): Survival {
  return { verdict, grounds }
}
