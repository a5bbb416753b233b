/** The case `limit` counts only real work, on servers that are warm. */
import { expect, test } from 'vitest'
import { encodeResponse, FetchResponse, ProduceResponse } from '#kafka/protocol'
import { BATCH_HEADER_SIZE, verifyBatch } from '#kafka/records'
import { ResponseSampler } from '../../bench/lib/responses.ts'
import { event, eventBatch } from '../../bench/limit/events.ts'
import { checkAcknowledged, Consumer } from '../../bench/limit/replay.ts'
import { isSteady } from '../../bench/limit/warm-up.ts'

test('events are JSON of 200 bytes', () => {
  for (let number = 0; number < 1000; number++) {
    expect(event(number)).toHaveLength(200)
    expect(JSON.parse(event(number).toString())).toHaveProperty('item')
  }
})

test('a zstd batch is valid, and its frame does not tell the size of its content', async () => {
  const batch = await eventBatch(75, 'zstd')
  expect(verifyBatch(batch, 0, batch.length)).toBeNull()
  // Frame_Content_Size_Flag and Single_Segment_Flag (RFC 8878, 3.1.1.1.1).
  expect((batch[BATCH_HEADER_SIZE + 4] as number) >> 5).toBe(0)
})

test('responses are found wherever a read ends', () => {
  const stream = Buffer.from('\0\0\0\x03one\0\0\0\x05three', 'latin1')
  for (let cut = 0; cut <= stream.length; cut++) {
    const found: string[] = []
    const sampler = new ResponseSampler((sample) => found.push(sample.toString()))
    for (const piece of [stream.subarray(0, cut), stream.subarray(cut)])
      sampler.push(Buffer.concat([piece, Buffer.alloc(8, 0xff)]), piece.length)
    expect(found).toEqual(['one', 'three'])
  }
})

test('an error in the last of 32 partitions is noticed', () => {
  const partitionResponses = Array.from({ length: 32 }, (_, index) => ({
    index,
    errorCode: index === 31 ? 6 : 0,
    baseOffset: -1,
    recordErrors: [],
  }))
  const draft = { responses: [{ name: 'wide', partitionResponses }], nodeEndpoints: [] }
  const response = Buffer.concat(encodeResponse(ProduceResponse, 9, 0, draft)).subarray(4)
  expect(() => checkAcknowledged(response, 'wide', 31)).not.toThrow()
  expect(() => checkAcknowledged(response, 'wide', 32)).toThrow('got error 6')
})

test('a consumer counts whole batches, and notices errors, empty answers and wrong offsets', async () => {
  const batch = await eventBatch(10)
  const partition = { topic: 'read', index: 0, port: 0, logEnd: () => Promise.resolve(0) }
  const consumer = new Consumer(partition, batch.length, 10)
  const recordsIn = (records: Buffer, errorCode = 0): number => {
    const partitions = [
      { partitionIndex: 0, errorCode, highWatermark: 0, abortedTransactions: null, records },
    ]
    const draft = { responses: [{ topic: 'read', partitions }], nodeEndpoints: [] }
    return consumer.recordsIn(
      Buffer.concat(encodeResponse(FetchResponse, 11, 0, draft)).subarray(4),
    )
  }
  expect(recordsIn(Buffer.concat([batch, batch, batch.subarray(0, 100)]))).toBe(20)
  expect(() => recordsIn(batch, 1)).toThrow('got error 1')
  expect(() => recordsIn(Buffer.alloc(0))).toThrow('came back empty')
  consumer.offset = 10
  expect(() => recordsIn(batch)).toThrow('began at 0')
})

test.each([
  ['two passes', [100, 100], [1, 1], false],
  ['no gain after the first pass', [50, 100, 101], [2, 1, 1], true],
  ['2 % more in each pass', [100, 102, 104, 106, 108, 110], [1, 1, 1, 1, 1, 1], false],
  ['the same rate for less CPU', [100, 100, 100], [2, 2, 1], false],
])('a warm-up with %s', (_, rates, cpu, steady) => {
  const passes = rates.map((recordsPerSecond, index) => [
    { recordsPerSecond, cpuMicros: cpu[index] as number },
  ])
  expect(isSteady(passes)).toBe(steady)
})
