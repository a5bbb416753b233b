/** What a snapshot keeps of a state. It runs wherever versions-suite.fixture.ts does. */
import { deserialize, serialize } from 'node:v8'
import { expect } from 'vitest'
import { expectRefusal, run } from './versions-suite.fixture.ts'
import type { Place } from './versions-suite.fixture.ts'

type Table = Record<string, unknown>
const V8 = { stateFormat: { encode: serialize, decode: deserialize } }

class Cart {
  items = []
}

function warnsOf(what: string | null, make: () => unknown, format = {}) {
  return async (place: Place): Promise<void> => {
    const apply = (state: Table): void => void (state['value'] = make())
    await run(place, { initial: () => ({}), apply, ...format }, 1, 'snapshot', 2, 'snapshot')
    const warning = {
      event: 'log.snapshot.lossy',
      message: expect.stringContaining(`keep the ${what} at value`),
    }
    expect(place.events).toMatchObject(what === null ? [] : [warning])
  }
}

function keepsKeysIn(newTable: () => Table) {
  return async (place: Place): Promise<void> => {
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

/**
 * A program with its own format and no version, which counts visits. `apply` remembers each
 * user that it has looked up, so it would go on changing a state that a copy has replaced.
 */
function visitors() {
  type User = { name: string; visits: number }
  const index = new Map<string, User>()
  return {
    initial: (): User[] => [{ name: 'ann', visits: 0 }],
    apply(users: User[], name: string) {
      const user = (index.get(name) ?? users.find((it) => it.name === name)) as User
      index.set(name, user)
      user.visits += 1
    },
    stateFormat: {
      encode: (users: User[]) => JSON.stringify(users),
      decode: (bytes: Buffer) => JSON.parse(String(bytes)) as User[],
    },
  }
}

const withGetter = () => Object.defineProperty({}, 'total', { get: () => 1, enumerable: true })

export const SNAPSHOT_STORIES: Readonly<Record<string, (place: Place) => Promise<void>>> = {
  "keeps a user's key __proto__ in a plain object": keepsKeysIn(() => ({})),
  'keeps an object without a prototype': keepsKeysIn(() => Object.create(null) as Table),
  'warns that JSON loses undefined': warnsOf('undefined property', () => undefined),
  'warns that JSON loses -0': warnsOf('negative zero', () => -0),
  'warns that JSON loses a getter': warnsOf("getter or read-only property 'total'", withGetter),
  'warns that JSON loses a symbol': warnsOf('key Symbol(a)', () => ({ [Symbol('a')]: 1 })),
  "warns that JSON loses an array's property": warnsOf("array's property 'index'", () =>
    /a/.exec('a'),
  ),
  'warns that JSON thaws an object': warnsOf('frozen or sealed object', () => Object.freeze({})),
  'warns that node:v8 loses a class': warnsOf('Cart', () => new Map([['a', new Cart()]]), V8),
  'warns that node:v8 adds a prototype': warnsOf(
    'object without a prototype',
    () => Object.create(null),
    V8,
  ),
  'warns that node:v8 loses a getter': warnsOf('function value', withGetter, V8),
  'does not warn of what node:v8 keeps': warnsOf(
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

  async 'warns a program whose snapshots cannot be tried, until it names a version'(place) {
    await run(place, visitors())
    await run(place, { ...visitors(), version: 1 })
    const message = expect.stringContaining('write version: 1')
    expect(place.events).toEqual([{ level: 'warn', event: 'log.snapshot.untried', message }])
  },

  async 'keeps the changes of a program without a version that remembers objects of its state'(
    place,
  ) {
    for (const visits of [1, 2, 3])
      expect(await run(place, visitors(), 'ann')).toEqual([{ name: 'ann', visits }])
    await run(place, visitors(), 'ann', 'snapshot')
    expect(await run(place, visitors())).toEqual([{ name: 'ann', visits: 4 }])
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
