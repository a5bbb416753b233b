/** What a snapshot keeps of a state. It runs wherever versions-suite.fixture.ts does. */
import { deserialize, serialize } from 'node:v8'
import { expect } from 'vitest'
import { expectRefusal, run, UNNAMED } from './versions-suite.fixture.ts'
import type { VersionsSetup } from './versions-suite.fixture.ts'

type Table = Record<string, unknown>
const V8 = { stateFormat: { encode: serialize, decode: deserialize } }
const ownJson = (replacer = (_key: string, value: unknown) => value) => ({
  stateFormat: {
    encode: (state: object) => JSON.stringify(state, replacer),
    decode: (bytes: Buffer): unknown => JSON.parse(String(bytes)),
  },
})
const WITHOUT_CACHE = ownJson((key, value) => (key === 'cache' ? undefined : value))

const REVERSING = {
  stateFormat: { encode: (state: object) => serialize(reversed(state)), decode: deserialize },
}

function reversed(value: unknown): unknown {
  if (Array.isArray(value)) return value.toReversed()
  if (value instanceof Set) return new Set([...value].toReversed())
  if (value instanceof Map)
    return new Map([...value].toReversed().map(([key, it]) => [key, reversed(it)]))
  return Object.fromEntries(Object.entries(value as Table).map(([key, it]) => [key, reversed(it)]))
}

class Queue extends Array {}

class Cart {
  items = []
}

const holding = (make: () => unknown, format: object) => ({
  version: 1,
  initial: () => ({}),
  apply: (state: Table): void => void (state['value'] = make()),
  ...format,
})

/** @param leftOut what a warning names; null for none */
function stores(leftOut: string | null, make: () => unknown, format = {}) {
  return async (place: VersionsSetup): Promise<void> => {
    await run(place, holding(make, format), 1, 'snapshot', 2, 'snapshot')
    const message = expect.stringContaining(`leaves out the ${leftOut} at value`)
    expect(place.events).toMatchObject(
      leftOut === null ? [] : [{ event: 'log.snapshot.lossy', message }],
    )
  }
}

/** The log is kept, and the next version must fix the state. */
function refuses(what: string, make: () => unknown, format = {}) {
  return async (place: VersionsSetup): Promise<void> => {
    const previous = holding(make, format)
    const text = new RegExp(`does not keep the ${what} at value`)
    const machine = await place.open(previous)
    for (const change of [1, 2]) {
      await machine.commit(change)
      await expectRefusal(machine.snapshot(), 'INVALID', text)
    }
    await machine.close()
    expect(await run(place, previous)).toStrictEqual({ value: make() })
    const next = { ...holding(() => 0, format), version: 2, previous }
    await expectRefusal(place.open(next), 'INVALID', text)
    await run(place, { ...next, migrate: () => ({ value: 0 }) }, 3, 'snapshot')
  }
}

function keepsKeysIn(newTable: () => Table) {
  return async (place: VersionsSetup): Promise<void> => {
    const options = {
      initial: () => ({ users: newTable() }),
      apply: ({ users }: { users: Table }, name: string) => void (users[name] = { name }),
    }
    const answers = (state: object): unknown[] => {
      const { users } = state as { users: Table }
      return [Object.keys(users), users['__proto__'], users['name'], 'toString' in users]
    }
    const before = await run(place, options, 'ann', '__proto__', 'snapshot')
    expect([answers(await run(place, options)), place.events]).toEqual([answers(before), []])
  }
}

const withGetter = () => Object.defineProperty({}, 'total', { get: () => 1, enumerable: true })
const harmless = () => ({ note: undefined, zero: -0, plan: Object.freeze({ cents: 5 }) })

