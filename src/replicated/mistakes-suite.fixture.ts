/** Programs that bend a rule or have a bug, and their ways back. versions.test.ts runs it on both machines. */
import * as v from 'valibot'
import { expect } from 'vitest'
import { failureOf } from './log-world.fixture.ts'
import type { LogWorld } from './log-world.fixture.ts'
import { expectRefusal, run, V1, V2, WAITING } from './versions-suite.fixture.ts'
import type { Place } from './versions-suite.fixture.ts'

type Stories = Readonly<Record<string, (place: Place, world: LogWorld) => Promise<void>>>
type Table = Record<string, unknown>

/** A program without a version whose `decode` builds an index, through which `apply` pays. */
export function indexedAccounts(indent = 0) {
  type Accounts = Array<{ cents: number }>
  let index = new Map<number, Accounts[number]>()
  return {
    account: () => index.get(0),
    options: {
      initial: (): Accounts => [{ cents: 0 }],
      apply: (_: Accounts, cents: number) => ((index.get(0) as Accounts[number]).cents += cents),
      stateFormat: {
        encode: (accounts: Accounts) => JSON.stringify(accounts, null, indent),
        decode(bytes: Buffer) {
          const accounts = JSON.parse(String(bytes)) as Accounts
          index = new Map(accounts.entries())
          return accounts
        },
      },
    },
  }
}

class Plan {
  cents = 5
}

/** `apply` of version 1 puts what `spoil` returns into the state, and version 2 mends that. */
export function spoiledBy(spoil: (state: Table) => unknown, formats = {}) {
  const initial = (): Table => ({ plan: { cents: 5 }, tenants: Object.create(null) })
  const apply = (state: Table): void => void (state['north'] = spoil(state))
  const v1 = { version: 1, initial, apply, ...formats }
  const migrate = (state: Table): Table => Object.assign(state, { north: 0 })
  return { v1, v2: { version: 2, previous: v1, initial, migrate, apply() {} } }
}

function mends(spoil: (state: Table) => unknown) {
  return async (place: Place): Promise<void> => {
    const { v1, v2 } = spoiledBy(spoil)
    await run(place, v1, 1)
    const seen: unknown[] = []
    const migrate = (state: Table): Table => {
      seen.push(Reflect.getPrototypeOf(state['tenants'] as object), state['north'] === spoil(state))
      expect(state['north']).toStrictEqual(spoil(state))
      Object.assign(state['plan'] as object, { cents: 6 })
      return state
    }
    const waiting = await place.open({ ...v2, migrate, autoUpgrade: false })
    await expectRefusal(waiting.snapshot(), 'INVALID', /at north.*migrate of a new version/)
    await expectRefusal(waiting.upgrade(), 'INVALID', /at north.*migrate of version 2/)
    const live = waiting.state as Table
    expect([live['plan'], ...seen]).toEqual([{ cents: 5 }, null, live['north'] === spoil(live)])
    await waiting.close()
    expect((await place.check(v2)).state).toMatchObject({ north: 0 })
    await run(place, v2, 1, 'snapshot')
    expect(await run(place, { ...v2, previous: undefined })).toMatchObject({ north: 0 })
  }
}

export const MISTAKE_STORIES: Stories = {
  'lets a new version mend a NaN': mends(() => NaN),
  'lets a new version mend a shared object': mends((state) => state['plan']),
  'lets a new version mend a cycle': mends((state) => state),
  'lets a new version mend classes, functions and built-in objects': mends(() => [
    new Map([[new Date(1), new Set([new Plan()])]]),
    [Buffer.from('a'), Float64Array.of(1), /a/g, 1n, Math.abs, new URL('https://example.com')],
  ]),

  async 'refuses a commit whose schema never answers, and goes on'(place, world) {
    const late = Promise.withResolvers<void>()
    const validate = async (value: number) => {
      await (value === 0 ? late.promise : world.sleep(value * 1000))
      return { value }
    }
    const shop = await place.open({ ...V1, schema: { '~standard': { validate } } })
    const startMs = world.io.clock.monotonicMs()
    const calls = [failureOf(shop.commit(0)), failureOf(shop.commit(0)), shop.commit(1)]
    const message = expect.stringContaining('schema has not answered')
    const refused = { code: 'INVALID', mayBeStored: false, message }
    expect(await Promise.all(calls)).toMatchObject([refused, refused, true])
    expect(world.io.clock.monotonicMs() - startMs).toBeLessThan(35_000)
    // A backlog may take longer, as long as answers come.
    const backlog = [shop.commit(20), shop.commit(40), failureOf(shop.commit(0)), shop.close()]
    expect(await Promise.all(backlog)).toMatchObject([true, true, refused, undefined])
    late.resolve()
    expect(await run(place, V1, 0)).toEqual({ paid: [1, 20, 40, 0] })
  },

  async 'warns that a new log begins at an old version, until it is upgraded'(place) {
    const apply = (state: unknown[], change: unknown) => state.push(change)
    const previous = { version: 1, initial: () => [], apply, schema: v.object({}) }
    const schema = v.object({ tax: v.number() })
    const options = { ...previous, version: 2, previous, schema, autoUpgrade: false }
    const shop = await place.open(options)
    const message = expect.stringMatching(/begins at version 1.*upgrade\(\)/)
    expect(place.events.splice(0)).toEqual([
      { level: 'warn', event: 'log.machine.behind', message },
    ])
    await shop.upgrade()
    await shop.close()
    expect([await run(place, options, { tax: 7 }), place.events]).toEqual([[{ tax: 7 }], []])
  },

  async 'warns of an old version above the first too, but only for a log without changes'(place) {
    const options = { ...WAITING, version: 3, previous: { ...V2, previous: undefined } }
    await run(place, options, 50)
    await run(place, options)
    expect(place.events).toMatchObject([
      { message: expect.stringContaining('begins at version 2') },
    ])
  },

  async 'decodes no state but the live one for a program without a version'(place) {
    const { options, account } = indexedAccounts()
    for (const cents of [3, 6]) {
      const machine = await place.open(options)
      const pay = () => machine.commit(1)
      const [snapshot, erase] = [() => machine.snapshot(), () => machine.erase()]
      for (const step of [async () => {}, pay, snapshot, pay, erase, pay, () => machine.close()]) {
        await step()
        expect(account()).toBe((machine.state as unknown[])[0])
      }
      expect(machine.state).toEqual([{ cents }])
    }
    // This leaves a checksum, as Highwater 0.4 does for all programs.
    await run(place, { ...options, version: 1 }, 1)
    expect([await run(place, options, 1), place.events]).toEqual([[{ cents: 8 }], []])
  },
}
