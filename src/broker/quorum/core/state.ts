/** The types of the core: a replica's state, the events it receives and the effects it requests. */
import type { Election } from '../storage/quorum-state.ts'
import type { EpochEnd, LogShape } from './log-shape.ts'
import type { ControlState } from '../storage/metadata-batch.ts'
import type { SnapshotId } from '../snapshots/snapshot-file.ts'
import type { ReplicaKey, Voter, VoterEndpoint, VoterSet } from './voters.ts'

export interface HostPort {
  readonly host: string
  readonly port: number
}

/** The `controller.quorum.*` timing keys. */
export interface QuorumTimings {
  /** `election.timeout.ms` */
  readonly electionTimeoutMs: number
  /** `fetch.timeout.ms` */
  readonly fetchTimeoutMs: number
  /** `election.backoff.max.ms` */
  readonly electionBackoffMaxMs: number
  /** `request.timeout.ms` */
  readonly requestTimeoutMs: number
  /** `retry.backoff.ms` */
  readonly retryBackoffMs: number
  /** Takes the place of `electionTimeoutMs` after a start. */
  readonly firstElectionMs?: number
}

/** Apache Kafka's defaults. */
export const TIMING_DEFAULTS: QuorumTimings = {
  electionTimeoutMs: 1000,
  fetchTimeoutMs: 2000,
  electionBackoffMaxMs: 1000,
  requestTimeoutMs: 2000,
  retryBackoffMs: 20,
}

/** The leader of an epoch. Its endpoint is null while unknown. */
export interface Leader {
  readonly id: number
  readonly endpoint: HostPort | null
}

/** A leader that has stopped answering this replica. */
export interface SilentLeader extends Leader {
  /** When its last answer came. */
  readonly heardMs: number
}

/** The progress of a vote or pre-vote. */
export interface Ballot {
  readonly granted: readonly number[]
  readonly rejected: readonly number[]
  /** When to resend the request, for each voter that has not answered. */
  readonly askAtMs: ReadonlyMap<number, number>
}

/** The leader's view of a replica's progress. */
export interface ReplicaProgress {
  readonly key: ReplicaKey
  /** Its log end, which is durable for a voter; null if unknown in this epoch. */
  readonly end: number | null
  readonly lastFetchMs: number | null
  readonly lastCaughtUpMs: number | null
  /** The leader's log end when this replica last fetched. */
  readonly leaderEndAtLastFetch: number
}

/** A fetch that waits for new records or a higher high watermark. */
export interface ParkedFetch {
  readonly token: number
  readonly offset: number
  /** The high watermark that the replica knows. */
  readonly highWatermark: number
  readonly deadlineMs: number
}

/** A period in which the leader's appends failed on a full disk. */
export interface FullDisk {
  readonly sinceMs: number
  readonly lastMs: number
}

/** One change of the voters at a time (KIP-853). */
export interface VoterChange {
  /** Null: nobody waits for the answer any more. */
  readonly token: number | null
  /** End offset of the record with the new voter set. */
  readonly offsetEnd: number
  /** False: the answer goes out as soon as the voter set is in the leader's log. */
  readonly ackWhenCommitted: boolean
}

export type Role =
  /** Knows the epoch, not who leads it. */
  | { readonly name: 'unattached'; readonly electionAtMs: number }
  /** Asks whether it could win an election, without beginning one (KIP-996). */
  | { readonly name: 'prospective'; readonly ballot: Ballot; readonly endsAtMs: number }
  /** Asks for votes. With `isLost`, it cannot win any more and waits until `endsAtMs`. */
  | {
      readonly name: 'candidate'
      readonly ballot: Ballot
      readonly endsAtMs: number
      readonly isLost: boolean
    }
  | {
      readonly name: 'leader'
      /** Offset of the epoch's first record. */
      readonly epochStart: number
      readonly sinceMs: number
      readonly granted: readonly number[]
      /** Voters and observers, keyed by `replicaName`. */
      readonly replicas: ReadonlyMap<string, ReplicaProgress>
      readonly parked: readonly ParkedFetch[]
      /** When to send BeginQuorumEpoch again, by voter id. */
      readonly beginAtMs: ReadonlyMap<number, number>
      readonly change: VoterChange | null
      /** With kraft.version 0: the other voters' UpdateRaftVoter data, by id. */
      readonly announced: ReadonlyMap<number, Voter>
      /** Null if the disk has not been full in this epoch. */
      readonly fullDisk: FullDisk | null
    }
  | {
      readonly name: 'follower'
      /** The follower gives up on the leader if no fetch succeeds by this time. */
      readonly fetchTimeoutAtMs: number
      readonly hasFetched: boolean
      /** The leader resigned or is unreachable, so this node grants pre-votes at once. */
      readonly isLost: boolean
      /** From the last fetch response; null if the leader does not know it yet. */
      readonly leaderHighWatermark: number | null
      /** When `sendVoterChange` runs next. */
      readonly voterChangeAtMs: number
      /** This leader has accepted an UpdateRaftVoter of this replica. */
      readonly hasAnnounced: boolean
    }
  /** Led this epoch and does not any more. */
  | {
      readonly name: 'resigned'
      readonly endsAtMs: number
      readonly askAtMs: ReadonlyMap<number, number>
      /** Best successors first. */
      readonly candidates: readonly ReplicaKey[]
    }
  /** The metadata log dir failed. The replica no longer votes or acknowledges. */
  | { readonly name: 'failed' }

