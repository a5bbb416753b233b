/**
 * Implements `answer()`, with which a test overrides a broker's responses to matching requests.
 * Each call adds a rule, and the oldest matching rule handles a request.
 */
import { errorCodes } from '#kafka/protocol'
import { JOB_QUEUE_CLIENT_ID } from '#client'
import type { Answer, AnswerFilter, Fault } from '../api/faults.ts'
import type { ClientRequest, RequestFilter } from '../api/observing.ts'
import {
  check,
  checkFields,
  either,
  flag,
  integer,
  invalid,
  milliseconds,
  oneOf,
} from '../arguments.ts'
import type { Stage } from '../stage/stage.ts'
import { apiName, FILTER_RULES, matches } from './request-log.ts'

/** The APIs to which `answer()` gives errors: those that applications call. */
const APIS_WITH_ERRORS = [
  'Produce',
  'Metadata',
  'Fetch',
  'ListOffsets',
  'OffsetCommit',
  'OffsetFetch',
  'FindCoordinator',
  'JoinGroup',
  'SyncGroup',
  'Heartbeat',
  'LeaveGroup',
  'ConsumerGroupHeartbeat',
  'ShareGroupHeartbeat',
  'StreamsGroupHeartbeat',
  'ShareFetch',
  'ShareAcknowledge',
  'CreateTopics',
  'DeleteTopics',
  'InitProducerId',
  'AddPartitionsToTxn',
  'AddOffsetsToTxn',
  'TxnOffsetCommit',
  'EndTxn',
]

const ANSWER_RULES = {
  error: {
    wanted: "an error's name in Kafka 4, such as 'NOT_ENOUGH_REPLICAS' or 'NOT_LEADER_OR_FOLLOWER'",
    test: (name: unknown) =>
      typeof name === 'string' && name !== 'NONE' && Object.hasOwn(errorCodes, name),
  },
  delayMs: milliseconds,
  disconnect: flag,
}

type Effects = Exclude<Answer, string>

export class Answers {
  readonly #stage: Stage
  #rules: AnswerRule[] = []

  constructor(stage: Stage) {
    this.#stage = stage
  }

  add(api: string, filter: AnswerFilter, answer: Answer): Fault {
    const effects: Effects = typeof answer === 'string' ? { error: answer } : answer
    check('the API', api, apiName)
    checkFields('the filter of answer', filter, {
      ...FILTER_RULES,
      times: either(integer(1), oneOf(Infinity)),
    })
    checkFields('the answer', effects, ANSWER_RULES)
    if (Object.keys(effects).length === 0)
      throw invalid('the answer', answer, 'error, delayMs or disconnect')
    if (effects.error !== undefined)
      check('an error with this API', api, oneOf(...APIS_WITH_ERRORS))
    const rule = new AnswerRule(this.#stage, { ...filter, api }, effects)
    this.#rules = [...this.#rules.filter(({ leftCount }) => leftCount > 0), rule]
    return rule.fault
  }

  /** Finds the rule for a request, and counts the request against it. */
  take(request: ClientRequest): AnswerRule | null {
    const rule = this.#rules.find(
      ({ filter, leftCount }) => leftCount > 0 && matches(filter, asSeenBy(filter, request)),
    )
    if (rule === undefined) return null
    rule.leftCount -= 1
    return rule
  }
}

/**
 * A replicated log commits with AppendAtEnd where it would send Produce to Apache Kafka. It also writes
 * `NAME.meta` in the background, as a job queue does its shared state. That must not use up a rule
 * which is meant for the program's own writes.
 */
function asSeenBy({ topic }: RequestFilter, request: ClientRequest): ClientRequest {
  const isCommit = request.api === 'AppendAtEnd' && request.body['batch'] !== null
  const isBackground =
    request.clientId === JOB_QUEUE_CLIENT_ID || request.topics.some((it) => it.endsWith('.meta'))
  const isMeant = topic !== undefined || !isBackground
  return isCommit && isMeant ? { ...request, api: 'Produce' } : request
}

export class AnswerRule {
  readonly filter: RequestFilter
  /** 0: no error. */
  readonly errorCode: number
  readonly disconnect: boolean
  readonly fault: Fault
  /** How many more requests the rule takes. */
  leftCount: number
  readonly #stage: Stage
  /** Each of these sends a delayed response. */
  readonly #held = new Set<() => void>()
  #delayMs: number
  /** How many more responses the rule sends before it ends by itself. */
  #unsentCount: number

  constructor(stage: Stage, filter: RequestFilter & AnswerFilter, effects: Effects) {
    const { error, delayMs = 0, disconnect = false } = effects
    const { api, times = 1 } = filter
    this.filter = filter
    this.errorCode = errorCodes[error ?? 'NONE']
    this.disconnect = disconnect
    this.leftCount = times
    this.#unsentCount = times
    this.#stage = stage
    this.#delayMs = delayMs
    const what = [error, delayMs > 0 && `a delay of ${delayMs} ms`, disconnect && 'a disconnect']
    const description = `${times === Infinity ? 'every' : `${times} x`} ${api} gets ${what.filter(Boolean).join(' and ')}`
    this.fault = stage.fault(description, () => {
      this.leftCount = 0
      this.#delayMs = 0
      for (const send of this.#held) this.#release(send)
    })
  }

  /** Calls `send` after the rule's delay, or when the fault ends. */
  delay(send: () => void): void {
    this.#held.add(send)
    if (this.#delayMs === 0) this.#release(send)
    else this.#stage.io.clock.after(this.#delayMs, () => this.#release(send))
  }

  #release(send: () => void): void {
    if (!this.#held.delete(send)) return
    send()
    if (--this.#unsentCount === 0) this.fault.end()
  }
}
