/** What results promise to callers and readers, on each place where a state machine can live. */
import { expect } from 'vitest'
import type { AnyStateMachine, ChangeWithResult, LogEvent } from '#libraries/embedded-log'
import { allOf } from './history-suite.fixture.ts'
import { expectRefusal } from './versions-suite.fixture.ts'

interface Credit {
  account: { cents: number }
}
type Machine = AnyStateMachine<Credit, number, Credit, number> & {
  readonly log: { readonly start: number }
}

/** One new log. */
export interface ResultsSetup {
  /** Opens {@link CREDIT}. */
  open(options?: object): Promise<Machine>
  readonly events: readonly LogEvent[]
  snapshotOffsets(): Promise<number[]>
}

/** Its result has a live part of the state. */
export const CREDIT = {
  version: 1,
  initial: (): Credit => ({ account: { cents: 100 } }),
  apply: ({ account }: Credit, cents: number): Credit => {
    account.cents -= cents
    return { account }
  },
}
const chargeTwice = (state: Credit, cents: number): Credit => CREDIT.apply(state, 2 * cents)
const V2 = { version: 2, previous: CREDIT, apply: chargeTwice }
export const RESULTS = { results: true } as const

/** Charges one cent so often, with a snapshot after every second time. */
export async function charge(machine: Machine, count: number): Promise<void> {
  for (let index = 1; index <= count; index++) {
    await machine.commit(1)
    if (index % 2 === 0) await machine.snapshot()
  }
}

export async function balancesOf(
  changes: AsyncIterable<ChangeWithResult<number, Credit>>,
): Promise<number[]> {
  return (await allOf(changes)).map(({ result }) => result.account.cents)
}

/** Opens the reader 'ledger', acknowledges the changes below `offsetEnd`, and gives all that it got. */
export async function readLedger(machine: Machine, offsetEnd = 0): Promise<number[]> {
  const reader = await machine.openReader('ledger', RESULTS)
  try {
    const balances = await balancesOf(reader.changes())
    if (offsetEnd > 0) reader.ack(offsetEnd - 1)
    return balances
  } finally {
    await reader.close()
  }
}

const chargeAtOnce = (machine: Machine): Promise<Credit[]> =>
  Promise.all([10, 10, 10].map((cents) => machine.commit(cents)))

