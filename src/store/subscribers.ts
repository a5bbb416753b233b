/** Registers a store's subscribers as named readers, and starts and ends their deliveries. */
import { LogError } from '../log/index.ts'
import { DISPUTE } from '../machine/index.ts'
import type { ReaderPosition, Retention } from '../machine/index.ts'
import type { SubscribeOptions, Subscriber, Subscription } from './contracts.ts'
import { Delivery } from './delivery.ts'
import type { DeliveryStart } from './delivery.ts'
import { closed, invalid } from './errors.ts'
import { hasEventsFrom, offsetAfter } from './feed.ts'
import { offsetOf } from './format.ts'
import type { StoreContext } from './host.ts'
import { checkSubscriber, refuseUnknown } from './settings.ts'
import type { AnyTables } from './view.ts'

/** In records. An opening warns of a subscriber that it does not run, and that is further behind. */
const ABANDONED_LAG = 100_000

/** Those of all instances, as far as this one knows. */
export function storedSubscribers({ retention }: StoreContext): ReaderPosition[] {
  return [...(retention?.storage.table.readers.values() ?? [])].filter((it) => it.name !== DISPUTE)
}

/** Its calls reject with LogError. */
export class Subscribers {
  readonly #context: StoreContext
  /** Null while it starts. */
  readonly #deliveries = new Map<string, Delivery | null>()
  #isClosed = false

  constructor(context: StoreContext) {
    this.#context = context
  }

  get #retention(): Retention {
    const { retention, settings } = this.#context
    if (retention !== null) return retention
    throw invalid(
      `subscribe to ${settings.label}`,
      'a directory that is opened with readOnly cannot keep transactions. Subscribe in the program that writes it',
    )
  }

  /** A writer knows the stored positions already, so only a new subscriber costs it a request. */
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
      starts.push({ name, handler, offset: reader.offset })
    }
    if (!isReadOnly) this.#warnOfOthers(known, hasNew)
    for (const start of starts) this.#start(start)
  }

  async subscribe(
    name: string,
    handler: Subscriber<AnyTables>,
    options: SubscribeOptions | undefined,
  ): Promise<Subscription> {
    const action = `start the subscriber '${name}'`
    const retention = this.#retention
    checkSubscriber(name, handler)
    refuseUnknown(action, options ?? {}, { after: true })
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
      // It holds the log first. So a projection that must begin again may take any time for that.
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
    refuseUnknown(action, options, { force: true })
    if (options.force !== true && (await this.#hasWaitingEvents(name))) {
      const message = `Cannot ${action}: it has not handled all events. Run it under this name until it has, or give them up with { force: true }`
      throw new LogError('BUSY', message)
    }
    await this.#deliveries.get(name)?.close()
    return this.#context.machine.removeReader(name)
  }

  /** It never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(
      Array.from(this.#deliveries.values(), async (it) => it?.close({ catchesUp: true })),
    )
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
    return delivery
  }

  /** @param hasNew a subscriber may have been renamed, so even one waiting transaction matters */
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
