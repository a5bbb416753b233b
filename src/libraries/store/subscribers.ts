/**
 * Starts, ends and removes a store's subscribers. Each is stored as a named reader of the log, which
 * keeps the log from being trimmed past it, and runs as a `Delivery` in each instance that has it.
 *
 * A declared subscriber comes from the option `subscribers`, and goes on where its reader is. A
 * projection comes from `subscribe`, and goes on from the position that its own database has stored.
 */
import { LogError } from '#storage/log'
import { checkOptions, DISPUTE } from '#libraries/state-machine'
import type { EraseOptions, ReaderPosition, Retention } from '#libraries/state-machine'
import type { SubscribeOptions, Subscriber, Subscription } from './contracts.ts'
import { Delivery } from './delivery.ts'
import type { DeliveryStart } from './delivery.ts'
import { closed, invalid } from './errors.ts'
import { hasEventsFrom, offsetAfter, transactionsEnd } from './feed.ts'
import { offsetOf } from './format.ts'
import type { StoreContext } from './host.ts'
import { LagWatch } from './lag-watch.ts'
import { checkSubscriber } from './settings.ts'
import type { AnyTables } from './view.ts'

/** An opening warns of an undeclared subscriber that is more than this many records behind. */
const ABANDONED_LAG = 100_000

/** The subscribers of all instances, as this one last read them from the log's storage. */
export function storedSubscribers({ retention }: StoreContext): ReaderPosition[] {
  return [...(retention?.storage.table.readers.values() ?? [])].filter((it) => it.name !== DISPUTE)
}

/** False for Highwater's own readers: that of a dispute, and `queue:NAME` of a queue on this log. */
function isSubscriber(readerName: string): boolean {
  return readerName !== DISPUTE && !readerName.includes(':')
}

/** Its calls reject with LogError. */
export class Subscribers {
  readonly #context: StoreContext
  /** By the subscriber's name. Null reserves the name while `subscribe` looks for its position. */
  readonly #deliveries = new Map<string, Delivery | null>()
  readonly #lagWatch: LagWatch
  #isClosed = false

  constructor(context: StoreContext) {
    this.#context = context
    this.#lagWatch = new LagWatch(context, (offset) => this.#findBehind(offset))
  }

