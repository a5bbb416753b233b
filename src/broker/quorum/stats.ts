/**
 * Counts appended and fetched records and commit latency, and computes the other values for the
 * metadata quorum's metrics, such as this node's role and each voter's lag.
 */
import type { ConnectionTraffic } from '#kafka/rpc'
import type { QuorumState, RoleName } from './core/state.ts'
import { replicaName } from './core/transitions.ts'
import { isVoter } from './core/voters.ts'

export interface QuorumStats {
  /** As in Apache Kafka, a follower that is no voter is an observer. */
  readonly role: RoleName | 'observer'
  readonly votedId: number | null
  readonly highWatermark: number | null
  /** How many records each voter lacks, by its id. Empty unless this node leads. */
  readonly voterLags: ReadonlyMap<number, number>
  readonly records: Readonly<RecordCounts>
  /** Of the connections that this node has opened to other replicas. */
  readonly traffic: Readonly<ConnectionTraffic>
}

/** Totals since the node started. */
export class RecordCounts {
  /** Records that this node has appended as leader. */
  appended = 0
  /** Records that it has copied from a leader. */
  fetched = 0
  /** Batches of its own that it has seen committed, and how long that took for all together. */
  commits = 0
  commitMs = 0
  #uncommitted: Array<{ readonly offsetEnd: number; readonly atMs: number }> = []

  noteAppended(offset: number, offsetEnd: number, atMs: number): void {
    this.appended += offsetEnd - offset
    this.#uncommitted.push({ offsetEnd, atMs })
  }

  /**
   * Call it after each step. Batches that are uncommitted when the leadership ends are not counted.
   */
  follow({ role, highWatermark }: QuorumState, nowMs: number): void {
    const waiting = this.#uncommitted
    if (role.name !== 'leader') waiting.length = 0
    while (waiting[0] !== undefined && waiting[0].offsetEnd <= (highWatermark ?? 0)) {
      this.commits += 1
      this.commitMs += nowMs - waiting[0].atMs
      waiting.shift()
    }
  }
}

export function statsOf(
  { role, voters, self, votedFor, highWatermark, log }: QuorumState,
  totals: Pick<QuorumStats, 'records' | 'traffic'>,
): QuorumStats {
  const voterLags = new Map<number, number>()
  if (role.name === 'leader') {
    for (const voter of voters) {
      // A voter that has not fetched in this epoch may lack everything.
      const end = voter.id === self.id ? log.end : (role.replicas.get(replicaName(voter))?.end ?? 0)
      voterLags.set(voter.id, log.end - end)
    }
  }
  return {
    ...totals,
    role: role.name === 'follower' && !isVoter(voters, self) ? 'observer' : role.name,
    votedId: votedFor?.id ?? null,
    highWatermark,
    voterLags,
  }
}
