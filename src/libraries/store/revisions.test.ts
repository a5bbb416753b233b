/** Readers that begin anywhere in a log of version 2 agree with the fold on which records count. */
import { expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import type { LogRecord } from '#libraries/state-machine'
import { changeRecordsOf, joinSnapshot } from '../state-machine/format.ts'
import { findLostRecords } from './description/index.ts'
import { recordsAt } from './feed.ts'
import { encodeRecord, STORE_VERSIONS } from './format.ts'
import type { StoreRecord } from './format.ts'
import type { StoreContext } from './host.ts'
import { hasLost, positionAfter } from './revisions.ts'
import type { Head } from './revisions.ts'

const END = 14

/** Writers decide on any earlier head. With `hasStranger`, some remember a history that was lost. */
function drawLog(prng: Prng, hasStranger: boolean) {
  const records: LogRecord[] = []
  /** Before each offset. */
  const heads: Head[] = [{ revision: 0, position: '' }]
  const lost: number[] = []
  const firstEnd = prng.pick([1, 4])
  for (let offset = 0; offset < END; offset++) {
    const head = heads[offset] as Head
    const seen = prng.chance(0.4) ? head : prng.pick(heads)
    const writes = prng.chance(0.7) ? [{ table: 'rows', key: 'a', text: '1' }] : []
    const fields = {
      writer: `${offset}`,
      transactions: [{ id: undefined, answer: '', events: [], writes }],
    }
    let record: StoreRecord = { ...fields, revision: seen.revision, after: seen.position }
    if (offset === 0 || prng.chance(0.2)) record = { writer: 'hint' }
    else if (offset < firstEnd) record = { ...fields, after: head.position }
    else if (hasStranger && prng.chance(0.25))
      record = { ...fields, revision: prng.int(0, END), after: `elsewhere ${offset}` }
    const isLost = hasLost(record, head)
    if (isLost) lost.push(offset)
    const counts = !isLost && record.after !== undefined
    heads.push(counts ? { revision: offset, position: positionAfter(record, offset) } : head)
    const version = offset < firstEnd ? STORE_VERSIONS.first : STORE_VERSIONS.second
    records.push({ ...changeRecordsOf(version)(encodeRecord(record)), offset } as LogRecord)
  }
  return { records, heads, lost }
}

test('a subscriber that begins at any offset gets the records that count', async () => {
  for (let seed = 0; seed < 100; seed++) {
    const prng = new Prng(seed)
    const { records, heads } = drawLog(prng, true)
    for (let offset = 0; offset < END; offset++) {
      const appliedEnd = prng.int(offset + 1, END)
      const read = async (at: number) => records.slice(at, at + prng.int(1, 4))
      const context = { log: { read }, machine: { appliedEnd, state: heads[appliedEnd] } }
      const found = await recordsAt(context as unknown as StoreContext, offset)
      expect(
        found.map((it) => it.decision !== null),
        `seed ${seed}`,
      ).toEqual(found.map((it) => it.offset > 0 && heads[it.offset + 1]?.revision === it.offset))
    }
  }
})

test('a description finds the records that have lost, also at the start of a trimmed log', async () => {
  for (let seed = 0; seed < 100; seed++) {
    const prng = new Prng(seed)
    const { records, heads, lost } = drawLog(prng, false)
    for (let offset = 0; offset < END; offset++) {
      const log = { start: prng.int(0, offset), end: END, version: STORE_VERSIONS.second }
      const head = `${JSON.stringify(heads[prng.int(log.start, END)])}\n`
      const source = {
        async *records(from: number, to: number) {
          if (from < log.start) throw new Error(`Offset ${from} is trimmed`)
          yield* records.slice(from, to)
        },
        newestSnapshot: async () => joinSnapshot({ upgrades: [], fields: [] }, Buffer.from(head)),
      }
      const shown = { start: offset, end: prng.int(offset, END) }
      expect([...(await findLostRecords(source, log, shown))], `seed ${seed}`).toEqual(
        lost.filter((it) => it >= shown.start && it < shown.end),
      )
    }
  }
})
