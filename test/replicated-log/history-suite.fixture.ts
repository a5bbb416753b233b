/** What history and named readers promise, on each place where a state machine can live. */
import { expect } from 'vitest'
import type { LogEvent, StateMachine, StoredChange } from '#libraries/embedded-log'
import type { MachineHistory } from '#libraries/state-machine'
import type { LogSettings, MachineSettings } from '../../src/libraries/replicated-log/api.ts'
import { codeOf, failureOf, LIST } from './log-world.fixture.ts'
import type { List } from './log-world.fixture.ts'

type Machine = MachineHistory<string> &
  Pick<StateMachine<List, string, number>, 'state' | 'commit' | 'snapshot' | 'close'> & {
    readonly log: { readonly start: number }
  }

/** One new log, and the clock of its programs. */
export interface HistorySetup {
  /** Opens {@link LIST}. */
  open(
    options?: Partial<Omit<MachineSettings<List, string, number>, keyof LogSettings>>,
  ): Promise<Machine>
  readonly events: readonly LogEvent[]
  nowMs(): number
  /** Lets the wall clock advance. */
  pass(ms: number): Promise<void>
}

/** Commits each letter, and takes a snapshot after it. Unhindered, only the last letter stays. */
export async function fill(machine: Omit<Machine, 'log'>, letters: string): Promise<void> {
  for (const letter of letters) {
    await machine.commit(letter)
    await machine.snapshot()
  }
}

export async function allOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}

export async function lettersOf(changes: AsyncIterable<StoredChange<string>>): Promise<string> {
  return (await allOf(changes)).map(({ change }) => change).join('')
}

/** Lets the reader acknowledge up to that letter. */
export async function readTo(machine: Machine, name: string, last: string): Promise<void> {
  const reader = await machine.openReader(name)
  for await (const { offset, change } of reader.changes()) if (change <= last) reader.ack(offset)
  await reader.close()
}

export const NEXT_VERSION = { version: 2, previous: LIST, migrate: (state: List) => state }