  get #retention(): Retention {
    const { retention, settings } = this.#context
    if (retention !== null) return retention
    throw invalid(
      `subscribe to ${settings.label}`,
      'a directory that is opened with readOnly cannot keep transactions. Subscribe in the program that writes it',
    )
  }

  /**
   * Starts the subscribers of the option `subscribers`. A new one is stored at the log's end.
   *
   * A writer's opening has read the stored readers, and has moved back any that lay beyond the log's
   * end, as after a restore. A read-only opening has not, so it registers each subscriber again.
   */
  async startDeclared(): Promise<void> {
    const { subscribers, isReadOnly } = this.#context.settings
    const known = storedSubscribers(this.#context)
    const starts: DeliveryStart[] = []
    let hasNew = false
    for (const [name, handler] of subscribers) {
      let reader = known.find((it) => it.name === name)
      hasNew ||= reader === undefined
      if (reader === undefined || isReadOnly)
        reader = await this.#retention.register(name, (stored, { end }) =>
          Math.min(stored ?? end, end),
        )
      const { offset, handledLast } = reader
      starts.push({ name, handler, offset, ...(handledLast !== undefined && { handledLast }) })
    }
    if (!isReadOnly) this.#warnOfOthers(known, hasNew)
    if (!isReadOnly && known.length > 0) this.#lagWatch.start()
    for (const start of starts) this.#start(start)
  }

  /** Starts a projection. */
  async subscribe(
    name: string,
    handler: Subscriber<AnyTables>,
    options: SubscribeOptions | undefined,
  ): Promise<Subscription> {
    const action = `start the subscriber '${name}'`
    const retention = this.#retention
    checkSubscriber(name, handler)
    checkOptions(action, options, { after: true })
    const given = options?.after
    const readPosition = async (): Promise<string> => {
      const position = (typeof given === 'function' ? await given() : given) ?? ''
      if (position === '' || !Number.isNaN(offsetOf(position))) return position
      throw invalid(
        action,
        'after gives no position. Store the whole string that the store has given you',
      )
    }
    const after = await readPosition()
    if (this.#deliveries.has(name) && this.#deliveries.get(name)?.isStopped !== true)
      throw new LogError('BUSY', `Cannot ${action}: this instance runs it already`)
    this.#deliveries.set(name, null)
    try {
      // Stop the trimming before the position is checked. If the log lacks it, the program copies all
      // rows and subscribes again, and the log keeps the later transactions however long that takes.
      await retention.register(name, (stored = 0, { start, end }) =>
        Math.min(Math.max(stored, start), end),
      )
      const offset = await offsetAfter(this.#context, after)
      await retention.register(name, () => offset)
      const delivery = this.#start({
        name,
        handler,
        offset,
        after,
        ...(typeof given === 'function' && { readPosition }),
      })
      return { close: () => delivery.close(), [Symbol.asyncDispose]: () => delivery.close() }
    } catch (error) {
      this.#deliveries.delete(name)
      throw error
    }
  }

  async remove(name: string, options: { readonly force?: boolean | undefined }): Promise<boolean> {
    const action = `remove the subscriber '${name}'`
    checkOptions(action, options, { force: true })
    const { force = false } = options
    if (typeof force !== 'boolean')
      throw invalid(action, `force is ${typeof force}, need true or false`)
    if (!force && (await this.#hasWaitingEvents(name))) {
      const message = `Cannot ${action}: it has not handled all events. Run it under this name until it has, or give them up with { force: true }`
      throw new LogError('BUSY', message)
    }
    await this.#deliveries.get(name)?.close()
    return this.#context.machine.removeReader(name)
  }

  /**
   * For an erasure: waits up to `waitMs` until the subscribers of all instances have handled the
   * transactions so far. Unless forced, it rejects with BUSY if one has not.
   */
  async awaitCaughtUp(options: EraseOptions): Promise<void> {
    const { machine, settings } = this.#context
    await machine.sync()
    const storeOwnProgress = async (): Promise<void> => {
      if (this.#isClosed || options.signal?.aborted) throw closed(settings.label)
      await Promise.all(this.#running.map((it) => it.storeProgress()))
    }
    const end = transactionsEnd(this.#context)
    await this.#retention.awaitErasable(end, options, storeOwnProgress, isSubscriber)
  }

  /** Gives the subscribers up to 5 s to catch up, and ends them. It never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#lagWatch.close()
    await Promise.all(
      Array.from(this.#deliveries.values(), async (it) => it?.close({ catchesUp: true })),
    )
  }

  get #running(): Delivery[] {
    return [...this.#deliveries.values()].filter((it): it is Delivery => it?.isStopped === false)
  }

  /** Judges a subscriber that runs here by its own progress. A writer also judges all others. */
  async #findBehind(offset: number): Promise<string[]> {
    const { machine, settings } = this.#context
    const othersBehind = (): string[] =>
      (settings.isReadOnly ? [] : storedSubscribers(this.#context))
        .filter((it) => it.offset < offset && isSubscriber(it.name))
        .map((it) => it.name)
        .filter((name) => !this.#running.some((it) => it.name === name))
    // Another instance may have stored progress since this one last read the readers.
    if (othersBehind().length > 0) await machine.readers()
    const ownBehind = this.#running.filter((it) => it.offset < offset).map((it) => it.name)
    return [...othersBehind(), ...ownBehind]
  }

  async #hasWaitingEvents(name: string): Promise<boolean> {
    const reader = (await this.#context.machine.readers()).find((it) => it.name === name)
    if (reader === undefined) return false
    const offset = Math.max(reader.offset, this.#deliveries.get(name)?.offset ?? 0)
    return hasEventsFrom(this.#context, offset)
  }

  #start(start: DeliveryStart): Delivery {
    if (this.#isClosed) throw closed(this.#context.settings.label)
    const delivery = new Delivery(this.#context, this.#retention, start)
    this.#deliveries.set(start.name, delivery)
    this.#retention.usedNames.add(start.name)
    this.#lagWatch.start()
    return delivery
  }

  /**
   * Warns of stored subscribers that this program does not declare, if they are far behind.
   *
   * @param hasNew the program declares a new name, so it may have renamed one. Then it warns of all
   */
  #warnOfOthers(known: readonly ReaderPosition[], hasNew: boolean): void {
    const { machine, settings, report } = this.#context
    for (const { name, offset } of known) {
      const lag = machine.appliedEnd - offset
      if (settings.subscribers.has(name) || (lag <= ABANDONED_LAG && !hasNew)) continue
      const message = `This program does not declare the subscriber '${name}' of ${settings.label}, which is ${Math.max(0, lag)} records behind. A subscriber with a new name does not get those. Unless it runs elsewhere or as a projection, the log grows: let it finish, and call removeSubscriber('${name}')`
      report({ level: 'warn', event: 'log.subscriber.missing', message })
    }
  }
}