export type RoleName = Role['name']

/** State of the fetch loop. At most one fetch is in flight. */
export type Fetching =
  | { readonly kind: 'idle'; readonly atMs: number }
  | { readonly kind: 'sent'; readonly id: number }
  /** The response is being applied to the log. The next fetch waits for that. */
  | { readonly kind: 'applying' }
  | { readonly kind: 'snapshot'; readonly id: SnapshotId }

/** The control state that applies from `offsetEnd` on. */
export interface ControlStateAt {
  readonly offsetEnd: number
  readonly controlState: ControlState
  /**
   * The state comes from the bootstrap snapshot (0-0). Followers never fetch that, so the leader
   * must copy it into the log. Default: false.
   */
  readonly isBootstrap?: boolean
}

export interface QuorumState {
  readonly self: ReplicaKey
  /** This node's current controller listeners. Its voter entry is updated to match. */
  readonly selfEndpoints: readonly VoterEndpoint[]
  /** The node has the controller role: it may vote, and it flushes before it acknowledges. */
  readonly canVote: boolean
  /** `controller.quorum.auto.join.enable`: as an observer it asks to be made a voter. */
  readonly autoJoin: boolean
  /** Like `autoJoin`, but only in place of a voter with its node id and another directory id. */
  readonly replacesLostVoter: boolean
  /** It has asked to remove that voter, and does not vote yet. */
  readonly isReplacingVoter: boolean
  readonly timings: QuorumTimings
  readonly bootstrapServers: readonly HostPort[]
  /** The configured address of each controller, by node id: see `usesListedAddresses`. */
  readonly listedAddresses: ReadonlyMap<number, HostPort>
  /** The listener to use among a voter's endpoints; null selects the first. */
  readonly listenerName: string | null
  /** The voters while neither log nor snapshot has any. */
  readonly staticVoters: VoterSet
  readonly epoch: number
  /** The vote cast in this epoch. */
  readonly votedFor: ReplicaKey | null
  /** The node that got this one's last pre-vote in this epoch. It binds nobody, and is not stored. */
  readonly preVotedFor: number | null
  /** The leader of this epoch. Once known, it never changes. */
  readonly leader: Leader | null
  /** Set from a fetch timeout until a leader answers. It outlasts the epoch. */
  readonly silentLeader: SilentLeader | null
  readonly role: Role
  /** Elections in a row that this node could not win. */
  readonly retries: number
  /** The epochs that have begun since this node last heard from a leader, or committed as one. */
  readonly leaderlessEpochs: number
  /** When a leader last answered a fetch. */
  readonly leaderHeardMs: number
  /** See {@link Moment.timeoutMultiplier}. */
  readonly timeoutMultiplier: number
  readonly fetching: Fetching
  readonly fetchId: number
  /**
   * The latest voter set in log or snapshot, committed or not (KIP-853); the static voters when
   * there is none.
   */
  readonly voters: VoterSet
  readonly kraftVersion: number
  /** The control states that a truncation may restore, oldest first. The last entry is current. */
  readonly controlHistory: readonly ControlStateAt[]
  readonly log: LogShape
  /** One past the last record that is known to be committed; null: nothing is known. */
  readonly highWatermark: number | null
}

/** The time and the random number that accompany an event. */
export interface Moment {
  /** Monotonic. */
  readonly nowMs: number
  /** In [0, 1). */
  readonly random: number
  /** By how much timeouts grow because this node is slow. Default: 1. */
  readonly timeoutMultiplier?: number
}

/** The epoch and leader reported in a response. */
export interface LeaderAndEpoch {
  readonly errorCode: number
  readonly epoch: number
  readonly leaderId: number | null
  readonly leaderEndpoint: HostPort | null
}

