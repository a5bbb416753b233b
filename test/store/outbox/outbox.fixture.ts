/** A receiver whose handler the tests steer, and instances that have it. */
import type { SimProcess } from '#foundation/simulated'
import { ClusterClient } from '#client'
import { openReplicatedStore } from '#libraries/replicated-log'
import type { LogEvent } from '#libraries/state-machine'
import type {
  AnyStore,
  OutboxMessage,
  OutboxOptions,
} from '../../../src/libraries/store/contracts.ts'
import { add } from '../store-world.fixture.ts'
import type { StoreSetup, Tables, TestStore } from '../store-world.fixture.ts'

export type Mail = OutboxMessage<string>
export type MailOptions = OutboxOptions<Tables, string>

export class Receiver {
  /** Each call of the handler. */
  readonly calls: Mail[] = []
  /** What the handler does with each message. */
  answer: (mail: Mail) => unknown

  constructor(answer: (mail: Mail) => unknown = () => {}) {
    this.answer = answer
  }

  /** The values of the calls, in their order. */
  get values(): string {
    return this.calls.map(({ value }) => value).join('')
  }

  /** For `open`. Its `done` adds a cent to the account that the message names. */
  options(more: MailOptions = {}): { outboxes: { mails: MailOptions } } {
    const handle = (mail: Mail): unknown => {
      this.calls.push(mail)
      return this.answer(mail)
    }
    return {
      outboxes: { mails: { handle, done: (tx, _, { value }) => add(value, 1)(tx), ...more } },
    }
  }
}

export const SENDS_ONLY = { outboxes: { mails: {} } }

export function failing(): never {
  throw new Error('The receiver is down')
}

export function hanging(): Promise<never> {
  return new Promise(() => {})
}

/** Sends each letter in one transaction, and resolves with their ids. */
export function send(
  store: AnyStore<Tables>,
  letters: Iterable<string>,
): Promise<readonly string[]> {
  return store.transact((tx) => Array.from(letters, (it) => tx.send('mails', it)))
}

export function waitingIn(store: AnyStore<Tables>): string {
  return store.read((view) => view.list('mails').map(({ value }) => value)).join('')
}

/** What `done` has booked: each letter as often as its message was. */
export function bookedIn(store: AnyStore<Tables>): string {
  return store
    .read((view) => view.list('cents').map(({ key, value }) => key.repeat(value)))
    .join('')
}

/** An instance of the replicated store, in a process on a machine of its own. */
export async function openOn(
  { world }: StoreSetup,
  machine: string,
  options: Parameters<StoreSetup['open']>[0],
): Promise<{ store: TestStore; process: SimProcess }> {
  const process = world.machine(machine).process('program')
  const fetchJson = () => Promise.reject(new Error('A store needs no HTTP'))
  const client = new ClusterClient(
    { ...process.io, fetchJson },
    [{ host: 'm1', port: 9092 }],
    10_000,
    'test',
  )
  const onEvent = (event: LogEvent) => void world.events.push(event)
  const all = { tables: ['cents', 'things'] as const, onEvent, ...options }
  return { store: await openReplicatedStore<Tables>(client, 'log', all), process }
}
