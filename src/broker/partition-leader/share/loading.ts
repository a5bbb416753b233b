/**
 * Reads the stored state of a share-partition, and chooses its start offset if none is stored yet.
 */
import { groupSettings, shareOffsetReset } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { refusal } from './acknowledgements.ts'
import type { ShareRequestRefusal } from './acknowledgements.ts'
import { isLed, isSourceOfJobQueue, nameOf, NOT_LEADER } from './environment.ts'
import type { LedShare, ShareEnv } from './environment.ts'
import type { StoredState } from './window.ts'

export interface LoadedState extends StoredState {
  readonly stateEpoch: number
  /** The coordinator's start offset. Negative if `startOffset` was chosen only now. */
  readonly storedStart: number
  /** When the read began. */
  readonly askedMs: number
}

/**
 * The read fences all earlier leaders. A refusal has a code that clients survive in a ShareFetch:
 * Java's consumer throws at COORDINATOR_NOT_AVAILABLE, which Apache Kafka sends. A missing
 * state is worth a retry too, since the group's coordinator makes a lost one again.
 */
export async function loadState(
  env: ShareEnv,
  led: LedShare,
): Promise<LoadedState | ShareRequestRefusal> {
  const askedMs = env.node.io.clock.monotonicMs()
  const stored = await env.states.read({ ...led.key, leaderEpoch: led.leader.epoch })
  const { errorCode, stateEpoch, stateBatches, startOffset: storedStart } = stored
  if (errorCode === errorCodes.FENCED_LEADER_EPOCH || !isLed(led)) return NOT_LEADER
  if (errorCode !== 0) {
    const message = `Cannot read the state of ${nameOf(led)}: ${stored.errorMessage ?? `error ${errorCode}`}`
    env.log.log('warn', 'share.state_unavailable', message)
    return refusal(errorCodes.OFFSET_NOT_AVAILABLE, message)
  }
  warnIfBeyondEnd(env, led, stored)
  const startOffset = storedStart >= 0 ? storedStart : await chooseStart(env, led)
  if (startOffset === null) return refusal(errorCodes.OFFSET_NOT_AVAILABLE)
  return { stateEpoch, startOffset, stateBatches, storedStart, askedMs }
}

/**
 * Our share coordinator fits the state to the log before it answers. That of Apache Kafka does not,
 * and an operator may have reset the group beyond the end.
 */
function warnIfBeyondEnd(env: ShareEnv, led: LedShare, stored: StoredState): void {
  const { logEnd } = led.partition.log
  const storedEnd = stored.stateBatches.reduce(
    (end, { lastOffset }) => Math.max(end, lastOffset + 1),
    stored.startOffset,
  )
  if (storedEnd <= logEnd) return
  const message = `The state of ${nameOf(led)} reaches to offset ${storedEnd}, but its log ends at ${logEnd}, and ended at ${led.leader.state.epochStartOffset} when this leader took over: new records below ${storedEnd} may be skipped`
  env.log.log('warn', 'share.start_beyond_end', message)
}

/** Applies `share.auto.offset.reset`. Resolves with null if this leader cannot tell now. */
async function chooseStart(env: ShareEnv, led: LedShare): Promise<number | null> {
  const { node } = env
  const { key, partition } = led
  const reset = shareOffsetReset(groupSettings(node.image(), node.brokerSettings(), key.groupId))
  const { log, highWatermark } = partition
  if (reset.to === 'earliest') return isSourceOfJobQueue(env, led) ? 0 : log.logStart
  if (partition.isHighWatermarkUnconfirmed) return null
  if (reset.to !== 'by_duration') return highWatermark
  try {
    const found = await log.offsetForTimestamp(
      Math.max(0, node.io.clock.wallMs() - reset.durationMs),
    )
    return Math.min(found?.offset ?? Infinity, highWatermark)
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return null
  }
}
