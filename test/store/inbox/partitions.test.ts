/** What an inbox reads and keeps in memory when its topic has many partitions. */
import { afterEach, expect, test, vi } from 'vitest'
import { byDepth } from '../../harness/depth.ts'
import { RecordCursor } from '../../../src/kafka/records/encoding/record-cursor.ts'
import { SimDiskFile } from '../../../src/foundation/simulated/disk/disk-file.ts'
import type { InboxRecord } from '../../../src/libraries/store/contracts.ts'
import { add, centsOf, replicated } from '../store-world.fixture.ts'
import type { StoreSetup, Tx } from '../store-world.fixture.ts'
import { addTopic, storedErrors } from '../topics.fixture.ts'
import { noteRecord, trailOf, writeBatch } from './inbox.fixture.ts'
import type { Timed } from './inbox.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

interface Backlog {
  readonly partitions: number
  readonly batches: number
  readonly records: number
  readonly valueBytes: number
  readonly codec?: 'gzip'
}

/** The times count up, and go round the partitions. Resolves with how many records came out of that order. */
async function applyBacklog(place: StoreSetup, backlog: Backlog) {
  const { partitions, batches, records, valueBytes, codec } = backlog
  const client = place.world.client()
  const value = Buffer.alloc(valueBytes, 'x')
  await addTopic(place, 'in', partitions, { 'retention.ms': '-1' })
  for (let batch = 0; batch < batches; batch++) {
    for (let partition = 0; partition < partitions; partition++) {
      const timeOf = (index: number): number => (batch * records + index) * partitions + partition
      const timed = Array.from({ length: records }, (_, index): Timed => [timeOf(index), value])
      await writeBatch(client, ['in', partition], timed, codec)
    }
  }
  const apply = (tx: Tx, record: InboxRecord): void => {
    if (add('all', 1)(tx) !== record.timestampMs + 1 || !record.value?.equals(value))
      add('wrong', 1)(tx)
  }
  const store = await place.open({ inboxes: { in: apply } })
  await place.world.until(() => centsOf(store, 'all') === partitions * batches * records)
  return centsOf(store, 'wrong') ?? 0
}

const MANY = byDepth(100, 100, 1000)

test.each<Backlog>([
  { partitions: 10, batches: 8, records: 10, valueBytes: 10_000 },
  { partitions: MANY, batches: 1, records: 10, valueBytes: 3000 },
  { partitions: MANY, batches: 2, records: 2, valueBytes: 60_000 },
])(
  'the node reads at most three times a backlog of $partitions partitions with $batches batches each',
  { tags: 'ci' },
  (backlog) =>
    replicated(async (place) => {
      let readBytes = 0
      for (const method of ['read', 'readAsync'] as const) {
        const read = SimDiskFile.prototype[method]
        vi.spyOn(SimDiskFile.prototype, method).mockImplementation(function (
          this: SimDiskFile,
          target,
          position,
        ) {
          if (/\/in-\d+\/.*\.log$/.test(this.path)) readBytes += target.length
          return Reflect.apply(read, this, [target, position]) as never
        })
      }
      const wrongCount = await applyBacklog(place, backlog)
      const { partitions, batches, records, valueBytes } = backlog
      const times = readBytes / (partitions * batches * records * valueBytes)
      expect(times).toBeGreaterThan(0.9)
      expect(times).toBeLessThan(3)
      expect(wrongCount).toBe(0)
    })(),
)

test(
  'batches that are too large to keep when decompressed are applied in parts, whole and in order',
  { tags: 'ci' },
  replicated(async (place) => {
    const backlog = {
      partitions: 3,
      batches: 2,
      records: 12,
      valueBytes: 500_000,
      codec: 'gzip',
    } as const
    expect([await applyBacklog(place, backlog), place.events()]).toEqual([0, []])
  }),
)

test(
  'a batch that cannot be decoded is reported, and the records before it count once',
  { tags: 'ci' },
  replicated(async (place) => {
    await addTopic(place, 'in')
    const client = place.world.client()
    for (const text of ['a', 'b', 'xyz', 'c']) await writeBatch(client, ['in', 0], [[1, text]])
    // No broker takes such a batch, so the parser fails at the only value of three bytes.
    const next = Reflect.get(RecordCursor.prototype, 'next')
    vi.spyOn(RecordCursor.prototype, 'next').mockImplementation(function (this: RecordCursor) {
      return next.call(this) && this.valueLength !== 3
    })
    const store = await place.open({ inboxes: { in: noteRecord } })
    await place.world.sleep(5000)
    expect([trailOf(store), place.events()]).toEqual(['ab', ['log.inbox.failed']])
    vi.restoreAllMocks()
    await place.world.sleep(3000)
    expect([trailOf(store), await storedErrors(store)]).toEqual(['abxyzc', {}])
  }),
)
