/** A new user's slips in options and calls, and their ways back. versions.test.ts runs it on both machines. */
import { deserialize, serialize } from 'node:v8'
import * as v from 'valibot'
import { expect } from 'vitest'
import type { StateMachine } from '#libraries/embedded-log'
import { allOf } from './history-suite.fixture.ts'
import { expectRefusal, run, V1, V2 } from './versions-suite.fixture.ts'
import type { VersionsSetup } from './versions-suite.fixture.ts'

type Shop = ReturnType<typeof V1.initial>

const openShop = async (place: VersionsSetup, options: object = V1) =>
  (await place.open(options)) as StateMachine<Shop, unknown, unknown>

export const SLIP_STORIES: Readonly<Record<string, (place: VersionsSetup) => Promise<void>>> = {
  async 'refuses an inherited migrate, and repeats one that has its own function'(place) {
    const v3 = { ...V2, version: 3, previous: V2 }
    for (const before of [V1, V2]) {
      await run(place, before, 5)
      await expectRefusal(place.check(v3), 'INVALID', /run again.*migrate: undefined/)
      await expectRefusal(place.open(v3), 'INVALID', /same migrate as version 2/)
    }
    expect((await place.check({ ...v3, migrate: undefined })).state).toMatchObject({ points: 1 })
    await run(place, { ...v3, migrate: (state: Shop) => V2.migrate(state) })
    expect(await run(place, v3), 'the log has that version').toEqual({ paid: [5, 5], points: 0 })
  },

  async 'stops at the first change for which apply returns the new state, and loses none'(place) {
    const apply = (state: Shop, cents: number) => ({ ...state, paid: [...state.paid, cents] })
    for (const [cents, rules] of [V1, V2].entries()) {
      const shop = await place.open({ ...rules, apply, snapshotBytes: 1 })
      await expectRefusal(shop.commit(cents), 'FAILED', /returned a new state.*in place/)
      await shop.close()
      await expectRefusal(place.open({ ...rules, apply }), 'FAILED', /in place/)
      expect(await run(place, rules)).toMatchObject({ paid: [0, 1].slice(0, cents + 1) })
    }
  },

  async 'stops at an apply that returns a longer list in place of the state'(place) {
    const shop = await place.open({
      initial: () => [],
      apply: (list: number[], cents: number) => [...list, cents],
    })
    await expectRefusal(shop.commit(1), 'FAILED', /returned a new state/)
  },

  async 'stops at an apply that returns a larger Set, but not a part of the state'(place) {
    const shop = await place.open({
      initial: () => new Set([1, 2]),
      apply: (set: Set<number>, id: number) => new Set(set.has(id) ? [id] : [...set, id]),
      stateFormat: { encode: serialize, decode: deserialize },
    })
    expect(await shop.commit(1)).toEqual(new Set([1]))
    await expectRefusal(shop.commit(3), 'FAILED', /returned a new state/)
  },

  async 'takes results that only look like the state'(place) {
    const returning = (result: (state: Shop) => object) => ({
      ...V1,
      apply(state: Shop, cents: number) {
        V1.apply(state, cents)
        return result(state)
      },
    })
    const [part, refusal] = [returning(() => ({ paid: [0] })), returning(() => ({ paid: false }))]
    await run(place, refusal, 900, 900)
    await run(place, returning(structuredClone), 900, 900)
    await run(place, { ...part, version: 2, previous: refusal }, 1, 900)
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

  async 'refuses a version that drops the schema without saying so'(place) {
    const v2 = { ...V2, previous: { ...V1, schema: v.number() } }
    await run(place, v2.previous, 1)
    for (const call of ['check', 'open'] as const)
      await expectRefusal(place[call](v2), 'INVALID', /only previous has a schema/)
    for (const schema of [v.number(), undefined]) await run(place, { ...v2, schema })
  },

  async 'refuses an after that is undefined, or whose timestamp has another name'(place) {
    const shop = await place.open(V1)
    await shop.commit(1)
    const [change] = await allOf(shop.changes())
    for (const after of [null, change, { id: 1, offset: 0 }])
      await (await shop.openReader('sql', { after })).close()
    await expectRefusal(shop.openReader('sql', { after: undefined }), 'INVALID', /row \?\? null/)
    for (const name of ['timestampms', 'timestamp_ms']) {
      const after = { offset: 0, [name]: 1 }
      await expectRefusal(shop.openReader('sql', { after }), 'INVALID', new RegExp(name))
    }
    await shop.openReader('sql')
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
