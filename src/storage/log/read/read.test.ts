import { expect, test } from 'vitest'
import { buildBatch } from '#kafka/records'
import { Lives } from '../flush/processes.fixture.ts'
import { baseOffsets, batch, EPOCH } from '../logs.fixture.ts'

const RECORDS = 5
const LOG_END = 3 * RECORDS

test.each([10, 100, 250])(
  'a read of %i bytes at any offset leaves no hint that misleads the next read',
  async (maxBytes) => {
    const lives = new Lives(1)
    const log = await lives.open()
    while (log.logEnd < LOG_END) log.append(batch({ records: RECORDS }), EPOCH)
    await lives.rest()
    const read = (offset: number, options: object) => {
      const all = { maxBytes: 1e6, offsetEndMax: LOG_END, minOneBatch: false }
      return lives.world.settle(Promise.resolve(log.read(offset, { ...all, ...options })))
    }
    for (let offset = 0; offset < LOG_END; offset++) {
      await read(offset, { maxBytes })
      await read(offset, { offsetEndMax: offset + 1 })
      const result = await read(offset, {})
      expect(result, `offset ${offset}`).toMatchObject({ kind: 'batches', offsetEnd: LOG_END })
      const first = result.kind === 'batches' ? baseOffsets([result.buffer]) : []
      expect(first).toEqual([offset - (offset % RECORDS)])
    }
  },
)

test.each([61, 100, 1100])(
  'an emptied batch does not use up minOneBatch (%i bytes)',
  async (maxBytes) => {
    const log = await new Lives(1).open()
    const empty = buildBatch([], { baseOffset: 0, leaderEpoch: 0, timestampMs: 1 })
    const large = batch({ baseOffset: 1, leaderEpoch: 0, valueBytes: 1000 }).buffer
    expect(log.appendFollower(Buffer.concat([empty, large])).kind).toBe('appended')
    const result = await log.read(0, { maxBytes, minOneBatch: true, offsetEndMax: 2 })
    expect(result).toMatchObject({ offsetEnd: 2 })
  },
)
