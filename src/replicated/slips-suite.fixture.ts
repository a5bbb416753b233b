/** A new user's slips in options and calls, and their ways back. versions.test.ts runs it on both machines. */
import { deserialize, serialize } from 'node:v8'
import * as v from 'valibot'
import { expect } from 'vitest'
import type { StateMachine } from '../embedded/index.ts'
import { allOf } from './history-suite.fixture.ts'
import { expectRefusal, run, V1, V2 } from './versions-suite.fixture.ts'
import type { Place } from './versions-suite.fixture.ts'

type Shop = ReturnType<typeof V1.initial>

const openShop = async (place: Place, options: object = V1) =>
  (await place.open(options)) as StateMachine<Shop, unknown, unknown>

export const SLIP_STORIES: Readonly<Record<string, (place: Place) => Promise<void>>> = {
  async 'refuses an inherited migrate that would change values again'(place) {
    const migrate = ({ paid }: Shop): Shop => ({ paid: paid.map((euros) => euros * 100) })
    const v2 = { ...V1, version: 2, previous: V1, migrate }
    const v3 = { ...v2, version: 3, previous: v2 }
    for (const before of [V1, v2]) {
      await run(place, before, 5)
      await expectRefusal(place.check(v3), 'INVALID', /at paid.0 again.*migrate: undefined/)
      await expectRefusal(place.open(v3), 'INVALID', /same migrate as version 2/)
    }
    expect(await run(place, { ...v3, migrate: undefined })).toEqual({ paid: [500, 5] })
  },

  async 'repeats a migrate that is idempotent, or that has its own function'(place) {
    const defaults = { points: 0 }
    const v2 = { ...V2, migrate: (state: Shop) => ({ ...defaults, ...state }) }
    await run(place, v2, 5)
    Object.assign(defaults, { tax: 0 })
    const v3 = { ...v2, version: 3, previous: v2 }
    expect(await run(place, v3)).toEqual({ paid: [5], points: 1, tax: 0 })
    const v4 = { ...V2, version: 4, previous: v3 }
    await run(place, v4, 6)
    const v5 = { ...v4, version: 5, previous: v4 }
    expect(await run(place, v5)).toMatchObject({ points: 0 })
    const doubling = () => (state: Shop) => ({ ...state, paid: state.paid.map((it) => 2 * it) })
    const v6 = { ...v5, version: 6, previous: v5, migrate: doubling() }
    const v7 = { ...v6, version: 7, previous: v6 }
    await expectRefusal(place.open(v7), 'INVALID', /again.*its own function/)
    expect(await run(place, { ...v7, migrate: doubling() })).toMatchObject({ paid: [20, 24] })
  },

  async 'repeats a migrate that steps by a number in the state'(place) {
    const factors = [100, 2]
    const migrate = ({ paid, step = 0 }: Shop & { step?: number }) => {
      const factor = factors[step] ?? expect.unreachable('no such step')
      return { paid: paid.map((it) => it * factor), step: step + 1 }
    }
    const v2 = { ...V1, version: 2, previous: V1, migrate }
    await run(place, V1, 5)
    expect(await run(place, { ...v2, version: 3, previous: v2 })).toEqual({ paid: [1000], step: 2 })
    expect(place.events).toMatchObject([{ event: 'log.migrate.shared' }])
  },

  async 'allows that migrate for several versions at once'(place) {
    const migrate = ({ paid }: Shop) => ({ paid: [...paid, [7, 8, 9][paid.length - 1] ?? NaN] })
    const v2 = { ...V1, version: 2, previous: V1, migrate }
    const v4 = { ...v2, version: 4, previous: { ...v2, version: 3, previous: v2 } }
    await run(place, V1, 5)
    expect(await run(place, v4)).toEqual({ paid: [5, 7, 8, 9] })
  },

  async 'warns of an inherited migrate that resets a value'(place) {
    await run(place, V2, 5)
    const v3 = { ...V2, version: 3, previous: V2 }
    expect((await place.check({ ...v3, migrate: undefined })).state).toMatchObject({ points: 1 })
    const message = expect.stringMatching(/^Version 3.*migrate: undefined/)
    const warning = { level: 'warn', event: 'log.migrate.shared', message }
    await place.check(v3)
    expect(place.events.splice(0)).toEqual([warning])
    await run(place, v3)
    await run(place, v3)
    expect(place.events).toEqual([warning])
  },

  async 'refuses an upgrade that a misspelled option was to prevent'(place) {
    await run(place, { ...V1, readonly: true }, 5)
    for (const slip of [{ readonly: true }, { read_only: true }, { autoupgrade: false }])
      await expectRefusal(place.open({ ...V2, ...slip }), 'INVALID', /Write (readOnly|autoUpgrade)/)
    await run(place, { ...V2, autoUpgrade: false })
    expect(await run(place, V1, 6)).toEqual({ paid: [5, 6] })
    expect(await run(place, { ...V2, readonly: false })).toMatchObject({ points: 0 })
  },

  async 'warns of an apply that returns the new state'(place) {
    const apply = (state: Shop, cents: number) => ({ paid: [...state.paid, cents] })
    await run(place, { ...V1, apply }, 1, 2, 3)
    const message = expect.stringMatching(/in place.*acceptDifference/)
    expect(place.events).toEqual([{ level: 'warn', event: 'log.machine.unchanged', message }])
    await run(place, { ...V1, acceptDifference: true })
    expect(await run(place, V1)).toEqual({ paid: [1, 2, 3] })
  },

  async 'does not warn of results that only look like the state'(place) {
    const returning = (result: (state: Shop) => object) => ({
      ...V1,
      apply(state: Shop, cents: number) {
        V1.apply(state, cents)
        return result(state)
      },
    })
    const [part, refusal] = [returning(() => ({ paid: [0] })), returning(() => ({ paid: false }))]
    await run(place, part, 1, 2)
    await run(place, refusal, 900, 900)
    await run(place, returning(structuredClone), 900, 900)
    expect(place.events).toEqual([])
  },

  async 'stores a snapshot before its own log is truncated past the last one'(place) {
    const shop = await openShop(place)
    for (const cents of [1, 2]) {
      const commit = shop.commit(cents)
      if (cents === 1) await commit
      const { end } = shop.log
      expect(await shop.log.truncateBefore(end)).toBe(end)
      await commit
    }
    await shop.close()
    expect(await run(place, V1)).toEqual({ paid: [1, 2] })
  },

  async 'truncates nothing if that snapshot fails'(place) {
    const shop = await openShop(place, { ...V1, apply: (state: Shop) => state.paid.push(NaN) })
    await shop.commit(1)
    await expectRefusal(shop.log.truncateBefore(1), 'INVALID', /NaN/)
    expect(shop.log.start).toBe(0)
  },

  async 'refuses an asynchronous condition, which would hold at once'(place) {
    const shop = await openShop(place)
    const isPaid = (state: Shop) => state.paid.length > 0
    for (const slip of [async (state: Shop) => isPaid(state), () => Promise.reject(new Error())])
      await expectRefusal(shop.waitFor(slip as never), 'INVALID', /Remove async/)
    await Promise.all([shop.waitFor(isPaid), shop.commit(1)])
  },

  async 'leads from an apply that reads the clock to a new version'(place) {
    let nowMs = 0
    const previous = { ...V1, apply: (state: Shop) => state.paid.push(++nowMs) }
    await run(place, previous, 5)
    await expectRefusal(place.open(previous), 'DIVERGED', /the clock or random numbers, do both/)
    const state = await run(place, { ...V2, previous, acceptDifference: true }, 50)
    expect(await run(place, { ...V2, previous })).toEqual(state)
  },

  async 'leads from a changed format to a new version'(place) {
    await run(place, V1, 1, 'snapshot', 2)
    const format = { encode: serialize, decode: deserialize }
    for (const name of ['changeFormat', 'stateFormat']) {
      const step = new RegExp(`[^.]\\. If ${name} has changed, put the old one back`)
      await expectRefusal(place.open({ ...V1, [name]: format }), 'FAILED', step)
    }
    const v2 = { ...V2, changeFormat: format, stateFormat: format }
    expect(await run(place, v2, 3)).toMatchObject({ paid: [1, 2, 3] })
  },

  async 'gives back a change that skip has dropped by mistake'(place) {
    await run(place, V1, 1, 'snapshot', 2, 3)
    await run(place, { ...V1, skip: [1] })
    expect(place.events[0]?.message).toMatch(/without skip.*commit it again/)
    const shop = await place.open(V1)
    const [dropped] = await allOf(shop.changes({ from: 1 }))
    await shop.commit(dropped?.change)
    expect(shop.state).toEqual({ paid: [1, 3, 2] })
  },

  async 'warns if only previous has a schema'(place) {
    const v2 = { ...V2, previous: { ...V1, schema: v.number() } }
    for (const schema of [v.number(), undefined]) await run(place, { ...v2, schema })
    expect(place.events).toEqual([])
    await run(place, v2)
    expect(place.events).toMatchObject([{ level: 'warn', event: 'log.schema.dropped' }])
  },

  async 'warns of an after that is undefined, or whose timestamp has another name'(place) {
    const shop = await place.open(V1)
    await shop.commit(1)
    const [change] = await allOf(shop.changes())
    const rows = [
      null,
      change,
      { id: 1, offset: 0 },
      undefined,
      { offset: 0, timestampms: 1 },
      { offset: 0, timestamp_ms: 1 },
    ]
    for (const after of rows) await (await shop.openReader('sql', { after })).close()
    await shop.openReader('sql')
    expect(place.events.map(({ message }) => message)).toEqual(
      ['row ?? null', 'timestampms', 'timestamp_ms'].map((it) => expect.stringContaining(it)),
    )
  },

  async 'asks for a Date when from is a time in milliseconds'(place) {
    const shop = await place.open(V1)
    await shop.commit(1)
    const from = Date.UTC(2002, 0)
    await expectRefusal(allOf(shop.changes({ from })), 'OUT_OF_RANGE', /pass a Date/)
    await expectRefusal(shop.openReader('mail', { from }), 'OUT_OF_RANGE', /pass a Date/)
    const reader = await shop.openReader('mail', { from: new Date(from) })
    expect(await allOf(reader.changes())).toMatchObject([{ change: 1 }])
  },
}
