import { expect, test } from 'vitest'
import { FetchResponse, FindCoordinatorResponse } from '#kafka/protocol'
import { ErrorCounts } from './error-counts.ts'

test('ErrorCounts counts the error code of the response and of each partition', () => {
  const counts = new ErrorCounts(FetchResponse.shape)
  const partitions = [0, 6, 6, -1].map((errorCode) => ({ errorCode }))
  counts.add({ responses: [{ partitions }, { partitions: [] }] }, 12)
  counts.add({ errorCode: 70, responses: [] }, 12)
  expect(Object.fromEntries(counts.entries())).toEqual({ 0: 2, 6: 2, 70: 1, '-1': 1 })
})

test('ErrorCounts counts only the error codes that the response version encodes', () => {
  const counts = new ErrorCounts(FindCoordinatorResponse.shape)
  const draft = { errorCode: 15, coordinators: [{ errorCode: 16 }] }
  counts.add(draft, 3)
  expect(counts.entries()).toEqual([[15, 1]])
  counts.add(draft, 4)
  expect(Object.fromEntries(counts.entries())).toEqual({ 15: 1, 16: 1 })
})