export const HISTORY_STORIES: Readonly<Record<string, (place: HistorySetup) => Promise<void>>> = {
  async 'keeps all changes until a program says otherwise, not when it omits the option'(place) {
    await (await place.open({ keepChangesMs: Infinity })).close()
    const script = await place.open()
    await fill(script, 'abcd')
    expect(await lettersOf(script.changes())).toBe('abcd')
    expect(await lettersOf(script.changes({ from: 2 }))).toBe('cd')
    await script.close()
    const list = await place.open({ keepChangesMs: 0 })
    await fill(list, 'e')
    expect(await lettersOf(list.changes())).toBe('e')
    expect(await failureOf(allOf(list.changes({ from: 1 })))).toMatchObject({
      code: 'OUT_OF_RANGE',
      message: expect.stringContaining('offsets 1 to 3 are deleted'),
    })
    expect(place.events).toEqual([])
  },

  async 'refuses a change that a restore has lost, while new ones take its offset'(place) {
    const list = await place.open()
    let end = 0
    for (const lostCount of [1, 2]) {
      for (const ticks of [0, 1, 2, 4, 8, 16]) {
        const after = { offset: end + lostCount - 1, timestampMs: place.nowMs() - 60_000 }
        const refusal = codeOf(list.openReader(`reader-${end}`, { after }))
        for (let tick = 0; tick < ticks; tick++) await Promise.resolve()
        await Promise.all([list.commit('a'), list.commit('b')])
        end += 2
        expect(await refusal).toBe('OUT_OF_RANGE')
      }
    }
    expect(await list.readers()).toEqual([])
  },

  async 'keeps changes for a time, and finds them by time'(place) {
    const list = await place.open({ keepChangesMs: 100_000 })
    await fill(list, 'ab')
    await place.pass(60_000)
    const from = new Date(place.nowMs())
    await fill(list, 'cd')
    expect(await lettersOf(list.changes({ from: new Date(-5) }))).toBe('abcd')
    const [first] = await allOf(list.changes({ from }))
    expect(first).toMatchObject({ offset: 2, change: 'c', version: 1 })
    expect(first?.timestampMs).toBeGreaterThanOrEqual(from.getTime())
    await place.pass(60_000)
    expect(await lettersOf(list.changes({ from: new Date(place.nowMs()) }))).toBe('')
    await fill(list, 'ef')
    expect(await lettersOf(list.changes({ from: new Date(0) }))).toBe('cdef')
    await list.close()
    expect((await place.open()).state.items.join('')).toBe('abcdef')
  },

  async 'waits for its slowest reader, across restarts, until that is removed'(place) {
    const first = await place.open()
    const slow = await first.openReader('slow')
    await readTo(first, '__proto__', '')
    await fill(first, 'abcd')
    await readTo(first, '__proto__', 'c')
    for await (const { offset } of slow.changes()) if (offset === 0) slow.ack(offset)
    await first.close()
    const second = await place.open()
    await fill(second, 'efg')
    await second.close()
    const list = await place.open()
    expect(list.log.start).toBe(1)
    expect(await list.readers()).toEqual([
      { name: '__proto__', offset: 3, lag: 4, isLost: false },
      { name: 'slow', offset: 1, lag: 6, isLost: false },
    ])
    expect(await lettersOf((await list.openReader('slow', { from: 7 })).changes())).toBe('bcdefg')
    expect([await list.removeReader('slow'), await list.removeReader('slow')]).toEqual([
      true,
      false,
    ])
    await fill(list, 'h')
    expect(list.log.start).toBe(3)
    expect(place.events).toEqual([])
  },

  async 'warns of a reader that lags, and tells everybody when it passes the bound'(place) {
    const list = await place.open({ readerLagMax: 4 })
    const reader = await list.openReader('paused')
    const events = () => place.events.map(({ level, event }) => `${level} ${event}`)
    await fill(list, 'abcde')
    expect([list.log.start, events()]).toEqual([0, ['warn log.reader.lagging']])
    await fill(list, 'fg')
    expect([list.log.start, events().slice(1)]).toEqual([6, ['error log.reader.lost']])
    expect(await list.readers()).toMatchObject([{ offset: 0, isLost: true }])
    expect(await codeOf(allOf(reader.changes({ follow: true })))).toBe('OUT_OF_RANGE')
    await reader.close()
    expect((await failureOf(list.openReader('paused'))).message).toContain('after: { offset: 5 }')
    const resumed = await list.openReader('paused', { after: { offset: 5 } })
    expect(await lettersOf(resumed.changes())).toBe('g')
  },

  async 'moves a reader to the change that a program has stored, if the log has that'(place) {
    const list = await place.open({ keepChangesMs: Infinity })
    await fill(list, 'abc')
    await readTo(list, 'table', 'c')
    const [a, b] = await allOf(list.changes())
    for (const [after, rest] of [
      [a, 'bc'],
      [null, 'abc'],
      [b, 'c'],
    ] as const) {
      const reader = await list.openReader('table', { after })
      expect(await list.readers()).toMatchObject([{ lag: rest.length }])
      expect(await lettersOf(reader.changes())).toBe(rest)
      await reader.close()
    }
    for (const after of [{ offset: 3 }, { offset: 1, timestampMs: 5 }]) {
      expect((await failureOf(list.openReader('table', { after }))).message).toContain('restored')
    }
  },

  async 'follows new changes, never ahead of the state, until a signal or the close'(place) {
    const list = await place.open()
    const stop = new AbortController()
    const reader = await list.openReader('live')
    const feeds = [
      list.changes({ follow: true, signal: stop.signal }),
      list.changes({ follow: true }),
      reader.changes({ follow: true }),
    ]
    for (const letter of 'ab') {
      const seen = feeds.map(async (it) => [
        (await it.next()).value?.change,
        list.state.items.at(-1),
      ])
      await list.commit(letter)
      expect(await Promise.all(seen)).toEqual(feeds.map(() => [letter, letter]))
    }
    const rests = feeds.map(lettersOf)
    stop.abort()
    expect(await rests[0]).toBe('')
    expect(await codeOf(allOf(list.changes({ signal: stop.signal })))).toBe('ABORTED')
    await list.close()
    expect(await Promise.all(rests)).toEqual(['', '', ''])
    expect(await codeOf(allOf(list.changes()))).toBe('CLOSED')
    expect(await codeOf(list.openReader('late'))).toBe('CLOSED')
  },

  async 'decodes each change by its version, and passes over the upgrade'(place) {
    const old = await place.open({ keepChangesMs: Infinity })
    await fill(old, 'ab')
    await old.close()
    const changeFormat = { encode: String, decode: String }
    const v2 = { version: 2, previous: LIST, migrate: (state: List) => state, changeFormat }
    const upgraded = await place.open(v2)
    await readTo(upgraded, 'all', 'b')
    expect(await upgraded.readers()).toMatchObject([{ lag: 0 }])
    await fill(upgraded, 'cde')
    await upgraded.close()
    const changes = await allOf((await place.open(v2)).changes({ from: 1 }))
    expect(changes.map((it) => `${it.offset}${it.change}${it.version}`).join()).toBe(
      '1b1,3c2,4d2,5e2',
    )
  },

  async 'repeats a change that was not acknowledged, although an upgrade follows it'(place) {
    const old = await place.open({ keepChangesMs: Infinity })
    await fill(old, 'ab')
    await old.close()
    const list = await place.open(NEXT_VERSION)
    await readTo(list, 'reader', 'a')
    expect(await lettersOf((await list.openReader('reader')).changes())).toBe('b')
  },

  async 'keeps more changes from before its upgrade on, and fewer only if it has opened'(place) {
    const old = await place.open()
    await fill(old, 'ab')
    await old.close()
    const second = await place.open({ ...NEXT_VERSION, keepChangesMs: Infinity })
    await fill(second, 'c')
    expect(await lettersOf(second.changes())).toBe('bc')
    await second.close()
    const migrate = (): List => {
      throw new Error('a bug')
    }
    const third = { version: 3, previous: { ...LIST, ...NEXT_VERSION }, migrate, keepChangesMs: 0 }
    expect((await failureOf(place.open(third))).message).toContain('a bug')
    const list = await place.open(NEXT_VERSION)
    await fill(list, 'de')
    expect(await lettersOf(list.changes())).toBe('bcde')
  },

  async 'refuses wrong arguments, and creates no reader for them'(place) {
    for (const options of [{ keepChangesMs: -1 }, { readerLagMax: Number.NaN }]) {
      expect(await codeOf(place.open(options))).toBe('INVALID')
    }
    const list = await place.open()
    await list.commit('a')
    for (const from of [-1, 0.5, '0', null, new Date(Number.NaN)] as never[]) {
      expect(await codeOf(allOf(list.changes({ from })))).toBe('INVALID')
      expect(await codeOf(list.openReader('x', { from }))).toBe('INVALID')
    }
    expect(() => list.changes(0 as never)).toThrow('must be an object')
    expect(await codeOf(allOf(list.changes({ from: 2 })))).toBe('OUT_OF_RANGE')
    for (const options of [{ after: 0 }, { after: {} }, { after: null, from: 0 }] as never[]) {
      expect(await codeOf(list.openReader('x', options))).toBe('INVALID')
    }
    for (const name of ['', 'queue:mails', 'highwater.diverged', 7 as never]) {
      expect(await codeOf(list.openReader(name))).toBe('INVALID')
    }
    expect(await list.readers()).toEqual([])
    const reader = await list.openReader('x')
    expect(await codeOf(list.openReader('x'))).toBe('BUSY')
    expect(() => reader.ack(0)).toThrow('that it has yielded')
  },
}
