/** Flips bits on a leader, a follower or all replicas, and expects repairs from the others. */
import { describe, expect, test } from 'vitest'
import { bytesOf, TestCluster } from '../cluster.fixture.ts'
import type { ClusterOptions, TestBroker } from '../cluster.fixture.ts'
import { repairSources } from './sources.ts'

const SEGMENT = '/data/t-0/00000000000000000000.log'
/** Older records may have left the page cache, so reads verify them. */
const COLD_MS = 61_000
const RECORDS = 10

class Bench {
  readonly cluster: TestCluster
  #right: Buffer = Buffer.alloc(0)

  constructor(options: Partial<ClusterOptions> = {}) {
    this.cluster = new TestCluster({ seed: 1, log: { retentionMs: -1 }, ...options })
  }

  async start(): Promise<this> {
    const { cluster } = this
    await cluster.start()
    for (let i = 0; i < RECORDS; i++) {
      const produced = cluster.produce(cluster.broker(1), `record ${i} `.repeat(20))
      expect(await cluster.world.settle(produced)).toBe(0)
    }
    await this.pass(COLD_MS)
    this.#right = await bytesOf(cluster, cluster.broker(1))
    return this
  }

  async pass(forMs: number): Promise<void> {
    await this.cluster.world.run({ forMs })
  }

  /** In the middle of a record. */
  positionOf(record: number): number {
    return Math.floor((this.#right.length * (record + 0.5)) / RECORDS)
  }

  /** Flips a bit of one record, and reads there. */
  async rot(id: number, record: number): Promise<void> {
    const broker = this.cluster.broker(id)
    broker.machine.volume.flipBit(SEGMENT, this.positionOf(record), record % 8)
    expect(await this.read(broker, record)).toBe('corrupt')
  }

  async read(broker: TestBroker, offset: number): Promise<string> {
    const { log } = broker.partition()
    const options = { maxBytes: 1, offsetEndMax: log.logEnd, minOneBatch: true }
    return (await this.cluster.world.settle(Promise.resolve(log.read(offset, options)))).kind
  }

  /** The broker's log events about damage and repair. */
  told(id: number): string[] {
    const { lines } = this.cluster.broker(id).process?.telemetry ?? { lines: [] }
    return lines
      .filter(({ event }) => event.startsWith('log.'))
      .map(({ event, fields }) => `${event} ${fields['offset']} ${fields['from'] ?? ''}`.trim())
  }

  async expectWhole(...ids: number[]): Promise<void> {
    for (const id of ids) {
      const broker = this.cluster.broker(id)
      expect(broker.partition().log.damage, `broker ${id}`).toEqual([])
      expect((await bytesOf(this.cluster, broker)).equals(this.#right), `broker ${id}`).toBe(true)
      const file = broker.machine.volume.durableBytes(SEGMENT)
      expect(file.equals(this.#right), `the disk of broker ${id}`).toBe(true)
    }
  }
}

describe('a damaged range', () => {
  test('on a follower is repaired on disk from the leader, and the repair is logged', async () => {
    const bench = await new Bench().start()
    await bench.rot(2, 4)
    await bench.pass(1_000)
    await bench.expectWhole(1, 2, 3)
    expect(bench.told(2)).toEqual(['log.damaged 4', 'log.repaired 4 1'])
    expect(bench.cluster.broker(2).partitions?.repairCounts).toMatchObject({ ranges: 1, failed: 0 })
  })

  test('on a leader is repaired from a follower, which stays in sync', async () => {
    const bench = await new Bench().start()
    await bench.rot(1, 0)
    await bench.pass(1_000)
    await bench.expectWhole(1, 2, 3)
    expect(bench.told(1)).toEqual(['log.damaged 0', 'log.repaired 0 2'])
    expect(bench.cluster.controller.partition().isr).toEqual([1, 2, 3])
  })

  test('is fetched from the next replica if the first has the same damage', async () => {
    const bench = await new Bench().start()
    for (const id of [1, 2]) await bench.rot(id, 7)
    await bench.rot(3, 2)
    await bench.pass(30_000)
    await bench.expectWhole(1, 2, 3)
  })

  test('is repaired in parts if no replica has all of it', async () => {
    const bench = await new Bench().start()
    const { cluster } = bench
    // This damage stays unnoticed until a repair reads it.
    cluster.broker(1).machine.volume.flipBit(SEGMENT, bench.positionOf(5), 1)
    cluster.broker(3).machine.volume.flipBit(SEGMENT, bench.positionOf(4), 1)
    cluster.broker(2).machine.volume.flipBit(SEGMENT, bench.positionOf(4), 2)
    await bench.rot(2, 5)
    await bench.pass(30_000)
    await bench.expectWhole(1, 2)
    // By then the leader has repaired its own damaged record too.
    expect(bench.told(2)).toEqual(['log.damaged 4', 'log.repaired 4 1', 'log.repaired 5 1'])
  })

  test('is repaired when a replica that has it comes back', async () => {
    const bench = await new Bench().start()
    const { cluster } = bench
    for (const id of [2, 3]) cluster.crash(cluster.broker(id), false)
    await bench.pass(100)
    await bench.rot(1, 5)
    await bench.pass(60_000)
    expect(await bench.read(cluster.broker(1), 5)).toBe('corrupt')
    await cluster.world.settle(cluster.broker(3).start())
    await bench.pass(70_000)
    await bench.expectWhole(1, 3)
    expect(bench.told(1)).toEqual(['log.damaged 5', 'log.repaired 5 3'])
  })

  test('below the log start is neither repaired nor retried', async () => {
    const bench = await new Bench().start()
    const { world } = bench.cluster
    await bench.rot(1, 2)
    const { log } = bench.cluster.broker(1).partition()
    await world.settle(log.deleteRecordsBefore(5))
    const before = world.eventCount
    await bench.pass(60_000)
    expect(bench.told(1)).toEqual(['log.damaged 2'])
    // Retries must not keep the node busy.
    expect(world.eventCount - before).toBeLessThan(5_000)
  })

  test(
    'that all replicas share fails only its own reads, and is logged once',
    { tags: 'ci' },
    async () => {
      const bench = await new Bench().start()
      for (const id of [1, 2, 3]) await bench.rot(id, 5)
      await bench.pass(600_000)
      for (const broker of bench.cluster.brokers) {
        expect(await bench.read(broker, 5)).toBe('corrupt')
        for (const offset of [4, 6]) expect(await bench.read(broker, offset)).toBe('batches')
        expect(bench.told(broker.id)).toEqual(['log.damaged 5', 'log.repair.failed 5'])
        expect(broker.partitions?.repairCounts.failed).toBeGreaterThan(10)
      }
    },
  )
})

test('a repair asks the leader, then the ISR, then the rest, but never itself or a dead broker', () => {
  const partition = { replicas: [5, 4, 3, 2, 1], isr: [1, 2, 3], leader: 2 }
  expect(repairSources(partition, 3, () => true)).toEqual([2, 1, 5, 4])
  expect(repairSources(partition, 2, (id) => id !== 1)).toEqual([3, 5, 4])
})
