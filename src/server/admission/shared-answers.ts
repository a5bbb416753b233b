/**
 * Lets equal requests share one answer, as when all clients ask for the metadata after a restart.
 *
 * A request may use only an answer whose building began after the request had arrived. So it never
 * sees an older state than it would have seen alone, and no change has to invalidate anything.
 */
import { present } from '../../base/index.ts'
import type { RequestFrame } from '../../protocol/index.ts'
import type { Session } from '../../security/index.ts'

/** Each request is compared with all answers that are kept. */
const KEPT_COUNT_MAX = 16
/** Every response begins with its length and its correlation id. */
const LENGTH_BYTES = 4
const HEAD_BYTES = 8

/** All that an answer depends on, besides the state of the node. */
export interface Question {
  /** The API, its version, and whatever of the session can change the answer. */
  readonly key: string
  readonly body: Buffer
}

/** @param bodyPosition where the body begins in the frame */
export function questionOf(
  { api, version, body }: RequestFrame,
  bodyPosition: number,
  { listenerName, principal, clientHost }: Session,
  hasAuthorizer: boolean,
): Question {
  const caller = hasAuthorizer ? [principal, clientHost] : []
  return {
    key: JSON.stringify([api.key, version, listenerName, ...caller]),
    body: body.buffer.subarray(bodyPosition, body.end),
  }
}

export interface BuiltAnswer {
  readonly draft: unknown
  /** The encoded response. Nobody may write to it. */
  readonly frame: readonly Buffer[]
}

/** The same response for another request. Only its length and correlation id are new bytes. */
export function withCorrelationId(frame: readonly Buffer[], correlationId: number): Buffer[] {
  const first = present(frame[0], 'A frame has bytes')
  const head = Buffer.from(first.subarray(0, HEAD_BYTES))
  head.writeInt32BE(correlationId, LENGTH_BYTES)
  return [head, first.subarray(HEAD_BYTES), ...frame.slice(1)]
}

interface Kept {
  readonly question: Question
  /** The number of the last request that had arrived when the building began. */
  readonly arrivalLast: number
  readonly sizeBytes: number
  readonly answer: Promise<BuiltAnswer>
}

export class SharedAnswers {
  readonly #sizeBytesMax: number
  /** Oldest first. */
  #kept: Kept[] = []
  #arrivalLast = 0
  #presentCount = 0

  /** @param sizeBytesMax for the answers that are kept. The newest is kept at any size. */
  constructor(sizeBytesMax: number) {
    this.#sizeBytesMax = sizeBytesMax
  }

  /** Returns the number of a request that has arrived. Call {@link leave} when it has ended. */
  arrive(): number {
    this.#presentCount += 1
    return ++this.#arrivalLast
  }

  /** Answers are kept only while a request is there that might use them. */
  leave(): void {
    if (--this.#presentCount === 0) this.#kept = []
  }

  /** An answer that the request may use. It may still be being built. */
  find(arrival: number, { key, body }: Question): Promise<BuiltAnswer> | undefined {
    return this.#kept.findLast(
      ({ arrivalLast, question }) =>
        arrival <= arrivalLast && question.key === key && question.body.equals(body),
    )?.answer
  }

  /** Calls `build`, and offers its answer to the requests that have arrived so far. */
  build(
    question: Question,
    sizeBytes: number,
    build: () => Promise<BuiltAnswer>,
  ): Promise<BuiltAnswer> {
    const newest = { question, sizeBytes, arrivalLast: this.#arrivalLast, answer: build() }
    let totalBytes = sizeBytes
    const older = this.#kept.slice(1 - KEPT_COUNT_MAX).toReversed()
    const fitting = older.filter((one) => (totalBytes += one.sizeBytes) <= this.#sizeBytesMax)
    this.#kept = [...fitting.toReversed(), newest]
    return newest.answer
  }
}