export const RESULT_STORIES: Readonly<Record<string, (place: ResultsSetup) => Promise<void>>> = {
  async 'gives each caller a copy of its result, unless copyResults is false'(place) {
    const machine = await place.open()
    const results = await chargeAtOnce(machine)
    expect(results.map(({ account }) => account.cents)).toEqual([90, 80, 70])
    for (const { account } of results) account.cents = 999
    expect(machine.state.account.cents).toBe(70)
    await machine.close()
    const plain = await place.open({ copyResults: false })
    expect((await plain.commit(0)).account).toBe(plain.state.account)
  },

  async 'gives a caller the very constant that apply has returned'(place) {
    const [refused, invalid] = [{ error: 'no credit' }, Object.freeze({ error: 'invalid' })]
    const apply = (state: Credit, cents: number) =>
      cents < 0 ? invalid : cents > state.account.cents ? refused : CREDIT.apply(state, cents)
    const machine = await place.open({ apply })
    await Promise.all(Array.from({ length: 30 }, () => machine.commit(1)))
    for (const cents of [400, 500]) expect(await machine.commit(cents)).toBe(refused)
    expect(await machine.commit(-1)).toBe(invalid)
    await machine.close()
    expect(await (await place.open({ apply, copyResults: true })).commit(-1)).toBe(invalid)
  },

  async 'copies an instance of a class that holds a part of the state, or is one'(place) {
    class Account {
      cents = 100
    }
    class Receipt {
      readonly account: Account
      constructor(account: Account) {
        this.account = account
      }
    }
    const stateFormat = {
      encode: ({ account }: Credit) => String(account.cents),
      decode: (cents: Buffer) => ({ account: Object.assign(new Account(), { cents: +cents }) }),
    }
    const soldOut = Object.assign(new Error('sold out'), { codes: [409] })
    const apply = (state: Credit, cents: number) =>
      cents === 0 ? soldOut : new Receipt(CREDIT.apply(state, cents).account)
    const initial = () => ({ account: new Account() })
    const machine = await place.open({ initial, apply, stateFormat })
    const expected = [90, 80, 70].map(
      (cents) => new Receipt(Object.assign(new Account(), { cents })),
    )
    expect(await chargeAtOnce(machine)).toStrictEqual(expected)
    expect(await balancesOf(machine.changes(RESULTS))).toEqual([90, 80, 70])
    expect(await machine.commit(0)).toBe(soldOut)
  },

  async 'copies an instance that apply keeps in a state of the default format'(place) {
    class Account {
      cents = 100
    }
    const apply = (state: Credit, cents: number) => {
      if (!(state.account instanceof Account)) state.account = new Account()
      return CREDIT.apply(state, cents)
    }
    const machine = await place.open({ apply })
    const results = await chargeAtOnce(machine)
    expect(results.map(({ account }) => account.cents)).toEqual([90, 80, 70])
    for (const { account } of results) account.cents = 999
    expect(machine.state.account.cents).toBe(70)
  },

  async 'rejects each call whose result cannot be copied, and goes on, as its readers do'(place) {
    class Statement {
      readonly #account: Credit['account']
      constructor(account: Credit['account']) {
        this.#account = account
      }
      get cents(): number {
        return this.#account.cents
      }
    }
    const apply = (state: Credit, cents: number) => ({
      account: new Statement(CREDIT.apply(state, cents).account),
    })
    const machine = await place.open({ apply })
    for (const cents of [10, 10])
      await expect(machine.commit(cents)).rejects.toMatchObject({
        code: 'INVALID',
        mayBeStored: true,
        message: expect.stringMatching(/Statement.*change is stored.*copyResults: false/) as string,
      })
    const balances: number[] = []
    for await (const { result } of machine.changes(RESULTS)) balances.push(result.account.cents)
    expect([machine.state.account.cents, balances]).toEqual([80, [90, 80]])
    await machine.close()
    const plain = await place.open({ apply, copyResults: false })
    expect((await plain.commit(10)).account.cents).toBe(70)
  },

  async 'gives readers the results of all versions, while it keeps all changes'(place) {
    const old = await place.open({ keepChangesMs: Infinity })
    await charge(old, 3)
    await old.close()
    const machine = await place.open(V2)
    await charge(machine, 5)
    expect(await balancesOf(machine.changes(RESULTS))).toEqual([99, 98, 97, 95, 93, 91, 89, 87])
    expect(await balancesOf(machine.changes({ ...RESULTS, from: 7 }))).toEqual([89, 87])
    const readOnly = await place.open({ ...V2, readOnly: true })
    for (const from of [0, 3, 7])
      expect(await allOf(readOnly.changes({ ...RESULTS, from }))).toEqual(
        await allOf(machine.changes({ ...RESULTS, from })),
      )
    await machine.close()
    const lacking = await place.open({ ...V2, previous: undefined })
    await expectRefusal(readLedger(lacking), 'INVALID', /Pass version 1 in the option previous/)
    await charge(lacking, 1)
    await lacking.close()
    expect(await readLedger(await place.open(V2))).toHaveLength(9)
  },

  async 'needs no previous for a reader that has passed its changes'(place) {
    const old = await place.open()
    await charge(old, 1)
    await readLedger(old, 1)
    await old.close()
    await (await place.open(V2)).close()
    const machine = await place.open({ ...V2, previous: undefined })
    await charge(machine, 4)
    expect(await readLedger(machine)).toEqual([97, 95, 93, 91])
  },

  async 'keeps the snapshot before a reader with results, until that no longer asks'(place) {
    const first = await place.open()
    await charge(first, 4)
    await (await first.openReader('ledger')).close()
    expect(await readLedger(first, 3)).toEqual([97, 96])
    await (await first.openReader('ledger')).close()
    await first.close()
    const machine = await place.open()
    await charge(machine, 6)
    expect([machine.log.start, await place.snapshotOffsets()]).toEqual([2, [2, 4, 6, 8, 10]])
    expect(await machine.readers()).toEqual([
      { name: 'ledger', offset: 3, lag: 7, isLost: false, results: true },
    ])
    expect(await readLedger(machine, 7)).toEqual([96, 95, 94, 93, 92, 91, 90])
    await charge(machine, 2)
    expect([machine.log.start, await place.snapshotOffsets()]).toEqual([6, [6, 8, 10, 12]])
    await (await machine.openReader('ledger', { results: false })).close()
    await charge(machine, 2)
    expect(machine.log.start).toBe(7)
    expect(await place.snapshotOffsets()).not.toContain(10)
  },

  async 'replays only from the last snapshot, and only for those who ask'(place) {
    const applied: number[] = []
    const apply = (state: Credit, cents: number, offset: number): Credit => {
      applied.push(offset)
      return CREDIT.apply(state, cents)
    }
    const machine = await place.open({ apply, keepChangesMs: Infinity })
    await readLedger(machine)
    await charge(machine, 10)
    await readLedger(machine, 5)
    await charge(machine, 2)
    applied.length = 0
    expect((await allOf(machine.changes()))[0]).not.toHaveProperty('result')
    const reader = await machine.openReader('ledger', RESULTS)
    // Each poll goes on with the state of the last. The fourth repeats a change.
    const seen: number[] = []
    for (const isAcknowledged of [true, true, false, true]) {
      for await (const { offset, result } of reader.changes()) {
        seen.push(result.account.cents)
        result.account.cents = 0
        if (isAcknowledged) reader.ack(offset)
        break
      }
    }
    expect([seen, applied]).toEqual([
      [94, 93, 92, 92],
      [4, 5, 6, 7, 6, 7],
    ])
  },

  async 'names the first offset that has results, where reading begins by default'(place) {
    const machine = await place.open()
    await machine.commit(1)
    await (await machine.openReader('ledger', { from: 1 })).close()
    await charge(machine, 4)
    expect(machine.log.start).toBe(1)
    const where = /they begin at offset 3.*after: \{ offset: 2 \}/
    await expectRefusal(readLedger(machine), 'OUT_OF_RANGE', where)
    for (const from of [0, 2]) {
      await expectRefusal(allOf(machine.changes({ ...RESULTS, from })), 'OUT_OF_RANGE', where)
      await expectRefusal(machine.openReader('new', { ...RESULTS, from }), 'OUT_OF_RANGE', where)
    }
    for (const changes of [
      machine.changes(RESULTS),
      machine.changes({ ...RESULTS, from: new Date(0) }),
      (await machine.openReader('new', RESULTS)).changes(),
      (await machine.openReader('ledger', { ...RESULTS, after: { offset: 2 } })).changes(),
    ])
      expect(await balancesOf(changes)).toEqual([96, 95])
    await expectRefusal(machine.openReader('x', { results: 1 as never }), 'INVALID', /true or/)
  },

  async 'holds no snapshot for a reader beyond readerLagMax'(place) {
    const machine = await place.open({ readerLagMax: 4 })
    await readLedger(machine)
    await charge(machine, 8)
    expect(await place.snapshotOffsets()).toEqual([6, 8])
    expect(await machine.readers()).toMatchObject([{ isLost: true }])
  },

  async 'fails only the reader whose replay differs from a snapshot, or throws'(place) {
    const first = await place.open({ keepChangesMs: Infinity })
    await charge(first, 2)
    await first.close()
    const throwing = await place.open({ apply: () => expect.fail('a bug') })
    await expectRefusal(readLedger(throwing), 'FAILED', /offset 0.*a bug/)
    expect(throwing.state.account.cents).toBe(98)
    await throwing.close()
    const edited = await place.open({ apply: chargeTwice })
    for (let run = 0; run < 2; run++) {
      const reader = await edited.openReader('ledger', RESULTS)
      const readAll = async (): Promise<void> => {
        for await (const { offset } of reader.changes()) reader.ack(offset)
      }
      await expectRefusal(readAll(), 'DIVERGED', /snapshot at offset 2.*after: \{ offset: 1 \}/)
      await reader.close()
    }
    await edited.commit(1)
    const moved = await edited.openReader('ledger', { ...RESULTS, after: { offset: 1 } })
    expect(await balancesOf(moved.changes())).toEqual([96])
  },

  async 'passes over a skipped change in the replay too'(place) {
    const first = await place.open({ keepChangesMs: Infinity })
    for (const cents of [1, 50, 2]) await first.commit(cents)
    await first.close()
    expect(await readLedger(await place.open({ skip: [1] }))).toEqual([99, 97])
  },

  async 'erases the snapshots of a reader that has caught up, which goes on'(place) {
    const machine = await place.open()
    const reader = await machine.openReader('ledger', RESULTS)
    await charge(machine, 7)
    await expectRefusal(machine.erase({ waitMs: 0 }), 'BUSY', /'ledger' has not passed/)
    const changes = reader.changes({ follow: true })
    for (let offset = 0; offset < 7; offset++)
      reader.ack((await changes.next()).value?.offset ?? -1)
    await machine.erase()
    expect([machine.log.start, await place.snapshotOffsets()]).toEqual([7, [7]])
    await machine.commit(3)
    expect((await changes.next()).value?.result.account.cents).toBe(90)
    await machine.close()
    expect(await readLedger(await place.open())).toEqual([90])
  },

  async 'ends an erasure that waits for a reader when the machine closes'(place) {
    const machine = await place.open()
    await readLedger(machine)
    await charge(machine, 1)
    const refused = expectRefusal(machine.erase({ waitMs: Infinity }), 'CLOSED', /closed/)
    // By the time that this one gives up, the first is waiting.
    await expectRefusal(machine.erase({ waitMs: 500 }), 'BUSY', /'ledger' has not passed/)
    await machine.close()
    await refused
  },
}