export const SNAPSHOT_STORIES: Readonly<Record<string, (place: VersionsSetup) => Promise<void>>> = {
  "keeps a user's key __proto__ in a plain object": keepsKeysIn(() => ({})),
  'keeps an object without a prototype': keepsKeysIn(() => Object.create(null) as Table),
  'stores undefined, -0 and frozen objects in JSON': stores(null, harmless),
  'stores undefined, -0 and frozen objects in its own format': stores(null, harmless, ownJson()),
  'warns that JSON leaves out a symbol': stores("property 'Symbol(a)'", () => ({
    [Symbol('a')]: 1,
  })),
  "warns that JSON leaves out a match's properties": stores("property 'index'", () =>
    /a/.exec('a'),
  ),
  "warns that JSON leaves out an array's property that is undefined": stores(
    "property 'groups'",
    () => /a/d.exec('a')?.indices,
  ),
  'refuses a snapshot in JSON of an array that is used as a table': refuses("property 'ada'", () =>
    Object.assign([], { ada: 5 }),
  ),
  'refuses a snapshot that leaves out a field': refuses(
    'Map',
    () => ({ cache: new Map([[1, 2]]) }),
    WITHOUT_CACHE,
  ),
  'refuses a snapshot that resets a field of a row': refuses(
    'number value',
    () => [{ cents: 5 }, { cents: 7 }],
    ownJson((key, value) => (key === 'cents' ? 0 : value)),
  ),
  "refuses a snapshot that leaves out an array's named entry": refuses(
    'number value',
    () => Object.assign([], { ada: 5 }),
    ownJson(),
  ),
  'refuses a snapshot that empties a list': refuses(
    'Array',
    () => [1],
    ownJson((key, value) => (key === 'value' ? [] : value)),
  ),
  'refuses a snapshot that leaves out a second reference': refuses(
    'second reference to an object',
    () => {
      const ann = {}
      return { ann, cache: ann }
    },
    WITHOUT_CACHE,
  ),
  'warns that its own format leaves out a hidden cache': stores(
    'Map',
    () => Object.defineProperty({}, 'cache', { value: new Map([[1, new Cart()]]) }),
    ownJson(),
  ),
  'warns that its own format rebuilds an index in another order': stores(
    'order',
    () =>
      new Map<string, unknown>([
        ['b', ['y', 'x']],
        ['a', new Set([{ id: 1 }, { name: 'z' }])],
      ]),
    REVERSING,
  ),
  'warns that node:v8 adds a prototype': stores(
    'object without a prototype',
    () => Object.create(null),
    V8,
  ),
  'refuses a snapshot in JSON that loses a getter': refuses('getter', withGetter),
  'refuses a snapshot in JSON that loses a hidden getter': refuses("getter 'total'", () =>
    Object.defineProperty({}, 'total', { get: () => 1 }),
  ),
  "refuses a snapshot in JSON that loses an array's class": refuses('Queue', () => new Queue()),
  'refuses a snapshot in node:v8 that loses a class': refuses(
    'Cart',
    () => Object.assign(Object.create(null), { carts: new Map([['a', new Cart()]]) }),
    V8,
  ),
  'refuses a snapshot in node:v8 that loses a getter': refuses('getter', withGetter, V8),
  'refuses a snapshot that loses a Date, also after a harmless loss': refuses(
    'Date',
    () => ({ cache: null, at: new Date(1) }),
    WITHOUT_CACHE,
  ),
  'refuses a snapshot that loses Infinity': refuses('number value', () => Infinity, ownJson()),
  'does not warn of what node:v8 keeps': stores(
    null,
    () => {
      const shared = { at: new Date(1), bytes: Buffer.from('a'), big: 1n, zero: -0, pattern: /a/g }
      return [new Set([shared]), new Map([[shared, NaN]]), shared, undefined]
    },
    V8,
  ),

  async 'stores no snapshot that its format cannot decode'(place) {
    const options = {
      initial: (): number[] => [],
      apply: (items: number[], item: number) => items.push(item),
      stateFormat: {
        encode: (items: number[]) => JSON.stringify(items).slice(0, 2),
        decode: JSON.parse,
      },
    }
    const machine = await place.open(options)
    for (const item of [1, 2]) {
      await machine.commit(item)
      await expectRefusal(machine.snapshot(), 'INVALID', /decode the new snapshot/)
    }
    await machine.close()
    expect(await run(place, options)).toEqual([1, 2])
  },

  async 'refuses an initial state that loses a getter, but not that of previous'(place) {
    const previous = { version: 1, initial: withGetter, apply() {} }
    await expectRefusal(place.open(previous), 'INVALID', /does not keep the getter at total/)
    const plain = { ...previous, initial: () => ({ total: 1 }) }
    await run(place, plain, 1)
    expect(await run(place, { ...plain, version: 2, previous })).toEqual({ total: 1 })
  },

  async 'keeps a field that its format forgets, until a new version stores it'(place) {
    const previous = {
      version: 1,
      initial: () => ({ paid: 0, refunded: 0 }),
      apply: (state: { refunded: number }, cents: number) => (state.refunded += cents),
      stateFormat: {
        encode: ({ paid }: { paid: number }) => String(paid),
        decode: (bytes: Buffer) => ({ paid: Number(bytes), refunded: 0 }),
      },
    }
    const machine = await place.open(previous)
    await machine.commit(5)
    await expectRefusal(machine.snapshot(), 'INVALID', /at refunded.*private field.*new version/)
    await machine.close()
    const next = { ...previous, ...V8, version: 2 }
    await run(place, { ...next, previous }, 2, 'snapshot')
    expect(await run(place, next)).toEqual({ paid: 0, refunded: 7 })
  },

  async 'refuses its own decode until it names a version'(place) {
    const options = { ...UNNAMED, ...ownJson() }
    await expectRefusal(place.open(options), 'INVALID', /must only return the state.*version: 1/)
    await run(place, { ...options, version: 1 }, 1, 'snapshot')
  },

  async 'applies nothing while it encodes a large state, and all in order afterwards'(place) {
    const options = {
      initial: () => ({ first: 0, padding: Array.from({ length: 30_000 }, () => 0), last: 0 }),
      apply: (state: { first: number; last: number }) => (state.last = ++state.first),
      snapshotBytes: 200,
    }
    const machine = await place.open(options)
    const commits = Array.from({ length: 20 }, () => machine.commit(0))
    await commits[0]
    await Promise.all([machine.snapshot(), machine.close()])
    expect(await Promise.all(commits)).toEqual(commits.map((_, index) => index + 1))
    expect([await run(place, options), place.events]).toMatchObject([{ first: 20, last: 20 }, []])
  },
}
