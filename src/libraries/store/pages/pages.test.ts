/**
 * A store's rows and ids in pages, beside a plain Map and a snapshot that `JSON.stringify` writes.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import type { FrozenState } from '#libraries/state-machine'
import { seeds } from '../../../../test/harness/depth.ts'
import type { Effects, StoreRecord } from '../format.ts'
import { freezeState, stateDecoder } from '../snapshot.ts'
import { StoreState } from '../state.ts'

type Pair = readonly [key: string, text: string]
type Change = readonly [key: string, text: string | undefined]

const MIB = 1024 * 1024
const LETTERS = Array.from(
  '\0\n"\\ab\x7f\x80é\u07ff\u0800’\ud7ff\ue000\ufeff\ufffd\uffff😀\u{10ffff}',
)
const SURROGATES = ['\ud800', '\udbff', '\udc00', '\udfff']
/** Around the sizes at which a prefix, a cell and a block end. */
const STEMS = [0, 0, 0, 0, 30, 126, 636, 1150].map((length) => 'k'.repeat(length))

function wordOf(random: Prng, lengthMax: number): string {
  const letterOf = (): string => random.pick(random.int(0, 5) === 0 ? SURROGATES : LETTERS)
  return Array.from({ length: random.int(0, lengthMax) }, letterOf).join('')
}

function apply(state: StoreState, transactions: Effects[], more: Partial<StoreRecord> = {}): void {
  state.apply({ writer: 'w', after: state.position, transactions, ...more }, state.revision + 1)
}

function write(state: StoreState, changes: readonly Change[]): void {
  const writes = changes.map(([key, text]) => ({ table: 't', key, text }))
  apply(state, [{ id: undefined, answer: '', writes, events: [] }])
}

function remember(state: StoreState, ids: readonly Pair[], more: Partial<StoreRecord>): void {
  const transactions = ids.map(([id, answer]) => ({ id, answer, writes: [], events: [] }))
  apply(state, transactions, more)
}

/** Lets the compactor work as it does in a store that gets no further writes. */
function rest({ compactor }: StoreState): void {
  const turns: Array<() => void> = []
  compactor.soon = (work) => turns.push(work)
  compactor.step()
  for (const turn of turns) turn()
  compactor.soon = null
}

/** The lines of a snapshot, as `store-format.md` has them. */
function linesOf(owner: object, pairs: readonly Pair[]): string {
  let lines = ''
  for (let at = 0; at < pairs.length;) {
    const chunk = { ...owner, keys: [] as string[], values: [] as string[] }
    for (let length = 0; at < pairs.length && chunk.keys.length < 512 && length < 256 * 1024;) {
      const [key, text] = pairs[at++] as Pair
      chunk.keys.push(key)
      chunk.values.push(text)
      length += key.length + text.length
    }
    lines += `${JSON.stringify(chunk)}\n`
  }
  return lines
}

function headOf({ storeId, position, revision, rowBytes, answers }: StoreState): string {
  return `${JSON.stringify({ storeId, position, revision, rowBytes, timeMs: answers.timeMs })}\n`
}

/** Reads one part at each call, as a snapshot does between transactions. */
class Snapshot {
  readonly #frozen: FrozenState
  readonly #parts: Iterator<Buffer>
  readonly #read: Buffer[] = []
  readonly expected: Buffer

  constructor(state: StoreState, lines: string) {
    this.#frozen = freezeState(state)
    this.#parts = this.#frozen.parts()[Symbol.iterator]()
    this.expected = Buffer.from(headOf(state) + lines)
  }

  step(): boolean {
    const next = this.#parts.next()
    if (next.done !== true) this.#read.push(next.value)
    return next.done !== true
  }

