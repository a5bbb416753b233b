/**
 * An open store, on an embedded or a replicated log: implements the public interface
 * {@link AnyStore}, which documents the members.
 */
import { inMicrotask, within } from '#foundation/io'
import type { LogError } from '#storage/log'
import {
  abortable,
  checkOptions,
  disableWriteMethods,
  emitOrWarn,
  ERASE_OPTIONS,
} from '#libraries/state-machine'
import type { CallOptions } from '#libraries/state-machine'
import { Contention } from './contention.ts'
import type {
  AnyStore,
  InboxPosition,
  SeekOptions,
  StoreEraseOptions,
  StoreStats,
  StoreView,
  SubscribeOptions,
  Subscriber,
  Transaction,
  TransactOptions,
} from './contracts.ts'
import { closed, invalid, isNotWritable, missingStore } from './errors.ts'
import { STORE_VERSIONS } from './format.ts'
import type { StoreRecord } from './format.ts'
import { rulesOf } from './host.ts'
import type { StoreContext, StoreHost, StoreMachine } from './host.ts'
import { seek } from './inbox/seek.ts'
import { isMessageTable, isProgramTable } from './outbox/format.ts'
import type { Lease } from './outbox/lease.ts'
import { leasesFor, OpenedOutboxes } from './outbox/outboxes.ts'
import { Stopwatch } from './stopwatch.ts'
import { Subscribers } from './subscribers.ts'
import { refuseInTransaction } from './transaction.ts'
import { Transactor } from './transactor.ts'
import { readRows, refuseOptions } from './view.ts'
import type { AnyTables } from './view.ts'

/** On a cluster that cannot write, an opening waits no longer for the migration. */
const MIGRATION_WAIT_MS = 5000

const WRITE_METHODS = [
  'transact',
  'discard',
  'seek',
  'subscribers',
  'removeSubscriber',
  'snapshot',
  'erase',
]

export class OpenedStore implements AnyStore<AnyTables> {
  readonly log: StoreContext['log']
  readonly #context: StoreContext
  readonly #transactor: Transactor
  readonly #subscribers: Subscribers
  readonly #outboxes: OpenedOutboxes
  /** Set when it takes no more calls, which then fail with this. */
  #refusal: LogError | null = null
  #closing: Promise<void> | null = null

  private constructor(
    context: StoreContext,
    transactor: Transactor,
    leases: ReadonlyMap<string, Lease>,
  ) {
    this.log = context.log
    this.#context = context
    this.#transactor = transactor
    this.#subscribers = new Subscribers(context)
    this.#outboxes = new OpenedOutboxes(context, transactor, leases)
    if (context.settings.isReadOnly) disableWriteMethods(this, WRITE_METHODS)
  }

