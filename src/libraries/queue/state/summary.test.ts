import { expect, it } from 'vitest'
import type { Clock } from '#foundation/io'
import type { ReplicatedLog } from '#libraries/replicated-log/client'
import { readSummary, SUMMARY_OFFSET_MIN } from './summary.ts'

const headers = [{ key: 'hw.version', value: Buffer.from('2') }]

/** A number stands for a summary that includes so many of the records after `SUMMARY_OFFSET_MIN`. */
type Entry = number | 'change'

function valueOf(entry: Entry): Buffer {
  const summary = entry === 'change' ? undefined : { at: SUMMARY_OFFSET_MIN + entry }
  return Buffer.from(JSON.stringify({ type: 'claim', jobs: [], summary }))
}

it.for<[stored: Entry[], coming: Entry[] | 'no worker', wanted: number | null]>([
  [['change', 1], 'no worker', 1],
  [['change', 1, 0], 'no worker', 1],
  [['change', 0], 'no worker', null],
  [['change', 1, 'change'], 'no worker', null],
  [['change'], [0, 'change', 1], 1],
  [['change', 0], [1], 1],
  [['change'], [0], null],
])('a reader takes only a summary of all changes: after %j and then %j', async (row) => {
  const [stored, coming, wanted] = row
  const log = {
    start: 0,
    end: SUMMARY_OFFSET_MIN + stored.length,
    sync: async () => {},
    read: async (offset: number) => [
      { value: valueOf(stored[offset - SUMMARY_OFFSET_MIN] ?? 'change'), headers },
    ],
    tail: () => (coming as Entry[]).map((entry) => ({ value: valueOf(entry), headers })),
  } as unknown as ReplicatedLog
  const clock = { after: () => ({ cancel() {} }) } as unknown as Clock
  const summary = await readSummary(log, clock, async () => coming !== 'no worker')
  expect(summary).toEqual(wanted === null ? null : { at: SUMMARY_OFFSET_MIN + wanted })
})

it('a reader takes no summary of version 1, whose figures end with time', async () => {
  const log = {
    start: 0,
    end: SUMMARY_OFFSET_MIN + 1,
    sync: async () => {},
    read: async () => [{ value: valueOf(0), headers: [] }],
  } as unknown as ReplicatedLog
  expect(await readSummary(log, {} as Clock, async () => true)).toBeNull()
})
