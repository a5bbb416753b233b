/** One story runs on an embedded and on a replicated store, in simulated time. */
import { describe, vi } from 'vitest'
import type { Io } from '#foundation/io'
import { openStateMachine, openStore } from '#libraries/embedded-log'
import type { AnyStateMachine, AnyStore, LogEvent, Transaction } from '#libraries/embedded-log'
import { openReplicatedStore, ReplicatedMachine } from '#libraries/replicated-log'
import { defineBuiltIn } from '#libraries/state-machine'
import type { MachineOptions } from '#libraries/state-machine'
import type { InboxFunction, InboxOptions, Outbox, StoreSettings } from '#libraries/store'
import { openMachine as openEmbeddedMachine } from '../../src/libraries/embedded-log/machine/open.ts'
import { storeEarlierRecord } from '../../src/libraries/store/earlier-records.fixture.ts'
import type { EarlierRecord } from '../../src/libraries/store/earlier-records.fixture.ts'
import { actAsApacheKafka, LIST, LogWorld } from '../replicated-log/log-world.fixture.ts'
import type { List } from '../replicated-log/log-world.fixture.ts'

export interface Tables {
  cents: number
  things: unknown
  mails: Outbox<string>
  letters: Outbox<string>
}
export type Tx = Transaction<Tables>
export type TestStore = AnyStore<Tables> & {
  readonly log: { start: number; end: number; close(): Promise<void> }
}
type Options = Partial<StoreSettings<Tables>> & {
  readonly readOnly?: boolean
  readonly inboxes?: Record<string, InboxFunction<Tables> | InboxOptions<Tables>>
}

export interface StoreSetup {
  readonly world: LogWorld
  /** The program's. */
  readonly io: Io
  readonly open: (options?: Options, name?: string) => Promise<TestStore>
  readonly openMachine: (
    options?: Partial<MachineOptions<List, string, number>>,
  ) => Promise<AnyStateMachine<List, string, number>>
  /** In the store 'log'. An embedded one must be closed. */
  readonly storeEarlier: (record: EarlierRecord) => Promise<void>
  /** The names of the events so far. */
  readonly events: () => string[]
}

type Story = (place: StoreSetup) => Promise<void>

function shared(world: LogWorld) {
  const onEvent = (event: LogEvent) => void world.events.push(event)
  const events = () => world.events.filter((it) => it.level !== 'info').map((it) => it.event)
  return { events, defaults: { tables: ['cents', 'things'] as const, onEvent } }
}

export function embedded(story: Story): () => Promise<void> {
  return () => {
    const world = new LogWorld()
    const { events, defaults } = shared(world)
    const { io } = world.machine('host').process('program')
    const open: StoreSetup['open'] = async (options, name = 'log') =>
      (await openStore<Tables>(`/${name}`, {
        ...defaults,
        io,
        journalBytes: 0,
        ...options,
      })) as TestStore
    const openMachine: StoreSetup['openMachine'] = (options) =>
      openStateMachine('/log', { ...LIST, io, ...options })
    const storeEarlier: StoreSetup['storeEarlier'] = (record) =>
      storeEarlierRecord(
        (rules) => openEmbeddedMachine(defineBuiltIn('/log', rules), { io, journalBytes: 0 }),
        record,
      )
    return world.run(() => story({ world, io, open, openMachine, storeEarlier, events }))
  }
}

export function replicated(story: Story): () => Promise<void> {
  return LogWorld.with(1, (world) => {
    const { events, defaults } = shared(world)
    const open: StoreSetup['open'] = (options, name = 'log') =>
      openReplicatedStore<Tables>(world.client(), name, { ...defaults, ...options })
    const storeEarlier: StoreSetup['storeEarlier'] = (record) =>
      storeEarlierRecord(
        (rules) => ReplicatedMachine.openBuiltIn(world.client(), 'log', {}, rules),
        record,
      )
    const openMachine: StoreSetup['openMachine'] = (it) => world.openList(it)
    return story({ world, io: world.io, open, openMachine, storeEarlier, events })
  })
}

/** Its leader cannot check `ifEnd`. */
export function onApacheKafka(story: Story): () => Promise<void> {
  return replicated((place) => {
    actAsApacheKafka()
    return story(place).finally(() => vi.restoreAllMocks())
  })
}

export function onBothLogs(suite: (run: typeof embedded) => void): void {
  describe('an embedded store', () => suite(embedded))
  describe('a replicated store', { tags: 'ci' }, () => suite(replicated))
  describe('a store without conditional appends', { tags: 'long' }, () => suite(onApacheKafka))
}

/** Adds to an account, and returns its balance. */
export function add(name: string, cents: number): (tx: Tx) => number {
  return (tx) => {
    const sum = (tx.get('cents', name) ?? 0) + cents
    tx.set('cents', name, sum)
    return sum < 0 ? tx.refuse('insufficient funds') : sum
  }
}

export function centsOf(store: TestStore, name: string): number | undefined {
  return store.read((view) => view.get('cents', name))
}

/** The result, or else the error's code, with a `?` if it may be stored. */
export function answerOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch(
    (error: Error & { code?: string; mayBeStored?: boolean }) =>
      `${error.code ?? error.message}${error.mayBeStored ? '?' : ''}`,
  )
}
