/**
 * The model of a pipeline. As in `../model.ts`, each run of a function puts its number into the row
 * `head`, and the durable runs lie on one path. That path says which records were applied, and which
 * messages were sent, cancelled and done, and in what order.
 */
import type { TableReader } from '#libraries/embedded-log'
import type { InboxRecord } from '#libraries/store'
import { check, checkEqual } from '../checks.ts'
import { Messages } from '../messages.ts'
import type { Outbox, Tables } from './tables.ts'

export interface Message {
  readonly outbox: Outbox
  readonly id: string
  /** No other message has it. It is the value, or else a header. */
  readonly name: string
  readonly form: 'json' | 'bytes' | 'null'
  readonly key: string | undefined
  readonly atMs: number | undefined
  /** It is a timer that has joined the order of the inbox. */
  readonly isInOrder: boolean
  /** A header that makes it large. */
  readonly padding: string | undefined
  readonly sender: Run
  fate?: 'cancelled' | 'done'
  wasHandled?: boolean
}

export interface Run {
  readonly number: number
  readonly depth: number
  readonly base: Run | null
  readonly rows: Map<string, number>
  /** The timers that no run up to this one has tried to cancel. */
  readonly timers: Set<Message>
  readonly sent: Message[]
  readonly cancelled: Message[]
  readonly finishes?: Message
  readonly record?: InboxRecord
  /** For a record: every clock that counts had shown this time when the function ran. */
  earliestMs?: number
  /** Its function has returned. */
  isWhole?: boolean
}

export function isOrdered(first: Message, second: Message): boolean {
  const { outbox, key, atMs } = first
  const isInOneLane = outbox === 'alarms' || (key !== undefined && key === second.key)
  const isDueFirst = atMs === undefined || atMs <= (second.atMs ?? -Infinity)
  // A timer of the order waits for no other timer, and its `done` for no message.
  const isApart =
    first.isInOrder !== second.isInOrder && (atMs !== undefined || outbox === 'alarms')
  return outbox === second.outbox && isInOneLane && isDueFirst && !isApart
}

export class Model {
  /** The ids of messages, and their discards. */
  readonly ids = new Messages()
  /** Of the durable runs, in their order. */
  readonly sent: Message[] = []
  readonly applied: InboxRecord[] = []
  readonly #runs: Run[] = []
  readonly #durable: Run[] = []
  readonly #messages = new Map<string, Message>()
  readonly #count: (what: string) => void

  constructor(count: (what: string) => void) {
    this.#count = count
  }

  get history(): readonly Run[] {
    return this.#durable
  }

  get depth(): number {
    return this.#durable.length
  }

  /** Checks the rows, and returns the run that has written them. */
  headOf(view: TableReader<Tables>): Run | null {
    const head = this.#runs[view.get('meta', 'head') ?? -1] ?? null
    check(!head || head.isWhole === true, 'discarded writes', `${head?.number} has failed`)
    const rows = view.list('rows').map(({ key, value }) => [key, value] as const)
    checkEqual('rows', Object.fromEntries(rows), Object.fromEntries(head?.rows ?? []))
    return head
  }

  begin(base: Run | null, cause: Pick<Run, 'finishes' | 'record'>): Run {
    const place = { number: this.#runs.length, depth: (base?.depth ?? -1) + 1, base }
    const state = { rows: new Map(base?.rows), timers: new Set(base?.timers) }
    const run = { ...cause, ...place, ...state, sent: [], cancelled: [] }
    this.#runs.push(run)
    return run
  }

  add(message: Message): void {
    this.#messages.set(message.name, message)
    message.sender.sent.push(message)
    if (message.atMs !== undefined) message.sender.timers.add(message)
  }

  message(name: string): Message {
    const message = this.#messages.get(name)
    check(message !== undefined, 'phantom', `no function has sent ${name}`)
    return message
  }

  /** Neither cancelled nor done, and no discard may have taken it. */
  isOpen(message: Message): boolean {
    return message.fate === undefined && !this.ids.mayVanish(message)
  }

  /** Somebody has been told of this run, so it and those before it must never be lost. */
  seen(run: Run | null): void {
    if (run === null) return
    if (run.depth >= this.depth) {
      this.seen(run.base)
      this.#store(run)
    }
    const other = this.#durable[run.depth]
    check(other === run, 'lost update', `${run.number} and ${other?.number} have one place`)
  }

  checkDiscards(): void {
    this.ids.checkDiscards(
      this.sent,
      this.sent.filter(({ fate }) => fate !== undefined),
    )
  }

  #store(run: Run): void {
    const { finishes, record } = run
    this.#durable.push(run)
    if (record !== undefined) {
      this.applied.push(record)
      this.#count('applied records')
    }
    if (finishes !== undefined) this.#finish(finishes)
    this.sent.push(...run.sent)
    for (const message of run.cancelled) {
      const { name, fate, wasHandled } = message
      check(
        !fate && !wasHandled,
        'cancel',
        `it says true of ${name}, which is ${fate ?? 'handled'}`,
      )
      message.fate = 'cancelled'
      this.#count('cancelled timers')
    }
  }

  #finish(message: Message): void {
    const { name, fate, atMs } = message
    check(!fate, 'done twice', `done is stored for ${name}, which is ${fate}`)
    const index = this.sent.indexOf(message)
    check(index >= 0, 'phantom', `done is stored for ${name}, which is not`)
    const first = this.sent.slice(0, index).find((it) => this.isOpen(it) && isOrdered(it, message))
    check(!first, 'key order', `${name} is done before ${first?.name}`)
    message.fate = 'done'
    this.#count(atMs === undefined ? 'finished messages' : 'finished timers')
  }
}
