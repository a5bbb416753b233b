/**
 * What versions, schemas and `skip` mean, for the embedded machine and the replicated one.
 * versions.test.ts runs it on the simulated world, and test/queue/versions.e2e.ts on a real broker.
 */
import { deserialize, serialize } from 'node:v8'
import * as v from 'valibot'
import { expect } from 'vitest'
import type { LogEvent, MachineCheck, StateAt, StateMachine } from '#libraries/embedded-log'
import { failureOf } from './log-world.fixture.ts'

type Machine = Pick<
  StateMachine<object, unknown, unknown>,
  | 'state'
  | 'version'
  | 'appliedEnd'
  | 'commit'
  | 'snapshot'
  | 'erase'
  | 'openReader'
  | 'changes'
  | 'readers'
  | 'removeReader'
  | 'upgrade'
  | 'close'
> & {
  readonly log: { readonly start: number; loadSnapshot(): StateAt | null | Promise<StateAt | null> }
}

/** One log. */
export interface VersionsSetup {
  readonly events: LogEvent[]
  open(options: object): Promise<Machine>
  check(options: object): Promise<MachineCheck<object>>
}

type Stories = Readonly<Record<string, (place: VersionsSetup) => Promise<void>>>

interface Shop {
  paid: number[]
}
interface ShopWithPoints extends Shop {
  points: number
}

export const payUpTo = (limit: number) => (state: Shop, cents: number) =>
  cents <= limit && state.paid.push(cents) > 0

export const UNNAMED = { initial: (): Shop => ({ paid: [] }), apply: payUpTo(100) }
export const V1 = { ...UNNAMED, version: 1 }
export const V2 = {
  version: 2,
  previous: V1,
  initial: (): ShopWithPoints => ({ paid: [], points: 0 }),
  migrate: (state: Shop): ShopWithPoints => ({ ...state, points: 0 }),
  apply: (state: ShopWithPoints, cents: number) => payUpTo(500)(state, cents) && ++state.points > 0,
}
export const WAITING = { ...V2, autoUpgrade: false }
const V8 = { encode: serialize, decode: deserialize }
const V3 = {
  version: 3,
  previous: V2,
  initial: () => new Set<number>(),
  migrate: ({ paid, points }: ShopWithPoints) => new Set([...paid, points]),
  apply: (state: Set<number>, cents: number) => state.add(cents).size,
  changeFormat: V8,
  stateFormat: V8,
}

/** One run of a program. Resolves with its last state. */
export async function run(
  place: Pick<VersionsSetup, 'open'>,
  options: object,
  ...steps: unknown[]
): Promise<object> {
  const machine = await place.open(options)
  for (const step of steps) await (step === 'snapshot' ? machine.snapshot() : machine.commit(step))
  const { state } = machine
  await machine.close()
  return state
}

export async function expectRefusal(
  call: Promise<unknown>,
  code: string,
  text: RegExp,
): Promise<void> {
  const error = await failureOf(call)
  expect([error.code, error.message]).toEqual([code, expect.stringMatching(text)])
}

const warningsOf = ({ events }: VersionsSetup): string[] =>
  events
    .splice(0)
    .filter(({ event }) => event === 'log.machine.differs')
    .map(({ message }) => message)

