/**
 * Runs the transactions that share one record. Each transaction sees the writes of the earlier
 * ones.
 */
import { answerBytes } from './answers.ts'
import { TransactionError } from './errors.ts'
import { ERASED_ANSWER, joinAnswer, splitAnswer } from './format.ts'
import type { Effects } from './format.ts'
import type { StoreContext } from './host.ts'
import type { StoreState } from './state.ts'
import { Run } from './transaction.ts'
import type { Request, RunContext } from './transaction.ts'

/** A full store accepts a deletion even if its id and its answer take this much more than it frees. */
const DELETION_GROWTH_BYTES_MAX = 1024

export interface Outcome {
  /**
   * What must be true before the caller may get this outcome.
   *
   * - own: the batch is stored. It contains this transaction, or the first one with its id.
   * - others: the batch is stored. The function has read writes of earlier transactions in it.
   * - state: the state on which the function ran was current at some moment of the call.
   * - nothing: the outcome repeats an answer that is durable already.
   */
  readonly restsOn: 'own' | 'others' | 'state' | 'nothing'
  readonly isError: boolean
  readonly value: unknown
}

export class Batch implements RunContext {
  readonly state: StoreState
  readonly settings: RunContext['settings']
  readonly io: RunContext['io']
  readonly pending: RunContext['pending'] = new Map()
  readonly addedRowCounts = new Map<string, number>()
  /** The revision and the position of the state on which it was decided. */
  readonly revision: number
  readonly position: string
  readonly transactions: Effects[] = []
  sizeBytes = 0
  /** Those whose `tx` was used after their function had returned, so that their writes are not whole. */
  readonly unfinished = new Set<Request>()
  readonly #answers = new Map<string, string>()
  #growthBytes = 0

  /** Call {@link decide} only in this turn of the event loop, because the state may change afterwards. */
  constructor({ machine, settings, io }: StoreContext) {
    const { state } = machine
    this.state = state
    this.settings = settings
    this.io = io
    this.revision = state.revision
    this.position = state.position
  }

  onLateUse(request: Request): void {
    this.unfinished.add(request)
  }

  /** @param veto if given, a transaction that would store something fails with it */
  decide(request: Request, veto: Error | null): Outcome {
    const { hashes } = request
    if (hashes !== null) {
      const stored = this.state.answers.get(hashes.id)
      const answer = stored ?? this.#answers.get(hashes.id)
      if (answer !== undefined) return repeat(answer, hashes.request, stored !== undefined)
    }
    const run = new Run(this)
    try {
      run.execute(request)
      const { refusal, answerText, writes } = run
      const stores = hashes !== null || writes.length > 0
      if (stores && veto !== null) throw veto
      if (stores) this.#add(run, request)
      const value = refusal ?? resultOf(answerText)
      return { restsOn: stores ? 'own' : basisOf(run), isError: refusal !== null, value }
    } catch (error) {
      run.discard()
      return { restsOn: basisOf(run), isError: true, value: error }
    }
  }

  /** Adds the run's effects to the record. Throws TransactionError STORE_FULL. */
  #add(run: Run, { hashes, removal, own }: Request): void {
    const { writes, refusal, answerText } = run
    const { label, sizeBytesMax } = this.settings
    const answer = hashes === null ? '' : joinAnswer(hashes.request, refusal !== null, answerText)
    const rowBytes = run.growthBytes()
    const growthBytes = rowBytes + (hashes === null ? 0 : answerBytes(answer))
    const isDeletion = rowBytes < 0 && writes.some(({ text }) => text === undefined)
    const grows = growthBytes > (isDeletion ? DELETION_GROWTH_BYTES_MAX : 0)
    // A full store must be able to empty its outboxes, whatever their `done` writes.
    if (
      grows &&
      (own?.isBoundBySize ?? removal === null) &&
      this.state.sizeBytes + this.#growthBytes + growthBytes > sizeBytesMax
    ) {
      run.hasReadPending ||= this.transactions.length > 0
      const message = `Cannot store the transaction: ${label} would exceed its sizeBytesMax of ${sizeBytesMax}. Rows have ${this.state.rowBytes} bytes, and ids ${this.state.answers.sizeBytes}. Raise that option, delete rows, or wait until ids expire`
      throw new TransactionError('STORE_FULL', message)
    }
    this.#growthBytes += growthBytes
    this.sizeBytes += run.sizeBytes
    if (hashes !== null) this.#answers.set(hashes.id, answer)
    this.transactions.push({ id: hashes?.id, answer, writes })
  }
}

/** The stored answer if the state has one for this id and this request, and otherwise null. */
export function knownOutcome({ answers }: StoreState, { hashes }: Request): Outcome | null {
  const answer = hashes === null ? undefined : answers.get(hashes.id)
  return hashes !== null && answer?.startsWith(hashes.request)
    ? repeat(answer, hashes.request, true)
    : null
}

function basisOf(run: Run): Outcome['restsOn'] {
  return run.hasReadPending ? 'others' : 'state'
}

function resultOf(text: string): unknown {
  return text === '' ? undefined : JSON.parse(text)
}

function repeat(answer: string, askedFor: string, isDurable: boolean): Outcome {
  if (answer === ERASED_ANSWER) {
    const message =
      'Cannot repeat the answer for this id: an erasure has dropped it. The request is not applied again'
    return {
      restsOn: 'state',
      isError: true,
      value: new TransactionError('ANSWER_ERASED', message),
    }
  }
  const { request, isRefusal, text } = splitAnswer(answer)
  if (request !== askedFor) {
    const message =
      'Cannot run the transaction: its id was used with another request. Give each request its own id, and leave out of the request what changes at a retry'
    const value = new TransactionError('ID_REUSED', message)
    return { restsOn: isDurable ? 'state' : 'others', isError: true, value }
  }
  const result = resultOf(text)
  const value = isRefusal ? new TransactionError('REFUSED', result as string) : result
  return { restsOn: isDurable ? 'nothing' : 'own', isError: isRefusal, value }
}