export interface VoteRequestCore {
  readonly epoch: number
  readonly candidate: ReplicaKey
  /** The addressed voter; null if the request names none. */
  readonly voter: ReplicaKey | null
  readonly lastEpoch: number
  readonly lastOffset: number
  readonly preVote: boolean
}

export interface BeginEpochCore {
  readonly epoch: number
  readonly leaderId: number
  readonly voter: ReplicaKey | null
  readonly endpoints: readonly VoterEndpoint[]
}

export interface EndEpochCore {
  readonly epoch: number
  readonly leaderId: number
  readonly candidates: readonly ReplicaKey[]
  readonly endpoints: readonly VoterEndpoint[]
}

export interface FetchCore {
  readonly replica: ReplicaKey
  readonly epoch: number
  readonly offset: number
  readonly lastEpoch: number
  /** The sender's high watermark: -1 if unknown, INT64_MAX to get no early answer when it rises. */
  readonly highWatermark: number
  readonly maxWaitMs: number
}

export interface UpdateVoterCore {
  readonly epoch: number
  readonly voter: Voter
}

/** A request to another replica. */
export type Outgoing =
  | ({ readonly kind: 'vote' } & VoteRequestCore)
  | ({ readonly kind: 'beginEpoch' } & BeginEpochCore)
  | ({ readonly kind: 'endEpoch' } & EndEpochCore)
  /** `id` names the one fetch that may be under way. */
  | ({ readonly kind: 'fetch'; readonly id: number } & FetchCore)
  | ({ readonly kind: 'updateVoter' } & UpdateVoterCore)
  | { readonly kind: 'addVoter'; readonly voter: Voter }
  | { readonly kind: 'removeVoter'; readonly voter: ReplicaKey }

/** The destination of a request. The id is null for a bootstrap server. */
export interface Address extends HostPort {
  readonly id: number | null
}

export interface FetchAnswer extends LeaderAndEpoch {
  /** Null: not known. */
  readonly highWatermark: number | null
  readonly diverging: EpochEnd | null
  readonly snapshot: SnapshotId | null
  /** The fetched records, opaque to the core; null if there are none. */
  readonly payload: unknown
}

/** A batch that is in the log now. */
export interface AppendedBatch {
  readonly epoch: number
  /** Exclusive. */
  readonly offsetEnd: number
  /** The new voter set and kraft.version if this batch changes them, otherwise null. */
  readonly controlState: ControlState | null
}

/**
 * Why a request got no answer. `refused`: nothing listens there. `unsupported`: the node does not
 * know such a request.
 */
export type FailureReason = 'refused' | 'lost' | 'timedOut' | 'unsupported'

export type QuorumEvent =
  /** The replica has read its files; only ever the first event. */
  | { readonly kind: 'started'; readonly election: Election | null }
  | { readonly kind: 'tick' }
  | { readonly kind: 'appended'; readonly batches: readonly AppendedBatch[] }
  /** Records up to `durableEnd` are on this node's disk. */
  | { readonly kind: 'synced'; readonly durableEnd: number }
  /** The effect `truncate` is done. */
  | { readonly kind: 'truncated' }
  /** The fetched records could not be appended. */
  | { readonly kind: 'appendRefused' }
  /** The disk is too full for the fetched records or snapshot. */
  | { readonly kind: 'diskFull' }
  /** The leader's disk is too full for a new voter set. */
  | { readonly kind: 'votersRefused' }
  /** The leader's disk is too full for a proposed batch. */
  | { readonly kind: 'ownRefused' }
  /** The disk is busy, so a flush may outlast the fetch timeout. */
  | { readonly kind: 'keepAlive' }
  /** The leader's disk hangs or is slow, and those of these voters are much better. */
  | {
      readonly kind: 'handOverLeadership'
      readonly voterIds: readonly number[]
      readonly isUnreadable: boolean
    }
  /** A snapshot of this node's own image. */
  | { readonly kind: 'snapshotWritten'; readonly id: SnapshotId }
  | { readonly kind: 'logStartMoved'; readonly base: SnapshotId }
  /** Another chunk of the snapshot has arrived. */
  | { readonly kind: 'snapshotProgress' }
  | { readonly kind: 'snapshotFetched'; readonly id: SnapshotId }
  | { readonly kind: 'snapshotFailed'; readonly leaderInfo: LeaderAndEpoch | null }
  /** The fetched snapshot has replaced the log. */
  | {
      readonly kind: 'snapshotInstalled'
      readonly id: SnapshotId
      readonly controlState: ControlState
    }
  | { readonly kind: 'voteAsked'; readonly token: number; readonly request: VoteRequestCore }
  | { readonly kind: 'beginEpochAsked'; readonly token: number; readonly request: BeginEpochCore }
  | { readonly kind: 'endEpochAsked'; readonly token: number; readonly request: EndEpochCore }
  | { readonly kind: 'fetchAsked'; readonly token: number; readonly request: FetchCore }
  /** A replica fetched a snapshot chunk, which shows that it is alive. */
  | { readonly kind: 'snapshotAsked'; readonly replica: ReplicaKey }
  | {
      readonly kind: 'addVoterAsked'
      readonly token: number
      readonly voter: Voter
      readonly ackWhenCommitted: boolean
    }
  | { readonly kind: 'removeVoterAsked'; readonly token: number; readonly voter: ReplicaKey }
  | { readonly kind: 'updateVoterAsked'; readonly token: number; readonly request: UpdateVoterCore }
  /** Nobody waits for the answer any more. */
  | { readonly kind: 'changeAbandoned'; readonly token: number }
  | {
      readonly kind: 'voteAnswered'
      readonly from: number
      readonly preVote: boolean
      readonly leaderInfo: LeaderAndEpoch
      readonly isGranted: boolean
    }
  | {
      readonly kind: 'beginEpochAnswered'
      readonly from: number
      readonly leaderInfo: LeaderAndEpoch
    }
  | {
      readonly kind: 'endEpochAnswered'
      readonly from: number
      readonly leaderInfo: LeaderAndEpoch
    }
  | { readonly kind: 'fetchAnswered'; readonly id: number; readonly answer: FetchAnswer }
  /** The response to updateVoter, addVoter or removeVoter. */
  | { readonly kind: 'membershipAnswered'; readonly leaderInfo: LeaderAndEpoch }
  | {
      readonly kind: 'requestFailed'
      readonly to: Address
      readonly request: Outgoing
      readonly reason: FailureReason
    }
  /** The node is stopping and gives up leadership. */
  | { readonly kind: 'resign' }
  | { readonly kind: 'failed' }

