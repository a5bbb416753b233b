/**
 * Represents one pending call of `transact`: validates its options, runs its function in the
 * caller's async context, and settles its promise.
 */
import type { AsyncResource } from 'node:async_hooks'
import { aborted, checkOptions, ofCommit } from '#libraries/state-machine'
import type { OptionNames } from '#libraries/state-machine'
import { refuseAsyncLoop } from './async-loops.ts'
import type { Batch, Outcome } from './batch.ts'
import type { TransactOptions } from './contracts.ts'
import { invalid } from './errors.ts'
import { hashesOf } from './format.ts'
import type { Removal, Request, Work } from './transaction.ts'
import { checkValue } from './values.ts'
import { checkFunction } from './view.ts'

const TRANSACT_OPTIONS: OptionNames<TransactOptions> = { id: true, request: true, signal: true }
const CONTEXT_OPTIONS = { requireManualDestroy: true }

/** Loaded at the first call, so that a program without a store does not pay for it. */
let Context: typeof AsyncResource | undefined

export type Kind = Pick<Request, 'removal' | 'own'>

export class Call implements Request {
  readonly work: Work
  readonly hashes: Request['hashes']
  readonly removal: Removal | null
  readonly own: Request['own']
  readonly deadlineMs: number
  /** Null until its function has run, and again if that run does not count. */
  outcome: Outcome | null = null
  /** A `sync` has ended since the call, so the state has all that was confirmed before it. */
  isSynced = false
  /** It gets a record of its own, because a shared one was too large for the log. */
  isAlone = false
  isSettled = false
  readonly #answer = Promise.withResolvers<unknown>()
  /** The caller's async context. The function runs in it, and so sees its own AsyncLocalStorage. */
  readonly #context: AsyncResource
  readonly #stopListening: (() => void) | null = null

  /** Throws LogError INVALID, ABORTED. */
  constructor(work: Work, options: TransactOptions, deadlineMs: number, { removal, own }: Kind) {
    checkFunction('transact', work)
    refuseAsyncLoop('transact', work)
    checkOptions('transact', options, TRANSACT_OPTIONS)
    this.work = work
    this.hashes = checkedHashes(options)
    this.removal = removal
    this.own = own
    this.deadlineMs = deadlineMs
    const { signal } = options
    if (signal !== undefined) {
      if (typeof signal?.addEventListener !== 'function')
        throw invalid('transact', 'signal is no AbortSignal')
      if (signal.aborted) throw ofCommit(aborted(signal), false)
      const abort = () => this.reject(ofCommit(aborted(signal), this.outcome?.restsOn === 'own'))
      signal.addEventListener('abort', abort)
      this.#stopListening = () => signal.removeEventListener('abort', abort)
    }
    Context ??= process.getBuiltinModule('node:async_hooks').AsyncResource
    this.#context = new Context('HighwaterTransaction', CONTEXT_OPTIONS)
  }

  get promise(): Promise<unknown> {
    return this.#answer.promise
  }

  runIn(batch: Batch, veto: Error | null): void {
    // If the function itself fires the signal, the caller must hear that it may be stored.
    this.outcome = UNDECIDED
    this.outcome = this.#context.runInAsyncScope(() => batch.decide(this, veto))
    if (this.outcome.restsOn === 'nothing') this.answer()
  }

  /** Tells the caller its outcome. */
  answer(): void {
    const { isError, value } = this.outcome as Outcome
    if (isError) return this.reject(value)
    this.#settle()
    this.#answer.resolve(value)
  }

  reject(error: unknown): void {
    this.#settle()
    this.#answer.reject(error)
  }

  #settle(): void {
    if (this.isSettled) return
    this.isSettled = true
    this.#stopListening?.()
    this.#context.emitDestroy()
  }
}

const UNDECIDED: Outcome = { restsOn: 'own', isError: true, value: undefined }

function checkedHashes(options: TransactOptions): Request['hashes'] {
  const { id, request } = options
  if (!('id' in options || 'request' in options)) return null
  if (Array.isArray(id) && id.length > 0) for (const part of id) checkId(part, 'a part of id')
  else checkId(id, 'id')
  if (request === undefined) {
    throw invalid(
      'transact',
      'id needs request, which says what was asked for. Without it another request with this id would get the first answer. Pass null if the id says it all',
    )
  }
  checkValue(request, 'take the request')
  return hashesOf(id, request)
}

function checkId(id: unknown, subject: string): void {
  if (typeof id !== 'string' || id === '') {
    const found = id === '' ? 'empty' : id === null ? 'null' : typeof id
    throw invalid(
      'transact',
      `${subject} is ${found}, need a string. Without it a repeat would be applied again`,
    )
  }
  if (subject === 'id' && id.endsWith('undefined')) {
    throw invalid(
      'transact',
      "id ends in 'undefined', so a part seems to be missing. Pass its parts as an array, such as [user, key]",
    )
  }
}
