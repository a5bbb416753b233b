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
 * A program without a version. It counts visits through an index that `decode` builds.
 *
 * @param format what becomes of a user's Set
 */
function visitors(format: 'keeps' | 'loses' | 'throws', { clearsIndex = true } = {}) {
  type User = { name: string; visits: number; tags: Set<string> }
  const index = new Map<string, User>()
  const stored = (tags: Set<string>) => ({ keeps: [...tags], loses: [], throws: tags })[format]
  return {
    initial: (): User[] => [],
    apply(users: User[], name: string) {
      const user = index.get(name) ?? visitor(name, 0)
      if (!index.has(name)) users.push(user)
      index.set(name, user)
      user.visits += 1
    },
    stateFormat: {
      encode: (users: User[]) =>
        JSON.stringify(users.map((it) => ({ ...it, tags: stored(it.tags) }))),
      decode(bytes: Buffer) {
        if (clearsIndex) index.clear()
        const users = JSON.parse(String(bytes)) as User[]
        for (const user of users)
          index.set(user.name, Object.assign(user, { tags: new Set(user.tags) }))
        return users
      },
    },
  }
}

const visitor = (name: string, visits: number) => ({ name, visits, tags: new Set(['paid']) })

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
    await run(place, visitors('keeps'))
    await run(place, { ...visitors('keeps'), version: 1 })
    const message = expect.stringContaining('write version: 1')
    expect(place.events).toEqual([{ level: 'warn', event: 'log.snapshot.untried', message }])
  },

  async 'deletes nothing if a format without a version fails its trial at the opening'(place) {
    await run(place, visitors('throws'), 'ann', 'bob', 'ann')
    const machine = await place.open({ ...visitors('throws'), snapshotBytes: 1, skip: [1] })
    for (const call of ['snapshot', 'erase'] as const) {
      await machine.commit('ann')
      await expectRefusal(machine[call](), 'INVALID', /not iterable.*Correct stateFormat/)
    }
    const { state, log } = machine
    expect([state, log.start, await log.loadSnapshot()]).toEqual([[visitor('ann', 4)], 0, null])
    await machine.close()
    await run(place, { ...visitors('keeps'), skip: [1] })
    expect(await run(place, visitors('keeps'))).toEqual([visitor('ann', 4)])
  },

  async 'keeps the state and its index through the trial of a format'(place) {
    const programs = [
      ...(['keeps', 'keeps', 'loses', 'throws'] as const).map((format) => visitors(format)),
      visitors('keeps', { clearsIndex: false }),
    ]
    for (const [index, program] of programs.entries())
      expect(await run(place, program, 'ann')).toEqual([visitor('ann', index + 1)])
  },

  async 'never keeps a second replay that an index has spoiled'(place) {
    await run(place, visitors('keeps'), 'ann')
    const stale = { clearsIndex: false }
    await expectRefusal(place.open(visitors('throws', stale)), 'INVALID', /Correct stateFormat/)
    expect(await run(place, visitors('loses', stale), 'ann')).toMatchObject([{ visits: 2 }])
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
