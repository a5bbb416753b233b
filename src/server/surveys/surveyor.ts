/**
 * Lets other threads decompress and walk the batches of a Produce request, and holds the request
 * back until they have. It then runs as any other, so it meets the leader, the rights and the
 * topic's rules of that moment. A survey only spares the gateway work: without one it does it all.
 *
 * In the package, this code is part of a chunk directly under `dist/`.
 */
import { moduleUrl } from '../../base/index.ts'
import { Pace } from '../../io/index.ts'
import type { Io, JobDone, JobPool } from '../../io/index.ts'
import { askGate } from '../../leading/index.ts'
import type { LeadingNode } from '../../leading/index.ts'
import type { ProduceRequest } from '../../protocol/index.ts'
import { isCompressedBatch, surveyProduced } from '../../records/index.ts'
import type { Survey } from '../../records/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { Staged } from '../handler.ts'
import type { Handled, RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'

type Request = Decoded<typeof ProduceRequest>

/** By the `records` of the request. */
export type Surveys = ReadonlyMap<Buffer | null, Survey>
const NO_SURVEYS: Surveys = new Map()

export function openSurveyPool({ openJobPool }: Io): JobPool | null {
  if (openJobPool === undefined) return null
  const here = moduleUrl(import.meta.url)
  const entry = new URL(here.endsWith('.ts') ? './worker.ts' : './surveys/worker.js', here)
  return openJobPool({ job: surveyProduced, entry })
}

/** Calls `handle` at once, unless the request or an earlier one of its connection waits for a thread. */
export function afterSurveys<Response>(
  broker: Broker,
  request: Request,
  context: RequestContext,
  handle: (
    broker: Broker,
    request: Request,
    context: RequestContext,
    surveys: Surveys,
  ) => Handled<Response>,
): Handled<Response> {
  const { surveyPool } = broker
  const { produceQueue, turns } = context
  const surveying = surveyPool && offerBatches(surveyPool, broker, request, context)
  if (surveying === null && produceQueue.isEmpty)
    return handle(broker, request, context, NO_SURVEYS)
  const appended = produceQueue.add(async () => {
    if (surveying?.isOver === false) await surveying.over()
    const pace = new Pace(turns)
    while (!turns.mayGoOn()) await pace.rest()
    // The client may have sent these records again, and later ones, on a new connection.
    const isAbandoned = request.acks !== 0 && isGone(context)
    const surveys = surveying?.surveys ?? NO_SURVEYS
    const handled = isAbandoned ? null : handle(broker, request, context, surveys)
    context.chargeTime?.(surveying?.spentMs ?? 0)
    if (!(handled instanceof Staged)) return { response: handled }
    // The response never comes first, but its rejection needs a handler too.
    await Promise.race([handled.started, handled.response])
    return handled
  })
  return appended.then(({ response }) => response)
}

/** Returns null if the pool has taken none. */
function offerBatches(
  pool: JobPool,
  node: LeadingNode,
  { topicData }: Request,
  { useGate }: RequestContext,
): Surveying | null {
  let surveying: Surveying | null = null
  for (const { name, topicId, partitionData } of topicData) {
    for (const { records } of partitionData) {
      if (records === null || !isCompressedBatch(records)) continue
      // Only a topic's writers may occupy the threads.
      if (askGate(node, name === '' ? { topicId } : { name }, useGate) !== 0) break
      surveying ??= new Surveying()
      surveying.offer(pool, records)
    }
  }
  return surveying?.isOver === false ? surveying : null
}

/** The jobs of one request. */
class Surveying {
  surveys: Map<Buffer, Survey> | null = null
  spentMs = 0
  #openCount = 0
  #onOver: (() => void) | null = null

  get isOver(): boolean {
    return this.#openCount === 0
  }

  offer(pool: JobPool, records: Buffer): void {
    const done: JobDone = (result, spentMs) => {
      if (result !== null)
        (this.surveys ??= new Map<Buffer, Survey>()).set(records, result as Survey)
      this.spentMs += spentMs
      if (--this.#openCount === 0) this.#onOver?.()
    }
    if (pool.offer(records, done)) this.#openCount += 1
  }

  over(): Promise<void> {
    return new Promise((resolve) => (this.#onOver = resolve))
  }
}

function isGone({ onceGone }: RequestContext): boolean {
  let isClosed = false
  // A connection that has closed calls the handler at once.
  const stopWatching = onceGone(() => (isClosed = true))
  stopWatching()
  return isClosed
}
