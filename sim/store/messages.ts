/**
 * The model of the outboxes. Each state of `model.ts` has the messages that wait in it: a run adds those
 * that it sends, and a run of `done` removes one.
 *
 * A discard, and a deletion without `done`, run no function, so the model cannot tell where they lie in
 * the history. It lets such a message vanish at any moment. The next run goes on without it.
 */
import type { TableReader } from '#libraries/embedded-log'
import { check, checkEqual } from './checks.ts'
import type { Note, Tables } from './tables.ts'

/** `mails` has a concurrency of 1, and `payouts` a greater one. */
export const OUTBOXES = ['mails', 'payouts'] as const
export type OutboxName = (typeof OUTBOXES)[number]

export interface Message {
  readonly outbox: OutboxName
  readonly key: string
  readonly id: string
  readonly sequence: number
  readonly value: Note
  /** Its sender has a `done` for this outbox. */
  readonly needsDone: boolean
  /** A handler has returned for it in a program that has no `done`, before any with one had opened. */
  isHandledWithoutDone?: boolean
  /** When a program was first told that it no longer waits. */
  goneMs?: number
}

/** Of one id. A request that is applied again after its id has expired sends the same ids again. */
interface Discards {
  /** Those that have begun, and are not known to have removed nothing. */
  possible: number
  confirmed: number
}

/** As `list` gives them. */
export function rowsOf(messages: readonly Message[], outbox: OutboxName) {
  return messages
    .filter((it) => it.outbox === outbox)
    .map(({ key, id, sequence, value }) => ({ key, id, sequence, value }))
}

/** @param sinceMs when the call began that has found these messages */
export function checkNoneIsBack(messages: readonly Message[], sinceMs: number): void {
  for (const { id, goneMs = Infinity } of messages)
    check(goneMs >= sinceMs, 'message is back', `${id} waits, and was gone at ${goneMs} ms`)
}

export class Messages {
  /** The outboxes that a program with a `done` has begun to open, and those that one has opened. */
  readonly mayNeedDone = new Set<OutboxName>()
  readonly needDone = new Set<OutboxName>()
  readonly #discards = new Map<string, Discards>()
  readonly #idsBySource = new Map<string, string>()
  readonly #ids = new Set<string>()

  mayVanish({
    id,
    isHandledWithoutDone = false,
  }: Pick<Message, 'id' | 'isHandledWithoutDone'>): boolean {
    return isHandledWithoutDone || (this.#discards.get(id)?.possible ?? 0) > 0
  }

  discardsOf(id: string): Discards {
    const discards = this.#discards.get(id) ?? { possible: 0, confirmed: 0 }
    this.#discards.set(id, discards)
    return discards
  }

  /**
   * Checks the outboxes that a program declares, and returns the messages that have not vanished.
   *
   * @param finished the message whose `done` has this view. It is returned, whether it is listed or not
   */
  found(
    view: TableReader<Tables>,
    declared: readonly OutboxName[],
    waiting: readonly Message[],
    finished?: Message,
  ): readonly Message[] {
    let left = waiting
    for (const outbox of declared) {
      const rows = view.list(outbox)
      const keys = new Set(rows.map(({ key }) => key))
      const isListed = (it: Message): boolean => it.outbox !== outbox || keys.has(it.key)
      for (const message of left.filter((it) => !isListed(it) && it !== finished))
        check(this.mayVanish(message), 'lost message', `${message.id} is not in ${outbox}`)
      checkEqual('messages', rows, rowsOf(left.filter(isListed), outbox))
      checkEqual('messages', view.count(outbox), rows.length)
      left = left.filter((it) => isListed(it) || it === finished)
    }
    return left
  }

  /** @param source all on which the id may depend */
  identified(id: string, source: string): void {
    const known = this.#idsBySource.get(source)
    if (known !== undefined) return checkEqual('message id', id, known)
    check(/^[0-9a-f]{32}$/.test(id) && !this.#ids.has(id), 'message id', `${source} has ${id}`)
    this.#idsBySource.set(source, id)
    this.#ids.add(id)
  }

  /** Of the durable messages, none was both discarded and given to `done`, or discarded twice. */
  checkDiscards(sent: readonly { id: string }[], done: readonly { id: string }[]): void {
    for (const [id, { confirmed }] of this.#discards) {
      const sentCount = sent.filter((it) => it.id === id).length
      const doneCount = done.filter((it) => it.id === id).length
      const problem = `${id} was sent ${sentCount} times, done ${doneCount} and discarded ${confirmed}`
      check(confirmed + doneCount <= sentCount, 'discard', problem)
    }
  }
}
