/** A store's tables, size and stored format, without a log. */
import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../test/harness/depth.ts'
import { Batch } from './batch.ts'
import { decodeRecord, encodeRecord, eventIdOf, hashesOf } from './format.ts'
import { settingsOf } from './settings.ts'
import { freezeState, stateDecoder } from './snapshot.ts'
import { StoreState } from './state.ts'
import { Stopwatch } from './stopwatch.ts'
import type { Work } from './transaction.ts'

const settings = settingsOf('test', { tables: ['t'] })
const writer = '0123456789abcdef'
const PREFIXES = ['', '1', '__proto__', '"\n', 'é', '\ud800', '\0', '\uffff', '1\uffff']

function snapshotOf(state: StoreState): Buffer {
  const frozen = freezeState(state)
  const bytes = Buffer.concat([...frozen.parts()])
  frozen.release()
  return bytes
}

test.each(seeds(1, 3, 100))(
  'transactions, a replay and a snapshot agree with a map (seed %i)',
  (seed) => {
    const random = new Prng(seed)
    const prefixOf = (): string => random.pick(PREFIXES)
    const keyOf = (): string => `${prefixOf()}${random.int(0, 900) || ''}`
    const live = new StoreState()
    let replayed = new StoreState()
    let model = new Map<string, unknown>()
    for (let offset = 0; offset < 24; offset++) {
      const batch = new Batch({
        machine: { state: offset % 2 === 0 ? live : replayed },
        settings,
      } as never)
      for (let index = 0; index < 3; index++) {
        const next = new Map(model)
        const isRefused = random.int(0, 4) === 0
        const work: Work = (tx) => {
          // Whole pages are emptied, and at last the table.
          const dropped =
            offset % 6 === 5
              ? tx.list('t', offset === 17 ? {} : { after: keyOf(), limit: 600 })
              : []
          for (const { key } of dropped) if (next.delete(key)) tx.delete('t', key)
          for (let count = offset === 17 ? 0 : 150; count > 0; count--) {
            const key = keyOf()
            const value = count % 9 === 0 ? null : { [keyOf()]: count / 7 }
            if (JSON.stringify(tx.get('t', key)) !== JSON.stringify(next.get(key)))
              throw new Error(key)
            next.set(key, value)
            tx.set('t', key, value)
          }
          const sorted = [...next.keys()].toSorted()
          expect(tx.count('t')).toBe(sorted.length)
          for (const reverse of [false, true, false, true]) {
            const [prefix, after, before] = [prefixOf, keyOf, keyOf].map((draw) =>
              random.pick([draw(), undefined]),
            )
            const keys = sorted.filter(
              (it) =>
                it.startsWith(prefix ?? '') &&
                (after === undefined || it > after) &&
                (before === undefined || it < before),
            )
            const limit = random.int(0, 60)
            const rows = (reverse ? keys.toReversed() : keys)
              .slice(0, limit)
              .map((key) => ({ key, value: next.get(key) }))
            expect(tx.list('t', { prefix, after, before, limit, reverse })).toEqual(rows)
            expect(tx.count('t', { prefix, after, before })).toBe(keys.length)
          }
          return isRefused ? tx.refuse('no') : 'yes'
        }
        const { value } = batch.decide(
          { work, hashes: hashesOf(`${offset} ${index}`, 1), removal: null, own: null },
          null,
        )
        expect(String(value)).toBe(isRefused ? 'TransactionError: no' : 'yes')
        if (!isRefused) model = next
      }
      const { position: after, transactions } = batch
      const record = {
        writer,
        after,
        transactions,
        keepIdsMs: 1000,
        ...(offset % 3 === 0 && { elapsedMs: 400 }),
      }
      live.apply(record, offset)
      replayed.apply(decodeRecord(encodeRecord(record)), offset)
      expect(snapshotOf(replayed).equals(snapshotOf(live))).toBe(true)
      const decoder = stateDecoder()
      decoder.write(snapshotOf(replayed))
      replayed = decoder.end()
      const sizes = Array.from(
        model,
        ([key, value]) => 64 + Buffer.byteLength(key + JSON.stringify(value)),
      )
      expect([live.rowBytes, live.sizeBytes]).toEqual([
        sizes.reduce((a, b) => a + b, 0),
        replayed.sizeBytes,
      ])
    }
  },
)

const sha256 = (text: string) => createHash('sha256').update(text).digest()

test('hashes, records and snapshots are those of docs/internals/store-format.md', () => {
  const [id, request] = ['"r1"', '"r1",{"10":[null],"9":"é"}'].map((it) =>
    sha256(it).toString('base64url').slice(0, 22),
  )
  expect(hashesOf('r1', { 9: 'é', 10: [null], none: undefined })).toEqual({ id, request })
  expect(eventIdOf('s', 'x', 2)).toBe(sha256('s,x,2').toString('hex', 0, 16))
  const state = new StoreState()
  const apply = (offset: number, fields: object) =>
    state.apply(decodeRecord(Buffer.from(JSON.stringify({ writer, ...fields }))), offset)
  const after = `0000000000000001-00000-${writer}`
  const transactions = [
    { id, request, refusal: 'no' },
    {
      writes: [
        ['t', 'a', { n: 1 }],
        ['t', 'b'],
      ],
    },
  ]
  apply(1, { after: '', storeId: 's' })
  apply(2, { after, keepIdsMs: 1000, elapsedMs: 5, transactions, unknown: 1 })
  apply(3, { waits: true })
  expect(() => apply(4, { after, transactions })).toThrow('another history')
  expect(String(snapshotOf(state)).split('\n')).toEqual([
    `{"storeId":"s","position":"0000000000000002-00001-${writer}","revision":2,"rowBytes":72,"timeMs":5}`,
    String.raw`{"table":"t","keys":["a"],"values":["{\"n\":1}"]}`,
    String.raw`{"deadlineMs":1020,"keys":["${id}"],"values":["${request}!\"no\""]}`,
    '',
  ])
})

test.each([
  [1e9, 7, 7],
  [7, 1e9, 7],
  [7, -1e9, 0],
])('ids age by what both clocks confirm (%i and %i ms)', (monotonicMs, wallMs, elapsedMs) => {
  const clock = { monotonicMs: () => 0, wallMs: () => 0 }
  const stopwatch = new Stopwatch(clock as never)
  Object.assign(clock, { monotonicMs: () => monotonicMs, wallMs: () => wallMs })
  expect(stopwatch.elapsedMs).toBe(elapsedMs)
})