  /** Rejects with LogError. The package loads this file at the first call: see tools/lazy-store.ts. */
  static async open(host: StoreHost, signal?: AbortSignal): Promise<OpenedStore> {
    const contention = new Contention()
    const stopwatch = new Stopwatch(host.io.clock)
    const leases = leasesFor(host)
    const onApplied = (record: StoreRecord | null, isLost: boolean): void => {
      contention.onApplied(record, isLost)
      if (record === null || (record.elapsedMs !== undefined && !isLost)) stopwatch.restart()
    }
    const soon = (work: () => void): void => host.io.clock.soon(work)
    const rules = rulesOf(host.settings, onApplied, [...leases.values()], soon)
    const parts = await host.open(rules)
    // The writers that the replay has shown as waiting for their turn may have ended long ago.
    contention.line.length = 0
    const context: StoreContext = {
      ...host,
      ...parts,
      machine: parts.machine as StoreMachine,
      // What the listener throws must not interrupt a batch or a delivery.
      report: (event) => inMicrotask(() => emitOrWarn(event, host.onEvent)),
      fail: (error) => store.#fail(error),
    }
    const store: OpenedStore = new OpenedStore(
      context,
      new Transactor(context, contention, stopwatch),
      leases,
    )
    try {
      await abortable(signal, () => store.#start())
      return store
    } catch (error) {
      // An error from `close` must not mask this one.
      await store.close().catch(() => undefined)
      throw error
    }
  }

  transact<Result>(
    work: (tx: Transaction<AnyTables>) => Result,
    options: TransactOptions = {},
  ): Promise<Result> {
    // This throws and does not reject, because a transaction's function cannot await.
    refuseInTransaction('transact')
    try {
      this.#checkOpen()
      return this.#transactor.transact(work, options) as Promise<Result>
    } catch (error) {
      return Promise.reject(error)
    }
  }

  read<Result>(look: (view: StoreView<AnyTables>) => Result, options?: unknown): Result {
    refuseInTransaction('read')
    refuseOptions('read', options)
    this.#checkOpen()
    return readRows(this.#context.machine.state, this.#context.settings, look)
  }

  discard(outbox: string, id: string): Promise<boolean> {
    refuseInTransaction('discard')
    if (this.#refusal !== null) return Promise.reject(this.#refusal)
    return this.#outboxes.discard(outbox, id)
  }

  seek(topic: string, options: SeekOptions): Promise<InboxPosition[]> {
    refuseInTransaction('seek')
    if (this.#refusal !== null) return Promise.reject(this.#refusal)
    return seek(this.#context, this.#transactor, topic, options)
  }

  sync(options?: CallOptions): Promise<void> {
    return this.#context.machine.sync(options)
  }

  async subscribe(name: string, subscriber: Subscriber<AnyTables>, options: SubscribeOptions) {
    this.#checkOpen()
    return this.#subscribers.subscribe(name, subscriber, options)
  }

  subscribers() {
    return this.#context.machine.readers()
  }

  removeSubscriber(name: string, options = {}): Promise<boolean> {
    return this.#subscribers.remove(name, options)
  }

  stats(): StoreStats {
    const { sizeBytes, tables, answers } = this.#context.machine.state
    const { sizeBytesMax } = this.#context.settings
    let rowCount = 0
    for (const [name, { size }] of tables)
      if (isProgramTable(name) || isMessageTable(name)) rowCount += size
    return { sizeBytes, sizeBytesMax, rowCount, idCount: answers.count }
  }

  snapshot(options?: CallOptions): Promise<void> {
    return this.#context.machine.snapshot(options)
  }

  async erase(options: StoreEraseOptions): Promise<void> {
    this.#checkOpen()
    checkOptions('erase', options, { ...ERASE_OPTIONS, dropAnswers: true })
    const { dropAnswers, ...rest } = { ...options }
    if (typeof dropAnswers !== 'boolean')
      throw invalid(
        'erase',
        'it needs dropAnswers, because the remembered results and refusals may hold what you have deleted. With true they go, and a repeat of any earlier request rejects with ANSWER_ERASED. With false they stay',
      )
    await abortable(rest.signal, async () => this.#context.checkErasable?.())
    if (dropAnswers) {
      // A handler that gets a transaction again may repeat its own requests, and needs their answers.
      await abortable(rest.signal, () => this.#subscribers.awaitCaughtUp(rest))
      await abortable(rest.signal, () => this.#transactor.write(() => ({ dropAnswers })))
    }
    await this.#context.machine.erase(rest)
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    // A handler that is running may still read, and record what it has done.
    await Promise.all([this.#outboxes.close(), this.#subscribers.close()])
    this.#refusal ??= closed(this.#context.settings.label)
    await this.#transactor.close()
    await this.#context.machine.close()
  }

  #fail(error: LogError): void {
    if (this.#closing !== null) return
    this.#refusal = error
    // The program's own call of `close` gets that error.
    this.close().catch(() => undefined)
  }

  #checkOpen(): void {
    if (this.#refusal !== null) throw this.#refusal
  }

  async #start(): Promise<void> {
    const { machine, settings, io } = this.#context
    const isNew = (): boolean => machine.state.storeId === ''
    if (isNew() && !settings.mayCreate) throw missingStore(settings.name)
    if (isNew()) {
      const storeId = Buffer.from(io.entropy.randomBytes(16)).toString('hex')
      await this.#transactor.write(() => (isNew() ? { storeId } : null))
    }
    this.#checkOpen()
    this.#outboxes.checkNames()
    this.#warnOfRenamedTable()
    if (!settings.isReadOnly && machine.version === STORE_VERSIONS.first) await this.#tryMigration()
    await this.#outboxes.requireDone()
    await this.#subscribers.startDeclared()
    if (this.#closing === null) this.#outboxes.start()
  }

  /** If it fails, as on a full disk, the store can still be read, and each write tries it first. */
  async #tryMigration(): Promise<void> {
    const { machine, io, isShared } = this.#context
    const migration = machine.upgrade().catch((error: unknown) => {
      if (!isNotWritable(error)) throw error
    })
    await (isShared ? within(io.clock, MIGRATION_WAIT_MS, migration) : migration)
  }

  #warnOfRenamedTable(): void {
    const { machine, settings, report } = this.#context
    const { tables } = machine.state
    const empty = [...settings.tables].find((name) => !tables.has(name))
    const other = [...tables.keys()].find(
      (name) => isProgramTable(name) && !settings.tables.has(name),
    )
    if (empty === undefined || other === undefined) return
    const message = `The table '${empty}' of ${settings.label} is empty, and '${other}' has rows but is not in the option tables. A new name moves no rows`
    report({ level: 'warn', event: 'log.store.undeclared', message })
  }
}
