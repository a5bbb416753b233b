/**
 * Decides the share coordinator's requests (APIs 83 to 87), which initialize, read, write, delete
 * and summarize the state of one share-partition at a time. Rules:
 * org.apache.kafka.coordinator.share.ShareCoordinatorShard.
 */
import { NO_HISTORY } from '#kafka/coordinator-records'
import { shareKeyOf, snapshotRecord, updateRecord } from '#kafka/coordinator-records/share-state'
import type {
  SharePartitionKey,
  Snapshot,
  StateBatch,
  Update,
} from '#kafka/coordinator-records/share-state'
import { errorCodes, errorMessage } from '#kafka/protocol'
import { hasPartition, waitForLeader } from '../runtime/index.ts'
import { ARCHIVED, mergeBatches } from './batches.ts'
import { fitToLog } from './history.ts'
import { keepPruned } from './pruning.ts'
import { awaitsLetters, remindLater } from './reminders.ts'
import { nextSnapshot, NO_STATE, updated } from './state.ts'
import type { ShareCoordinator, ShareStateStep, Stored } from './state.ts'

/** So many fit into a snapshot of 1 MB. A leader has at most 10,000 records in flight. */
const BATCHES_MAX = 40_000
/** An epoch that is not checked, or a start offset that is not given. */
const NONE = -1

export interface StateResult {
  readonly errorCode: number
  readonly errorMessage: string | null
}

/** An entry of {@link shareStateRequests}. */
export interface StateRequest<Call extends SharePartitionKey, Result extends StateResult> {
  (coordinator: ShareCoordinator, call: Call): Promise<Result>
  readonly refuse: (errorCode: number, errorMessage?: string) => Result
}

type Decided<Values> = Values | StateResult

/**
 * Each call is a step of its own, and is answered when all that the step has seen is committed.
 *
 * @param blank the values of a refusal
 */