/** The leader's reply to a fetch. The driver reads the range `read`, up to the size limit. */
export interface FetchReply {
  readonly errorCode: number
  /** Null: not known. */
  readonly highWatermark: number | null
  readonly logStart: number
  readonly diverging: EpochEnd | null
  readonly snapshot: SnapshotId | null
  readonly read: { readonly offset: number; readonly offsetEnd: number } | null
}

/** The reply to a request. The driver adds the current epoch and leader. */
export type Reply =
  | { readonly kind: 'vote'; readonly errorCode: number; readonly isGranted: boolean }
  | { readonly kind: 'plain'; readonly errorCode: number; readonly message?: string }
  | ({ readonly kind: 'fetch' } & FetchReply)

export type QuorumEffect =
  /** Write and fsync quorum-state. A new epoch or vote is on disk before the next effect. */
  | { readonly kind: 'persistElection'; readonly election: Election }
  /**
   * Append the epoch's first batch: LeaderChange, then, if `voters` is set, KRaftVersion and
   * Voters.
   */
  | {
      readonly kind: 'appendEpochStart'
      readonly epoch: number
      readonly grantingVoters: readonly number[]
      readonly voters: VoterSet | null
    }
  /** Append a control batch with the voters. */
  | { readonly kind: 'appendVoters'; readonly epoch: number; readonly voters: VoterSet }
  /**
   * Append what was fetched, and report `appended` or `appendRefused`. No batch may be of a later
   * epoch than this.
   */
  | { readonly kind: 'append'; readonly epoch: number; readonly payload: unknown }
  /** Truncate the log, and report `truncated`. */
  | { readonly kind: 'truncate'; readonly offset: number }
  /** fsync the log up to `logEnd`, then report `synced`. */
  | { readonly kind: 'sync'; readonly logEnd: number }
  /** Records below `highWatermark` are committed: deliver them to the listener, in order. */
  | { readonly kind: 'commit'; readonly highWatermark: number }
  | { readonly kind: 'send'; readonly to: Address; readonly request: Outgoing }
  | { readonly kind: 'answer'; readonly token: number; readonly reply: Reply }
  /** Fetch the snapshot chunk by chunk from the leader. */
  | {
      readonly kind: 'fetchSnapshot'
      readonly id: SnapshotId
      readonly from: Address
      readonly epoch: number
    }
  /** Put the fetched snapshot in place of the log, and report `snapshotInstalled`. */
  | { readonly kind: 'installSnapshot'; readonly id: SnapshotId }
  /** Another node has violated the protocol: stop to prevent further damage. */
  | { readonly kind: 'fail'; readonly message: string }