export const VERSION_STORIES: Stories = {
  async 'keeps a refused change refused after an upgrade, and refuses a rollback'(place) {
    await run(place, UNNAMED, 50, 300)
    expect(await run(place, V2, 400)).toEqual({ paid: [50, 400], points: 1 })
    await expectRefusal(place.open(UNNAMED), 'OUTDATED', /upgraded to version 2.*has version 1/)
    expect(await run(place, V2)).toEqual({ paid: [50, 400], points: 1 })
    expect(warningsOf(place)).toEqual([])
  },

  async 'upgrades through several versions at once, each with its own formats'(place) {
    await run(place, V1, 50, 'snapshot', 60, 300)
    await run(place, V3, 900)
    expect(await run(place, V3)).toEqual(new Set([50, 60, 0, 900]))
    await expectRefusal(place.open(V2), 'OUTDATED', /version 3/)
  },

  async 'upgrades from a format that decodes any bytes'(place) {
    const previous = { ...V1, changeFormat: { encode: String, decode: Number } }
    await run(place, previous, 50)
    await run(place, previous, 300)
    expect(await run(place, { ...V2, previous }, 400)).toEqual({ paid: [50, 400], points: 1 })
  },

  async 'begins a new log with the initial state of the newest version'(place) {
    const fresh = { ...V2, previous: undefined, initial: () => ({ paid: [], points: 7 }) }
    await run(place, { ...fresh, autoUpgrade: false }, 400)
    expect(await run(place, fresh)).toEqual({ paid: [400], points: 8 })
  },

  async 'stays at its version if migrate fails, even after changing its argument'(place) {
    await run(place, V1, 50)
    const failures: Array<[(state: Shop) => unknown, RegExp]> = [
      [({ paid }) => paid.pop() && expect.unreachable('a bug'), /migrate.*version 2.*a bug/],
      [() => undefined, /need an object/],
      [(state) => Promise.resolve(state), /returned a promise/],
      [(state) => ({ ...state, points: new Map() }), /JSON cannot hold/],
      [(state) => state, /'points', which the migrated state lacks/],
    ]
    for (const [migrate, text] of failures) {
      await expectRefusal(place.check({ ...V2, migrate }), 'INVALID', text)
      await expectRefusal(place.open({ ...V2, migrate }), 'INVALID', text)
      const machine = await place.open({ ...WAITING, migrate })
      await expectRefusal(machine.upgrade(), 'INVALID', text)
      expect([await machine.commit(300), machine.state]).toEqual([false, { paid: [50] }])
      await machine.close()
    }
    expect(await run(place, V1)).toEqual({ paid: [50] })
  },

  async 'runs the old rules until a call upgrades, and can be rolled back until then'(place) {
    await run(place, WAITING, 50, 'snapshot', 300)
    expect(await run(place, V1, 60)).toEqual({ paid: [50, 60] })
    const shop = await place.open(WAITING)
    expect(shop.version).toBe(1)
    const calls = [
      shop.commit(301),
      shop.upgrade(),
      shop.commit(302),
      shop.commit(303),
      shop.upgrade(),
      shop.close(),
    ]
    expect(await Promise.all(calls)).toEqual([false, undefined, true, true, undefined, undefined])
    const again = await place.open(WAITING)
    await again.upgrade()
    expect([again.version, again.appliedEnd]).toEqual([2, shop.appliedEnd])
    expect(again.state).toEqual({ paid: [50, 60, 302, 303], points: 2 })
  },

  async 'opens without previous only when no record or snapshot needs it'(place) {
    const alone = { ...V2, previous: undefined }
    await run(place, V1, 50)
    await expectRefusal(place.open(alone), 'INVALID', /offset 0 needs version 1.*previous/)
    await run(place, V1, 'snapshot')
    await expectRefusal(place.open(alone), 'INVALID', /snapshot.*needs version 1.*previous/)
    await run(place, V2)
    expect(await run(place, alone, 400)).toEqual({ paid: [50, 400], points: 1 })
  },

  async 'refuses changed rules under a named version, until they are accepted'(place) {
    await run(place, V1, 50, 'snapshot', 300)
    const changed = { ...V1, apply: payUpTo(500) }
    for (const options of [changed, { ...V2, previous: changed }]) {
      await expectRefusal(place.check(options), 'DIVERGED', /offset 2.*acceptDifference/)
      await expectRefusal(place.open(options), 'DIVERGED', /offset 2.*acceptDifference/)
    }
    expect(await run(place, V1)).toEqual({ paid: [50] })
    await run(place, { ...changed, acceptDifference: true })
    expect(await run(place, changed)).toEqual({ paid: [50, 300] })
    expect(warningsOf(place)).toHaveLength(1)
  },

  async 'refuses changed rules also if the program names no version'(place) {
    await run(place, UNNAMED, 400)
    await expectRefusal(
      place.open({ ...UNNAMED, apply: payUpTo(500) }),
      'DIVERGED',
      /an earlier run/,
    )
    expect(await run(place, UNNAMED)).toEqual({ paid: [] })
  },

  async 'refuses a new field without a version, also before the first close'(place) {
    const shop = await place.open({ ...UNNAMED, initial: () => ({ paid: [], sums: {} }) })
    for (const cents of [1, 2, 3]) await shop.commit(cents).then(() => shop.snapshot())
    const initial = () => ({ paid: [], sums: { tax: 0 } })
    await expectRefusal(place.check({ ...UNNAMED, initial }), 'DIVERGED', /'sums.tax'/)
  },

  async 'sees no difference in the order of keys, nor in what the format leaves out'(place) {
    let calls = 0
    const inOrder = (...keys: string[]) => ({
      ...V1,
      initial: () => Object.fromEntries(keys.map((key) => [key, 0])),
      apply: (state: object) => Object.assign(state, { cache: calls++, set: new Set(keys) }),
      stateFormat: { ...V8, encode: (state: object) => serialize({ ...state, cache: null }) },
    })
    await run(place, inOrder('a', 'b'), 1)
    await run(place, inOrder('b', 'a'))
    expect(place.events).toEqual([])
  },

  async 'names a field that initial has gained since the snapshot'(place) {
    await run(place, { ...V1, initial: () => ({ paid: [], sums: {} }) }, 50, 'snapshot')
    const initial = () => ({ paid: [], sums: { tax: 0 }, refunded: 0 })
    for (const rules of [UNNAMED, V1])
      await expectRefusal(place.open({ ...rules, initial }), 'DIVERGED', /'refunded', 'sums.tax'/)
    await run(place, { ...V1, initial, acceptDifference: true })
    await run(place, { ...V1, initial })
    await run(place, V2)
    await expectRefusal(place.open({ ...V2, initial }), 'DIVERGED', /'refunded'.*adds no field/)
  },

  async 'takes no field that apply has deleted for a new one, even without a clean close'(place) {
    const stock = {
      version: 1,
      initial: () => ({ tea: 1, milk: 1, salt: 1 }),
      apply: (state: object, name: string) => Reflect.deleteProperty(state, name),
    }
    const next = { ...stock, version: 2, previous: stock }
    for (const [options, name] of [
      [stock, 'tea'],
      [next, 'milk'],
    ] as const) {
      const machine = await place.open(options)
      await machine.commit(name)
      await machine.snapshot()
      expect((await place.check(options)).state).toEqual(machine.state)
      await machine.close()
    }
    expect([await run(place, next), place.events]).toEqual([{ salt: 1 }, []])
  },

  async 'can be tried with a new version while it is in use, and stays as it is'(place) {
    for (const options of [V1, V2]) await expectRefusal(place.check(options), 'NOT_FOUND', /has no/)
    const shop = await place.open(V1)
    await Promise.all([shop.commit(50), shop.commit(300)])
    const state = { paid: [50], points: 0 }
    expect(await place.check(WAITING)).toEqual({ logVersion: 1, appliedEnd: 2, state })
    expect([await shop.commit(300), shop.appliedEnd]).toEqual([false, 3])
  },

  async 'stores the output of a schema, and nothing of a change that it refuses'(place) {
    const schema = v.object({ email: v.pipe(v.string(), v.trim()) })
    const apply = (state: string[], { email }: { email: string }) => state.push(email.toLowerCase())
    const mails = await place.open({ initial: () => [], apply, schema })
    expect(await failureOf(mails.commit({}))).toMatchObject({
      code: 'INVALID',
      mayBeStored: false,
      message: expect.stringContaining('email: '),
      cause: { issues: [{ expected: '"email"' }] },
    })
    await mails.commit({ email: ' A@b ' })
    await mails.close()
    expect(await run(place, { initial: () => [], apply, schema: v.never() })).toEqual(['a@b'])
  },

  async 'keeps the order of the calls with an asynchronous schema'(place) {
    const slow = Promise.withResolvers<boolean>()
    const isValid = async (cents: number) =>
      cents === 1 ? slow.promise : cents !== 3 || expect.unreachable('a bug')
    const shop = await place.open({ ...V1, schema: v.pipeAsync(v.number(), v.checkAsync(isValid)) })
    const results = Promise.allSettled([1, 2, 3, 'four', 5].map((it) => shop.commit(it)))
    await shop.snapshot()
    const closing = shop.close()
    slow.resolve(true)
    await closing
    const [paid, refused] = [{ value: true }, { reason: { code: 'INVALID' } }]
    expect(await results).toMatchObject([paid, paid, refused, refused, paid])
    expect(await run(place, V1)).toEqual({ paid: [1, 2, 5] })
  },

  async 'checks a change with the schema of the version that will apply it'(place) {
    const previous = { ...V1, schema: v.pipe(v.number(), v.minValue(0)) }
    const shop = await place.open({ ...WAITING, previous, schema: v.number() })
    await expectRefusal(shop.commit(-5), 'INVALID', /schema of version 1/)
    await shop.upgrade()
    expect(await shop.commit(-5)).toBe(true)
  },

  async 'warns when skip drops a change that was confirmed'(place) {
    await run(place, V1, 50, 60, 70)
    await run(place, { ...V1, skip: [1] })
    expect(warningsOf(place)).toEqual([expect.stringMatching(/skip drops.*offset 1/)])
    expect(await run(place, V1)).toEqual({ paid: [50, 70] })
  },

  async 'passes over a change with skip, for good'(place) {
    const apply = (state: ShopWithPoints, cents: number) => V2.apply(state, cents.valueOf())
    const shop = await place.open({ ...V2, apply })
    const [poison, next] = [shop.commit(null), failureOf(shop.commit(60))]
    await expectRefusal(poison, 'FAILED', /skip: \[1\].*drops this change.*confirmed/)
    await next
    await shop.close()
    const skipping = await place.open({ ...V2, apply, skip: [1] })
    expect((await skipping.log.loadSnapshot())?.offset).toBeGreaterThan(1)
    await skipping.close()
    expect(await run(place, { ...V2, apply })).toEqual({ paid: [60], points: 1 })
  },
}

