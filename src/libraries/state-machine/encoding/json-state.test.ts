import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { openStateMachine } from '#libraries/embedded-log'
import { byDepth } from '../../../../test/harness/depth.ts'
import { temporaryFolder } from '../../../../test/harness/processes.ts'
import { GuardedRules } from '../guarded-rules.ts'
import { allSteps } from '../rules.ts'
import { findLoss } from './find-loss.ts'
import { decodeJsonState, JSON_BYTES_MAX, JsonStateWriter } from './json-state.ts'

const RUNS = { seed: 75, numRuns: byDepth(60, 100, 5000) }

function encode(state: object): Buffer {
  const writer = new JsonStateWriter(state)
  while (writer.step());
  expect(writer.hasChanged().next()).toEqual({ done: true, value: false })
  return Buffer.concat(writer.finish())
}

/** The padding moves the end of the first step into the values. */
const states = fc
  .tuple(fc.integer({ min: 1960, max: 2000 }), fc.array(fc.json({ maxDepth: 4 }), { minLength: 5 }))
  .map(([length, texts]) => ({
    padding: Array.from({ length }, () => 0),
    values: texts.map((text): unknown => JSON.parse(text)),
  }))

test('the steps give the text of JSON.stringify, wherever they end', async () => {
  const property = fc.property(states, (state) => {
    const withGaps = { first: undefined, ...state, last: undefined }
    expect(String(encode(withGaps))).toBe(JSON.stringify(withGaps))
  })
  await fc.assert(property, RUNS)
})

test('objects keep a missing or assigned prototype, wherever they lie', async () => {
  const endless = fc.iterator(fc.nat(4), { minLength: Infinity })
  const property = fc.property(states, endless, (state, choices) => {
    const vary = (value: unknown): void => {
      if (typeof value !== 'object' || value === null) return
      Object.values(value).forEach(vary)
      const prototype = [null, { inner: Object.create(null) as object }, [1]][
        choices.next().value as number
      ]
      if (!Array.isArray(value) && prototype !== undefined) Object.setPrototypeOf(value, prototype)
    }
    state.values.push(JSON.parse('{"__proto__":{},"7":{}}'))
    vary(state)
    const bytes = encode(state)
    const copy = decodeJsonState(bytes) as object
    const steps = findLoss(state, copy)
    let step = steps.next()
    while (!step.done) step = steps.next()
    expect([step.value, String(encode(copy))]).toEqual([null, String(bytes)])
  })
  await fc.assert(property, RUNS)
})

interface Lists {
  done: number[]
  open: number[]
  byKey: Record<string, number>
}

test.for<[string, (state: Lists) => unknown]>([
  ['sorts a list', ({ open }) => open.sort((a, b) => (a % 7) - (b % 7))],
  ['reverses a list', ({ open }) => Object.assign(open, open.toReversed())],
  ['rotates a list', ({ open }) => open.push(...open.splice(0, 1))],
  ['moves entries to another list', ({ done, open }) => done.push(...open.splice(-1))],
  ['swaps two lists', (it) => Object.assign(it, { done: it.open, open: it.done })],
  [
    'renames a key',
    ({ byKey }) => {
      const [key = '', value = 0] = Object.entries(byKey).at(-1) ?? []
      byKey[`${key}x`] = value
      Reflect.deleteProperty(byKey, key)
    },
  ],
])('a snapshot has each entry once, although the program %s between its steps', ([, change]) => {
  const rules = new GuardedRules('/log', { initial: () => ({}), apply() {} }, false)
  const all = Array.from({ length: 7500 }, (_, index) => index)
  for (const changedAfter of [[1], [2], [3], [1, 2], [1, 2, 3, 4]]) {
    const byKey = Object.fromEntries(all.slice(5000).map((it) => [`k${it}`, it]))
    const state = { done: all.slice(0, 2500), open: all.slice(2500, 5000), byKey }
    const steps = rules.encodeInSteps(state, true)
    let step = steps.next()
    for (let count = 1; !step.done; step = steps.next())
      if (changedAfter.includes(count++)) change(state)
    const stored = decodeJsonState(Buffer.concat(step.value.parts)) as Lists
    const entries = [...stored.done, ...stored.open, ...Object.values(stored.byKey)]
    expect([entries.length, new Set(entries).size]).toEqual([all.length, all.length])
  }
})

test('a getter is found in any row of a large table', () => {
  const rows: object[] = Array.from({ length: 30_000 }, () => ({ sold: 0 }))
  rows.push(Object.defineProperty({}, 'free', { get: () => 3, enumerable: true }))
  const rules = new GuardedRules('/log', { initial: () => ({}), apply() {} }, true)
  expect(() => allSteps(rules.encodeInSteps({ rows }, true))).toThrow('getter at rows.30000.free')
})

test.for([0, 3, 2_001, 100_000])(
  'a named entry is found in any array with %i elements',
  (length) => {
    const list = Object.assign(
      Array.from({ length }, () => 0),
      { ada: 1 },
    )
    const writer = new JsonStateWriter({ before: Array.from({ length: 60_000 }, () => []), list })
    while (writer.step());
    expect(writer.loss).toEqual({ what: expect.stringMatching(/'ada'.*list/), isRefused: true })
  },
)

test('a cycle is refused, also across steps', () => {
  const items: unknown[] = Array.from({ length: 5000 }, () => ({}))
  items.push(items)
  expect(() => encode({ items })).toThrow('second reference to an object at items.5000')
})

test(
  'a state beyond the limit gets a warning first, then no snapshot, and still opens',
  { tags: 'ci' },
  async () => {
    const [path, events] = [temporaryFolder('large'), [] as string[]]
    const megabyte = '€'.repeat(333_333)
    const options = {
      initial: () => ({ texts: [] as string[] }),
      apply: ({ texts }: { texts: string[] }, count: number) =>
        texts.push(...Array.from({ length: count }, () => megabyte)),
      onEvent: ({ event }: { event: string }) => events.push(event),
    }
    const machine = await openStateMachine(path, options)
    await machine.commit(135)
    await machine.snapshot()
    expect(events).toContain('log.snapshot.large')
    await machine.commit(405)
    await expect(machine.snapshot()).rejects.toMatchObject({ code: 'TOO_LARGE' })
    await machine.close()
    const again = await openStateMachine(path, options)
    expect([again.state.texts.length, again.log.start]).toEqual([540, 0])
    await again.close()
  },
)

test('a stored snapshot with more bytes than the limit is decoded', { tags: 'long' }, () => {
  const length = Math.ceil(JSON_BYTES_MAX / 3)
  const bytes = Buffer.concat([Buffer.from('["'), Buffer.alloc(3 * length, '€'), Buffer.from('"]')])
  expect((decodeJsonState(bytes) as string[])[0]?.length).toBe(length)
})
