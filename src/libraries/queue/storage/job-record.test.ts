import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { buildBatch, readRecords } from '#kafka/records'
import type { ProducedRecord } from '#client'
import { batchBytesOf, failureOf, decodeJob, newJob, encodeJob } from './job-record.ts'

const bytes = fc.option(fc.nat(300).map((size) => Buffer.alloc(size, size)))
const texts = fc.string({ unit: 'grapheme', minLength: 1 })
const jobs = fc.record({
  id: texts,
  key: bytes,
  value: bytes,
  headers: fc.array(fc.record({ key: texts, value: bytes }, { noNullPrototype: true })),
  attempts: fc.nat(),
  interruptions: fc.nat(),
  dueMs: fc.maxSafeNat(),
  claim: fc.option(fc.record({ key: texts, token: fc.nat(), fromMs: fc.nat(), untilMs: fc.nat() })),
})

const batchOf = (record: ProducedRecord): Buffer => buildBatch([{ timestampMs: 1, ...record }])

function stored(record: ProducedRecord) {
  return readRecords(batchOf(record))[0] ?? expect.unreachable()
}

function withHeaders(headers: Record<string, string | null>) {
  const pairs = Object.entries(headers)
  return stored({
    key: null,
    value: null,
    headers: pairs.map(([key, text]) => ({ key, value: text === null ? null : Buffer.from(text) })),
  })
}

it('a job and its failure survive the round trip through a record', async () => {
  await fc.assert(
    fc.property(jobs, texts, fc.option(texts), (job, error, stack) => {
      const letter = stored(encodeJob(job, { error, stack }))
      expect(decodeJob(stored(encodeJob(job)), 't-0')).toEqual(job)
      expect([decodeJob(letter, 't-0'), failureOf(letter)]).toEqual([job, { error, stack }])
    }),
  )
})

it('batchBytesOf is never less than the size of the encoded batch', async () => {
  await fc.assert(
    fc.property(jobs, (job) => {
      expect(batchBytesOf(encodeJob(job))).toBeGreaterThanOrEqual(batchOf(encodeJob(job)).length)
    }),
  )
})

it('a record with invalid headers decodes as a new job', () => {
  for (const text of [null, '', '-1', '1.5', 'NaN', 'Infinity', '1e99', 'three']) {
    const names = ['attempts', 'interruptions', 'due', 'unknown']
    const record = withHeaders(Object.fromEntries(names.map((it) => [`highwater.job.${it}`, text])))
    expect(decodeJob(record, 't-0')).toEqual(newJob('t-0@0', null))
  }
  for (const id of [null, '', 'x'.repeat(501)]) {
    expect(decodeJob(withHeaders({ 'highwater.job.id': id }), 't-0').id).toBe('t-0@0')
  }
})

it("a dead letter that a broker has written decodes as a job without the broker's headers", () => {
  const letter = withHeaders({
    '__dlq.errors.topic': 'mails',
    '__dlq.errors.partition': '0',
    '__dlq.errors.offset': '7',
    '__dlq.errors.message': 'too often',
  })
  expect(failureOf(letter).error).toBe(
    'The broker has dead-lettered offset 7 of mails-0: too often',
  )
  expect(decodeJob(letter, 'dlq.mails-0').headers).toEqual([])
  expect(failureOf(withHeaders({}))).toEqual({
    error: 'The record has no error header',
    stack: null,
  })
})