  finish(): void {
    while (this.step());
    expect(Buffer.concat(this.#read).equals(this.expected)).toBe(true)
    this.#frozen.release()
  }
}

function load(bytes: Buffer, chunkBytes = bytes.length): StoreState {
  const decoder = stateDecoder()
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    const chunk = Buffer.from(bytes.subarray(at, at + chunkBytes))
    decoder.write(chunk)
    chunk.fill(0)
  }
  return decoder.end()
}

function take(rows: Iterable<Pair> | undefined, count: number): Pair[] {
  const taken: Pair[] = []
  for (const row of rows ?? []) if (taken.push(row) === count) break
  return taken
}

test.each(seeds(3, 12, 300))(
  'rows agree with a map, and snapshots keep theirs while the rows change (seed %i)',
  (seed) => {
    const random = new Prng(seed)
    const keyOf = (): string =>
      (seed % 3 === 0 ? '' : random.pick(STEMS)) + wordOf(random, random.pick([1, 4, 4, 4]))
    const textOf = (): string => {
      const lengthMax = random.int(0, 2000) === 0 ? MIB : random.pick([9, 9, 9, 700, 2000])
      const length = random.int(0, seed % 3 === 0 ? 9 : lengthMax)
      return JSON.stringify(wordOf(random, 3) + 'v'.repeat(length))
    }
    let state = new StoreState()
    const model = new Map<string, string>()
    const snapshots: Snapshot[] = []
    let sorted: Pair[] = []
    for (let round = 0; round < 24; round++) {
      // It grows, shrinks by ranges and here and there, and grows again.
      const from = random.int(0, sorted.length)
      const doomed = round % 8 === 7 ? sorted.filter(() => random.int(0, 5) > 0) : []
      const changes: Change[] = [...doomed, ...sorted.slice(from, from + 60)].map(([key]) => [
        key,
        undefined,
      ])
      for (let count = 0; count < 400; count++) {
        const key = count % 4 === 0 && sorted.length > 0 ? random.pick(sorted)[0] : keyOf()
        changes.push([key, count % 9 === 0 ? undefined : textOf()])
      }
      if (round === 3) changes.push(['', JSON.stringify('’'.repeat(349_000))])
      if (round === 5) changes.push(['😀'.repeat(MIB / 8), '0'])
      write(state, changes)
      for (const [key, text] of changes) {
        if (text === undefined) model.delete(key)
        else model.set(key, text)
      }
      sorted = [...model].sort(([a], [b]) => (a < b ? -1 : 1))

      const table = state.tableOf('t')
      expect(changes.filter(([key]) => table.get(key) !== model.get(key))).toEqual([])
      const sizes = sorted.map(([key, text]) => Buffer.byteLength(key) + Buffer.byteLength(text))
      expect(state.rowBytes).toBe(sizes.reduce((sum, size) => sum + size + 64, 0))
      const [first, end] = [keyOf(), round % 5 === 0 ? undefined : keyOf()]
      const above = sorted.filter(([key]) => key >= first)
      const below = sorted.filter(([key]) => end === undefined || key < end)
      expect(take(table.from(first), 200)).toEqual(above.slice(0, 200))
      expect(take(table.below(end), 200)).toEqual(below.toReversed().slice(0, 200))
      expect(table.count(first, end)).toBe(below.filter(([key]) => key >= first).length)
      expect(table.size).toBe(model.size)

      for (const snapshot of snapshots) snapshot.step()
      if (snapshots.length === 3) snapshots.splice(random.int(0, 2), 1)[0]?.finish()
      if (round % 2 === 0) snapshots.push(new Snapshot(state, linesOf({ table: 't' }, sorted)))
      if (round === 10) state = load(snapshots.at(-1)?.expected as Buffer, random.int(50, 9000))
    }
    write(
      state,
      sorted.map(([key]) => [key, undefined]),
    )
    for (const snapshot of snapshots) snapshot.finish()
    rest(state)
    // A page or a chain that has lost count of its references would still be there.
    expect([state.memory.pages.isEmpty, state.memory.hasChains]).toEqual([true, false])
  },
)

test.each(seeds(2, 10, 300))(
  'ids agree with a map through expiry, erasure and snapshots (seed %i)',
  (seed) => {
    const random = new Prng(seed)
    let state = new StoreState()
    const [recent, dated] = [new Map<number, Pair[]>(), new Map<number, Pair[]>()]
    const join = (groups: typeof recent, key: number, ids: Pair[]) =>
      groups.set(key, [...(groups.get(key) ?? []), ...ids])
    const used: string[] = []
    const snapshots: Snapshot[] = []
    for (let round = 0, timeMs = 0; round < 40; round++) {
      const keepIdsMs = random.pick([1000, 1000, 1500])
      const elapsedMs = random.pick([undefined, 1, 1, 1, 1, 300, 700])
      const ids = Array.from({ length: random.pick([1, 5, 100, 900]) }, (): Pair => {
        const id = String(used.length).padStart(22, 'i')
        used.push(id)
        return [id, JSON.stringify(wordOf(random, 4).padEnd(random.pick([9, 9, 60, 800])))]
      })
      const drops = round % 17 === 16
      remember(state, ids, {
        keepIdsMs,
        ...(elapsedMs !== undefined && { elapsedMs }),
        ...(drops && { dropAnswers: true }),
      })
      for (const group of drops ? [...recent.values(), ...dated.values()] : [])
        group.forEach(([id], index) => (group[index] = [id, '']))
      join(recent, keepIdsMs, ids)
      if (elapsedMs !== undefined) {
        timeMs += elapsedMs
        for (const [keepMs, group] of recent)
          join(dated, (Math.ceil((timeMs + keepMs) / (keepMs / 100)) + 1) * (keepMs / 100), group)
        recent.clear()
        for (const deadlineMs of dated.keys()) if (deadlineMs <= timeMs) dated.delete(deadlineMs)
      }

      const model = new Map([...dated.values(), ...recent.values()].flat())
      const { answers } = state
      expect(used.filter((id) => answers.get(id) !== model.get(id))).toEqual([])
      const sizeBytes = Buffer.byteLength([...model].flat().join(''))
      expect([answers.count, answers.sizeBytes]).toEqual([model.size, sizeBytes])

      for (const snapshot of snapshots) snapshot.step()
      if (snapshots.length === 2) snapshots.splice(random.int(0, 1), 1)[0]?.finish()
      if (round % 3 !== 0) continue
      const lines = [
        ...Array.from(dated, ([deadlineMs, group]) => linesOf({ deadlineMs }, group)),
        ...Array.from(recent, ([keepMs, group]) => linesOf({ keepIdsMs: keepMs }, group)),
      ]
      snapshots.push(new Snapshot(state, lines.join('')))
      if (round === 21) state = load(snapshots.at(-1)?.expected as Buffer, random.int(50, 9000))
    }
    remember(state, [], { elapsedMs: 0 })
    remember(state, [], { elapsedMs: 2000 })
    for (const snapshot of snapshots) snapshot.finish()
    rest(state)
    const { memory, answers } = state
    expect([memory.pages.isEmpty, memory.hasChains]).toEqual([true, false])
    expect(answers.entries.sizeBytes).toBe(0)
  },
)

const scattered = (index: number): string => String(Math.imul(index, 0x9e37_79b1) >>> 0)

test.each([
  [60, 60_000],
  [300, 30_000],
  [5000, 3000],
])('the memory of rows with %i bytes follows their size, up and down', (textBytes, rowCount) => {
  const state = new StoreState()
  const keys = Array.from({ length: rowCount }, (_, index) => scattered(index))
  const writeAll = (some: string[], text: string | undefined): void => {
    for (let at = 0; at < some.length; at += 500)
      write(
        state,
        some.slice(at, at + 500).map((key) => [key, text]),
      )
  }
  writeAll(keys, '1'.repeat(textBytes))
  const fullBytes = state.memory.usedBytes
  expect(fullBytes).toBeLessThan(1.3 * state.sizeBytes)

  const frozen = freezeState(state)
  expect(state.memory.usedBytes).toBe(fullBytes)
  writeAll(keys, '2'.repeat(textBytes))
  writeAll(keys.slice(rowCount / 20), undefined)
  frozen.release()
  rest(state)
  expect(state.memory.sizeBytes).toBeLessThan(fullBytes / 4)
})

test('a store with one row and one id holds two pages', () => {
  const state = new StoreState()
  write(state, [['a', '1']])
  remember(state, [['id', 'answer']], { keepIdsMs: 1000 })
  expect(state.memory.sizeBytes + state.answers.entries.sizeBytes).toBeLessThan(17_000)
})

test('the index of the ids shrinks when most of them have expired', () => {
  const state = new StoreState()
  const ids = Array.from({ length: 30_000 }, (_, index): Pair => [scattered(index), 'answer'])
  remember(state, ids.slice(100), { keepIdsMs: 1000, elapsedMs: 0 })
  const fullBytes = state.answers.entries.sizeBytes
  remember(state, ids.slice(0, 100), { keepIdsMs: 1000, elapsedMs: 2000 })
  expect(state.answers.entries.sizeBytes).toBeLessThan(fullBytes / 10)
  expect(ids.filter(([id]) => state.answers.get(id) !== undefined)).toEqual(ids.slice(0, 100))
})

const HEAD = headOf(new StoreState())

test('a snapshot loads with unknown fields, with fields in another order, and without a last newline', () => {
  const lines = [
    '{"table":"t","keys":["a"],"values":["1"],"later":["x"]}',
    '{"table":"t","later":1,"keys":["b"],"values":["2"]}',
    '{"values": ["\\u0033"], "keys": ["c"], "table": "t"}',
  ]
  const rows = load(Buffer.from(HEAD + lines.join('\n'))).tableOf('t')
  expect([...rows.from('')].join(' ')).toBe('a,1 b,2 c,3')
})

test.each([
  '{"table":"t","keys":["b","a"],"values":["1","2"]}',
  '{"table":"t","keys":["a","b"],"values":["1"]}',
  '{"table":"t","keys":["a"],"values":["1","2"]}',
  '{"table":"t","keys":["a"],"values":["1',
  '{"table":"t","keys":["a"],"values":[1]}',
  '{"keys":["a"],"values":["1"]}',
  '{"keepIdsMs":1000,"keys":["a","a"],"values":["1","2"]}',
])('a snapshot with the line %s is refused', (line) => {
  expect(() => load(Buffer.from(`${HEAD + line}\n`))).toThrow(/ascend|chunk|twice/)
})