/** Commits `first`, `first + 1` ... with eight in flight, until it is stopped or one fails. */
function traffic(machine: Machine, first: number) {
  const confirmed: unknown[] = []
  let [next, isStopped] = [first, false]
  const caller = async (): Promise<void> => {
    for (;;) {
      confirmed.push(await machine.commit(next++))
      if (isStopped) return
    }
  }
  const ended = Promise.allSettled(Array.from({ length: 8 }, caller))
  return async () => {
    isStopped = true
    const errors = (await ended).flatMap((it): unknown[] =>
      it.status === 'rejected' ? [it.reason] : [],
    )
    return { confirmed, errors }
  }
}

/** Its state has the result of each change. */
const ledger = (version: number, previous?: object) => ({
  version,
  previous,
  autoUpgrade: false,
  initial: () => [],
  apply: (state: number[][], id: number) => state[state.push([id, version]) - 1],
})

/** These need several writers. */
export const ROLLING_STORIES: Stories = {
  async 'keeps the records that a copy with edited rules has confirmed and closed on'(place) {
    const old = await place.open(V1)
    await run(place, V1, 50)
    await old.snapshot()
    expect(place.events).toEqual([])
    await run(place, { ...V1, apply: payUpTo(500) }, 400)
    for (const cents of [1, 2, 3]) await old.commit(cents).then(() => old.snapshot())
    expect(warningsOf(place)).toEqual([expect.stringMatching(/offset 2.*highwater.diverged/)])
    expect(old.log.start).toBeLessThanOrEqual(1)
  },

  async 'compares an opening with each of the copies that ran side by side'(place) {
    const old = await place.open(V1)
    const edited = { ...V1, apply: payUpTo(500) }
    await run(place, edited, 400)
    await old.commit(50)
    await old.close()
    await expectRefusal(place.open(edited), 'DIVERGED', /offset 2/)
    await expectRefusal(place.open({ ...V1, apply: payUpTo(0) }), 'DIVERGED', /offset 1/)
    expect(await run(place, V1)).toEqual({ paid: [50] })
    expect(warningsOf(place)).toEqual([expect.stringMatching(/offset 1.*highwater.diverged/)])
    await run(place, { ...edited, acceptDifference: true })
    expect(await run(place, edited)).toEqual({ paid: [400, 50] })
  },

  async 'fails no commit and keeps their order while copies under traffic upgrade'(place) {
    const options = ledger(2, ledger(1))
    const copies = await Promise.all([1, 2, 3].map(() => place.open(options)))
    expect(place.events.splice(0)).toMatchObject(
      copies.map(() => ({ event: 'log.machine.behind' })),
    )
    const stops = copies.map((copy, index) => traffic(copy, index * 1e6))
    await Promise.all(copies.slice(1).map((copy) => copy.upgrade()))
    const outcomes = await Promise.all(stops.map((stop) => stop()))
    const state = (await run(place, options)) as number[][]
    for (const [index, outcome] of outcomes.entries()) {
      const own = state.filter(([id = 0]) => Math.floor(id / 1e6) === index)
      expect(own.map(([id]) => id)).toEqual(own.map((_, at) => index * 1e6 + at))
      expect([new Set(outcome.confirmed), outcome.errors]).toEqual([new Set(own), []])
    }
    expect([state[0]?.[1], state.at(-1)?.[1], place.events]).toEqual([1, 2, []])
  },

  async 'stops an old copy under traffic, and has exactly what that has confirmed'(place) {
    const old = await place.open(ledger(1))
    const stop = traffic(old, 0)
    const options = { ...ledger(2, ledger(1)), autoUpgrade: true }
    await run(place, options)
    expect(await failureOf(old.commit(-1))).toMatchObject({ code: 'OUTDATED', mayBeStored: false })
    const { confirmed, errors } = await stop()
    for (const error of errors)
      expect(error).toMatchObject({ code: 'OUTDATED', mayBeStored: false })
    await expectRefusal(old.snapshot(), 'OUTDATED', /version 2/)
    expect(new Set((await run(place, options)) as unknown[])).toEqual(new Set(confirmed))
  },
}