function stateRequest<Call, Values extends object>(
  blank: Values,
  decide: (step: ShareStateStep, call: Call & SharePartitionKey, known?: Stored) => Decided<Values>,
): StateRequest<Call & SharePartitionKey, Values & StateResult> {
  const refuse = (errorCode: number, message?: string) => ({
    ...blank,
    ...refusal(errorCode, message),
  })
  const serve = async (coordinator: ShareCoordinator, call: Call & SharePartitionKey) => {
    const problem = problemOfKey(call)
    if (problem !== null) return refuse(errorCodes.INVALID_REQUEST, problem)
    const key = shareKeyOf(call)
    const outcome = await coordinator.handle<Decided<Values>>(key, (step, request) => {
      const decided = hasPartition(step.topics.byId(call.topicId), call.partition)
        ? decide(step, call, step.state.stored.get(key))
        : refusal(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
      if (step.records.length > 0) keepPruned(step)
      step.answerWhenCommitted(request, decided)
    })
    if (!outcome.ok) return refuse(outcome.errorCode)
    return { errorCode: 0, errorMessage: null, ...blank, ...outcome.response }
  }
  return Object.assign(serve, { refuse })
}

function refusal(errorCode: number, message = errorMessage(errorCode)): StateResult {
  return { errorCode, errorMessage: message }
}

function invalid(message: string): StateResult {
  return refusal(errorCodes.INVALID_REQUEST, message)
}

const UNINITIALIZED = invalid('The group has no state for this partition.')

function problemOfKey({ groupId, partition }: SharePartitionKey): string | null {
  if (partition < 0) return `Cannot use partition ${partition}: allowed are 0 and above.`
  return groupId === '' ? 'Cannot use an empty group id.' : null
}

function isStartOffset(offset: number): boolean {
  return Number.isSafeInteger(offset) && offset >= NONE
}

function isOlder(epoch: number, stored: number): boolean {
  return epoch !== NONE && epoch < stored
}

type Initialize = SharePartitionKey & Pick<Snapshot, 'stateEpoch' | 'startOffset'>

/** Replaces whatever state there is. Earlier leaders of the partition stay fenced. */
const replace = stateRequest(
  {},
  (step, call: Initialize & Pick<Snapshot, 'historyEpoch'>, known) => {
    const { stateEpoch, startOffset, historyEpoch } = call
    const before = known?.value ?? NO_STATE
    if (!isStartOffset(startOffset)) return invalid(`Cannot start at offset ${startOffset}.`)
    if (isOlder(stateEpoch, before.stateEpoch)) return refusal(errorCodes.FENCED_STATE_EPOCH)
    appendSnapshot(step, call, {
      ...before,
      stateEpoch: Math.max(stateEpoch, before.stateEpoch),
      startOffset,
      deliveryCompleteCount: startOffset === NONE ? -1 : 0,
      stateBatches: [],
      historyEpoch,
    })
    return {}
  },
)

const initialize: StateRequest<Initialize, StateResult> = Object.assign(
  async (coordinator: ShareCoordinator, call: Initialize) => {
    const { histories } = coordinator.options
    const told = histories.validateEpoch(call, call.startOffset)
    const historyEpoch =
      (told instanceof Promise ? await told : told) ??
      (await waitForLeader(histories, call, call.startOffset)) ??
      NO_HISTORY
    return replace(coordinator, { ...call, historyEpoch })
  },
  { refuse: replace.refuse },
)

/**
 * A request that shows the state, once that fits the partition's log.
 *
 * @param show returns the state that it has seen in `seen`
 * @param leaderOf the epoch of the leader that is asking, which must not go on with a state that may
 *   not fit; {@link NONE} for anybody else
 */
function fitted<Call extends SharePartitionKey, Values extends StateResult & Seen>(
  show: StateRequest<Call, Values>,
  leaderOf: (call: Call) => number,
): StateRequest<Call, Omit<Values, 'seen'> & StateResult> {
  const serve = async (coordinator: ShareCoordinator, call: Call) => {
    const asker = leaderOf(call)
    const leaderEpoch = asker === NONE ? coordinator.options.histories.epochOf(call) : asker
    const first = await show(coordinator, call)
    const verdict = await fitToLog(coordinator, call, first.seen, leaderEpoch)
    if (verdict === 'unknown' && asker !== NONE) {
      const why = "Cannot compare the state with the partition's log: its leader does not answer."
      return refuse(errorCodes.COORDINATOR_LOAD_IN_PROGRESS, why)
    }
    return withoutSeen(verdict === 'stale' ? await show(coordinator, call) : first)
  }
  const refuse = (errorCode: number, why?: string) => withoutSeen(show.refuse(errorCode, why))
  return Object.assign(serve, { refuse })
}

interface Seen {
  readonly seen: Snapshot
}

function withoutSeen<Values extends StateResult & Seen>(shown: Values) {
  const { seen: _seen, ...values } = shown
  return values as Omit<Values, 'seen'> & StateResult
}

/** Stores a new leader's epoch first, so that its predecessors can change nothing behind its back. */
const fenceAndRead = stateRequest(
  { seen: NO_STATE, stateEpoch: 0, startOffset: NONE, stateBatches: [] as readonly StateBatch[] },
  (step, { leaderEpoch }: SharePartitionKey & Pick<Update, 'leaderEpoch'>, known) => {
    if (known === undefined) return UNINITIALIZED
    const { value } = known
    if (isOlder(leaderEpoch, value.leaderEpoch)) return refusal(errorCodes.FENCED_LEADER_EPOCH)
    if (leaderEpoch > value.leaderEpoch) {
      appendUpdate(step, known, { ...value, leaderEpoch, stateBatches: [] })
    }
    const { stateEpoch, startOffset, stateBatches } = value
    return { seen: value, stateEpoch, startOffset, stateBatches }
  },
)

const read = fitted(fenceAndRead, ({ leaderEpoch }) => leaderEpoch)

type Write = SharePartitionKey & Omit<Update, 'snapshotEpoch'> & Pick<Snapshot, 'stateEpoch'>

const write = stateRequest({}, (step, call: Write, known) => {
  if (known === undefined) return UNINITIALIZED
  const { value } = known
  if (isOlder(call.leaderEpoch, value.leaderEpoch)) return refusal(errorCodes.FENCED_LEADER_EPOCH)
  // A higher epoch is of a state that was deleted, together with its group.
  if (call.stateEpoch !== NONE && call.stateEpoch !== value.stateEpoch) {
    return refusal(errorCodes.FENCED_STATE_EPOCH)
  }
  const problem = problemOfWrite(call, value)
  if (problem !== null) return invalid(problem)
  step.count('share state writes')
  known.lastWriteMs = step.nowMs
  if (awaitsLetters(step, call.groupId, call.stateBatches)) remindLater(step)
  const startOffset = Math.max(call.startOffset, value.startOffset)
  appendUpdate(step, known, {
    snapshotEpoch: value.snapshotEpoch,
    leaderEpoch: Math.max(call.leaderEpoch, value.leaderEpoch),
    startOffset,
    // A write that was overtaken has counted from an earlier start.
    deliveryCompleteCount: (isOlder(call.startOffset, startOffset) ? value : call)
      .deliveryCompleteCount,
    stateBatches: mergeBatches([], call.stateBatches, startOffset),
  })
  return {}
})

function problemOfWrite({ startOffset, stateBatches }: Write, before: Snapshot): string | null {
  if (!isStartOffset(startOffset)) return `Cannot start at offset ${startOffset}.`
  // A batch can cut another in two.
  if (
    stateBatches.length > 0 &&
    before.stateBatches.length + 2 * stateBatches.length > BATCHES_MAX
  ) {
    return `Cannot add ${stateBatches.length} state batches to ${before.stateBatches.length}: a partition may have ${BATCHES_MAX}.`
  }
  const wrong = stateBatches.find((batch) => !isWellFormed(batch))
  if (wrong === undefined) return null
  return `Cannot store offsets ${wrong.firstOffset} to ${wrong.lastOffset} in state ${wrong.deliveryState} with delivery count ${wrong.deliveryCount}.`
}

function isWellFormed({ firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch) {
  const isRange = firstOffset >= 0 && firstOffset <= lastOffset && Number.isSafeInteger(lastOffset)
  return isRange && deliveryState >= 0 && deliveryState <= ARCHIVED && deliveryCount >= 0
}

const summarize = stateRequest(summaryOf(NO_STATE), (_step, _call: SharePartitionKey, known) =>
  summaryOf(known?.value ?? NO_STATE),
)

const summary = fitted(summarize, () => NONE)

function summaryOf(seen: Snapshot) {
  const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = seen
  return { seen, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount }
}

const remove = stateRequest({}, (step, call: SharePartitionKey, known) => {
  if (known !== undefined) step.append(snapshotRecord(call, null))
  return {}
})

function appendUpdate(step: ShareStateStep, known: Stored, update: Update): void {
  if (known.updateCount < step.config.updatesPerSnapshot)
    step.append(updateRecord(known.key, update))
  else appendSnapshot(step, known.key, updated(known.value, update))
}

function appendSnapshot(step: ShareStateStep, key: SharePartitionKey, value: Snapshot): void {
  const { nowMs } = step
  step.append(snapshotRecord(key, { ...nextSnapshot(value, nowMs), createTimestamp: nowMs }))
}

/** Call one with `coordinator.submit(shareStateRequests.read, call)`. */
export const shareStateRequests = { initialize, read, write, summary, delete: remove }

export type StateRequestName = keyof typeof shareStateRequests
export type StateCall<Name extends StateRequestName> = Parameters<
  (typeof shareStateRequests)[Name]
>[1]
export type StateAnswer<Name extends StateRequestName> = Awaited<
  ReturnType<(typeof shareStateRequests)[Name]>
>

/**
 * The same requests, sent to whichever broker coordinates the share-partition. They never reject.
 * Once `isWanted` is false, a call is not sent or repeated, and fails with NOT_COORDINATOR.
 */
export type ShareStateRpcs = {
  readonly [Name in StateRequestName]: (
    call: StateCall<Name>,
    isWanted?: () => boolean,
  ) => Promise<StateAnswer<Name>>
}
