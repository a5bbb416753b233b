/** Programs that bend a rule or have a bug, and their ways back. versions.test.ts runs it on both machines. */
import * as v from 'valibot'
import { expect } from 'vitest'
import { allOf } from './history-suite.fixture.ts'
import { failureOf } from './log-world.fixture.ts'
import type { LogWorld } from './log-world.fixture.ts'
import { expectRefusal, run, V1, V2, WAITING } from './versions-suite.fixture.ts'
import type { VersionsSetup } from './versions-suite.fixture.ts'

type Stories = Readonly<
  Record<string, (place: VersionsSetup, world: Pick<LogWorld, 'io' | 'sleep'>) => Promise<void>>
>
type Table = Record<string, unknown>

class Plan {
  cents = 5
}

/** `apply` of version 1 puts what `spoil` returns into the state, and version 2 fixes that. */
export function spoiledBy(spoil: (state: Table) => unknown, formats = {}) {
  const initial = (): Table => ({ plan: { cents: 5 }, tenants: Object.create(null) })
  const apply = (state: Table): void => void (state['north'] = spoil(state))
  const v1 = { version: 1, initial, apply, ...formats }
  const migrate = (state: Table): Table => Object.assign(state, { north: 0 })
  return { v1, v2: { version: 2, previous: v1, initial, migrate, apply() {} } }
}

function fixes(spoil: (state: Table) => unknown) {
  return async (place: VersionsSetup): Promise<void> => {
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
  async 'lets a new version fix a NaN'(place) {
    await fixes(() => NaN)(place)
  },
  'lets a new version fix a shared object': fixes((state) => state['plan']),
  'lets a new version fix a cycle': fixes((state) => state),
  'lets a new version fix classes, functions and built-in objects': fixes(() => [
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

  async 'lets a projection go on when only upgrades are deleted, but not past a change'(place) {
    await run(place, V1, 50, 60)
    await run(place, V2)
    const shop = await place.open({ ...V2, version: 3, previous: V2, migrate: undefined })
    await shop.commit(70)
    await shop.snapshot()
    expect(shop.log.start).toBe(4)
    await expectRefusal(shop.openReader('sql', { after: { offset: 0 } }), 'OUT_OF_RANGE', /1 to 3/)
    const reader = await shop.openReader('sql', { after: { offset: 1, timestampMs: 1 } })
    for (const changes of [reader.changes(), shop.changes({ from: 2 })])
      expect(await allOf(changes)).toMatchObject([{ offset: 4, change: 70 }])
  },

  async 'lets a new projection begin when only the first upgrade is deleted'(place) {
    await run(place, V2, 50, 'snapshot')
    const shop = await place.open(V2)
    const reader = await shop.openReader('sql', { after: null })
    expect([shop.log.start, await allOf(reader.changes())]).toMatchObject([1, [{ change: 50 }]])
  },

  async 'lets a projection go on when other records that it has passed over are deleted'(place) {
    await run(place, V1, 50, 60)
    // A skipped change stands for them all: an overtaken upgrade, or a change that came too late.
    const before = await place.open({ ...V2, skip: [1], keepChangesMs: Infinity })
    const reader = await before.openReader('sql', { after: null })
    for await (const { offset } of reader.changes()) reader.ack(offset)
    await before.close()
    await run(place, { ...V2, keepChangesMs: 0 }, 70, 'snapshot')
    const shop = await place.open(V2)
    await expectRefusal(shop.openReader('sql', { after: null }), 'OUT_OF_RANGE', /0 to 2/)
    const again = await shop.openReader('sql', { after: { offset: 0 } })
    expect(await allOf(again.changes())).toMatchObject([{ offset: 3, change: 70 }])
  },
}
