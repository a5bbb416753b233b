import { expect, it } from 'vitest'
import type { Clock } from '../../io/index.ts'
import type { ReplicatedLog } from '../../replicated/client/index.ts'
import { OLD_FORMAT } from '../old-format/format.ts'
import { OLD_RULES } from '../old-format/rules.ts'
import { COMMANDS } from './machine.ts'
import { initialRowState } from './row-machine.ts'
import { readSummary, summarize, SUMMARY_OFFSET_MIN, toStoredSummary } from './summary.ts'

it('in the old format, a summary counts cancelled jobs by their due time, and ends at the next', () => {
  const state = OLD_RULES.initial()
  const jobs = [0, 5_000, 9_000].map((dueMs) => ({ id: `at ${dueMs}`, dueMs, claim: null }))
  const undecided = { id: 'undecided', dueMs: 0, claim: null }
  COMMANDS.beginCancel(state, { jobs: [...jobs, undecided], nowMs: 0 })
  COMMANDS.endCancel(state, { jobs, duplicates: [], isWaiting: true })
  expect([1_000, 5_000, 9_000].map((nowMs) => summarize(state, nowMs))).toMatchObject([
    { waiting: 1, delayed: 2, untilMs: 5_000 },
    { waiting: 2, delayed: 1, untilMs: 9_000 },
    { waiting: 3, delayed: 0, untilMs: null },
  ])
})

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
      { value: valueOf(stored[offset - SUMMARY_OFFSET_MIN] ?? 'change'), headers: [] },
    ],
    tail: () => (coming as Entry[]).map((entry) => ({ value: valueOf(entry), headers: [] })),
  } as unknown as ReplicatedLog
  const clock = { after: () => ({ cancel() {} }) } as unknown as Clock
  const summary = await readSummary(log, clock, async () => coming !== 'no worker')
  expect(summary).toEqual(
    wanted === null ? null : { at: SUMMARY_OFFSET_MIN + wanted, format: OLD_FORMAT },
  )
})

it('a stored summary has the fields of Highwater 0.4, in their order', () => {
  expect(JSON.stringify(toStoredSummary(summarize(initialRowState(), 0), 7))).toBe(
    '{"at":7,"waiting":0,"delayed":0,"untilMs":null,"isPaused":false,"scheduleCount":0,"entryCount":0}',
  )
})

it.for([
  ['the old format', [], 3],
  ['the present format', [{ key: 'hw.version', value: Buffer.from('2') }], 5],
] as const)('only by the time can a due duplicate lie among the delayed jobs: %s', async (row) => {
  const [, headers, delayed] = row
  const stored = { at: SUMMARY_OFFSET_MIN, waiting: 3, delayed: 0 }
  const value = Buffer.from(JSON.stringify({ type: 'claim', jobs: [], summary: stored }))
  const log = {
    start: 0,
    end: SUMMARY_OFFSET_MIN + 1,
    sync: async () => {},
    read: async () => [{ value, headers }],
  } as unknown as ReplicatedLog
  const summary = await readSummary(log, {} as Clock, async () => false)
  const counts = summary?.format.subtractDiscards({ waiting: 1, delayed: 5 }, summary)
  expect(counts).toEqual({ waiting: 0, delayed })
})
