/**
 * The registers of `replicated-log.ts`, in a state machine or in a store. As a program, it checks a
 * store's bookings:
 *
 *     node test/soak/replicated-log-registers.ts BROKERS LOG
 */
import { deepStrictEqual } from 'node:assert/strict'

import { LogError, openStateMachine, openStore } from '#libraries/replicated-log/package'
import type { Outbox, TableReader } from '#libraries/replicated-log/package'
import { eventually } from '../harness/eventually.ts'
import type { Register } from './replicated-log-history.ts'

export interface RegisterOptions {
  readonly brokers: string
  readonly log: string
  readonly usesIfEnd: boolean
}

export interface Registers {
  /** Of all processes, as far as this one knows. */
  writeCount(): number
  /** Resolves with what it has replaced. Each value is unique. */
  write(key: number, value: string): Promise<Register>
  read(keys: readonly number[]): Promise<readonly Register[]>
  close(): Promise<void>
}

export const SUBJECTS = { machine: inMachine, store: inStore }

const EMPTY: Register = { value: '', writes: 0 }
/** The timeout is shorter than some outages, so that calls fail. */
const SETTINGS = { timeoutMs: 4_000, snapshotBytes: 16 * 1024 }

export function checkExpected(error: unknown): asserts error is LogError {
  const codes = ['UNAVAILABLE', 'CONFLICT', 'OUT_OF_RANGE']
  if (!(error instanceof LogError && codes.includes(error.code))) throw error
}

async function inMachine({ brokers, log, usesIfEnd }: RegisterOptions): Promise<Registers> {
  const machine = await openStateMachine(log, {
    ...SETTINGS,
    brokers,
    initial: (): Record<number, Register> => ({}),
    apply(state, { key, value }: { key: number; value: string }): Register {
      const before = state[key] ?? EMPTY
      state[key] = { value, writes: before.writes + 1 }
      return before
    },
  })
  return {
    writeCount: () => machine.appliedEnd,
    write(key, value) {
      const ifEnd = usesIfEnd && Math.random() < 0.05 ? machine.appliedEnd : undefined
      return machine.commit({ key, value }, { ifEnd })
    },
    read: (keys) => machine.sync().then(() => keys.map((key) => machine.state[key] ?? EMPTY)),
    close: () => machine.close(),
  }
}

/** A register has a row in each, so half a transaction would show. */
type Tables = { values: string; writes: number; booked: number; bookings: Outbox<number> }

/** Each write sends its register's key, and `done` counts the messages of each. */
function openRegisters(brokers: string, log: string) {
  return openStore<Tables>(log, {
    ...SETTINGS,
    brokers,
    tables: ['values', 'writes', 'booked'],
    outboxes: {
      bookings: {
        concurrency: 20,
        handle() {},
        done(tx, _, { value }) {
          for (const key of [`${value}`, 'all'])
            tx.set('booked', key, (tx.get('booked', key) ?? 0) + 1)
        },
      },
    },
  })
}

/** Handles what is left, and throws unless each write was booked once. Returns what to say. */
async function checkBookings(brokers: string, log: string): Promise<string> {
  await using store = await eventually(
    'the store to open',
    () => openRegisters(brokers, log),
    180_000,
  )
  const isEmpty = () => store.read((view) => view.count('bookings') === 0 || undefined)
  await eventually('an empty outbox', isEmpty, 180_000)
  return store.read((view) => {
    deepStrictEqual(view.list('booked'), view.list('writes'))
    return `done has booked each of ${view.get('booked', 'all')} writes once`
  })
}

function registerIn(view: TableReader<Tables>, key: number): Register {
  return { value: view.get('values', `${key}`) ?? '', writes: view.get('writes', `${key}`) ?? 0 }
}

/** Half of the writes have an id, and half of the reads are transactions. */
async function inStore({ brokers, log }: RegisterOptions): Promise<Registers> {
  const store = await openRegisters(brokers, log)
  const replace = (key: number, value: string, options = {}): Promise<Register> =>
    store.transact((tx) => {
      const before = registerIn(tx, key)
      tx.set('values', `${key}`, value)
      tx.set('writes', `${key}`, before.writes + 1)
      tx.set('writes', 'all', (tx.get('writes', 'all') ?? 0) + 1)
      tx.send('bookings', key)
      return before
    }, options)
  return {
    writeCount: () => store.read((view) => view.get('writes', 'all') ?? 0),
    async write(key, value) {
      if (Math.random() < 0.5) return replace(key, value)
      // It is repeated after each failure, and when a tenth of the answers get lost.
      for (;;) {
        const before = await replace(key, value, { id: value, request: key }).catch(checkExpected)
        if (before && Math.random() < 0.9) return before
      }
    },
    read(keys) {
      const all = (view: TableReader<Tables>) => keys.map((key) => registerIn(view, key))
      return Math.random() < 0.5 ? store.transact(all) : store.sync().then(() => store.read(all))
    },
    close: () => store.close(),
  }
}

if (import.meta.main) {
  const [brokers = '', log = ''] = process.argv.slice(2)
  console.log(await checkBookings(brokers, log))
}
