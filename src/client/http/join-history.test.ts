import { expect, test } from 'vitest'
import type {
  CommittedOffsetsReport,
  HighWatermarksReport,
  SampledValue,
  TrafficReport,
} from '#kafka/http-reports'
import { joinLag, joinTraffic } from './join-history.ts'

/** One value for each slot from 1 on. */
function sampled(values: readonly SampledValue[]) {
  const steps = values.map((value, index) => [index + 1, value] as const)
  return { stepMs: 1_000, slots: steps.map(([slot]) => slot), steps }
}

function traffic(...values: SampledValue[]): TrafficReport {
  const { steps, ...rest } = sampled(values)
  return { ...rest, figures: { recordsIn: steps, bytesIn: steps, bytesOut: steps } }
}

function commits(...values: SampledValue[]): CommittedOffsetsReport {
  const { steps, ...rest } = sampled(values)
  return { ...rest, topics: [{ topic: 't', partitions: [[1, [0]]], sums: steps }] }
}

function ends(...values: SampledValue[]): HighWatermarksReport {
  const { steps, ...rest } = sampled(values)
  return { ...rest, partitions: [{ topic: 't', partition: 0, ends: steps }] }
}

function answers<Report>(...reports: Report[]) {
  return { reports: new Map(reports.map((it, index) => [index + 1, it])), missing: new Map() }
}

const LIMIT = { reason: expect.stringContaining('limit of series') }

test('two leaders or coordinators in one slot count once, and none is a gap', () => {
  const { lag, gaps } = joinLag(
    answers(commits(90, 95, null, 99, 99), commits(null, 95, 96, null, null)),
    [ends(100, 100, null, null, 98), ends(null, 101, 102, null, null)],
  )
  expect(lag.map(({ value }) => value)).toEqual([10, 6, 6, null, 0])
  expect(gaps).toContainEqual({ reason: expect.stringContaining('no leader') })
})

test('what a node has dropped is unknown, and the limit is named', () => {
  const { lag, gaps } = joinLag(answers(commits('dropped', 1, 1)), [ends(5, 'dropped', 5)])
  expect(lag.map(({ value }) => value)).toEqual([null, null, 4])
  expect(gaps).toContainEqual(LIMIT)
  const joined = joinTraffic(answers(traffic('dropped', 2), traffic(3, 3)), null)
  expect(joined.recordsIn.map(({ value }) => value)).toEqual([null, 5])
  expect(joined.gaps).toContainEqual(LIMIT)
})

test('a node that is about to sample, or holds no replica, makes no sum partial', () => {
  const missing = new Map([[3, 'it is down']])
  const joined = joinTraffic({ ...answers(traffic(1, 1), traffic(2)), missing }, new Set([1, 2]))
  expect(joined.recordsIn).toEqual([{ atMs: 0, value: 3 }])
})
