/**
 * What read_committed costs, and what it answers after damage and compaction.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { consume } from '../../../../sim/compaction/history.ts'
import {
  inTransaction,
  keyed,
  RETENTION_MS,
  Rig,
  withRig,
} from '../compaction/cleaned-log.fixture.ts'
import { marker } from '../logs.fixture.ts'
import type { ReadOptions } from '../results.ts'

const FIRST_LOG = '/data/t-0/00000000000000000000.log'
const PLAIN = { cleanupCompact: false, segmentBytes: 1_000_000 }
const abort = (producerId: number): Buffer => marker(producerId, false).buffer
const commit = (producerId: number): Buffer => marker(producerId, true).buffer

async function restart(rig: Rig, meanwhile = () => {}): Promise<void> {
  await rig.manager.close()
  meanwhile()
  await rig.start()
  rig.log.highWatermark = rig.log.logEnd
}

/** The producers that a read of one batch lists as aborted, or why it fails. */
async function abortedAt({ log }: Rig, offset: number, options: Partial<ReadOptions> = {}) {
  const one = { maxBytes: 1, minOneBatch: true, offsetEndMax: log.logEnd }
  const read = await log.read(offset, { ...one, abortedTransactions: true, ...options })
  if (read.kind !== 'batches') return read.kind
  return read.abortedTransactions?.map(({ producerId }) => producerId)
}

/** Damages the last of the batches with which the file begins. */
function flipLastBit({ machine }: Rig, path: string, batches: readonly Buffer[]): void {
  machine.volume.flipBit(path, Buffer.concat(batches).length - 1, 0)
}

/** Counts the bytes that are read from the segments from now on. */
function countReads({ log }: Rig): { bytes: number } {
  const count = { bytes: 0 }
  for (const { log: file } of log.state.segments) {
    const readAsync = file.readAsync.bind(file)
    file.readAsync = (target, position) => {
      count.bytes += target.length
      return readAsync(target, position)
    }
  }
  return count
}

describe('after a start', () => {
  const filler = (): Buffer[] => Array.from({ length: 50 }, () => keyed(`k=${'v'.repeat(10_000)}`))

  test(
    'a read goes on only to the markers that it needs, and the next one does not repeat that',
    withRig(PLAIN, async (rig) => {
      rig.append([keyed('a=1'), inTransaction('b=1', 1), commit(1), inTransaction('c=1', 2)], 0)
      rig.append([inTransaction('c=2', 2, 1), ...filler(), abort(2), ...filler(), ...filler()], 0)
      await restart(rig)
      const count = countReads(rig)
      const bytesFor = async (offset: number, aborted: number[]): Promise<number> => {
        count.bytes = 0
        expect(await abortedAt(rig, offset)).toEqual(aborted)
        return count.bytes
      }
      expect(await bytesFor(0, [])).toBeLessThan(10_000)
      expect(await bytesFor(1, [])).toBeLessThan(50_000)
      expect(await bytesFor(3, [2])).toBeGreaterThan(400_000)
      expect(await bytesFor(4, [2])).toBeLessThan(10_000)
    }),
  )

  test(
    'a read of what was appended since then scans nothing',
    withRig(PLAIN, async (rig) => {
      rig.append([inTransaction('a=1', 1)], 0)
      await restart(rig)
      rig.append([inTransaction('a=2', 1, 1), ...filler(), abort(1)], 0)
      await rig.sleep(60_000)
      const count = countReads(rig)
      expect(await abortedAt(rig, 1)).toEqual([1])
      expect(count.bytes).toBeLessThan(20_000)
    }),
  )
})

describe.each([100, 1_000])('in a transaction of %i batches, all readers together', (count) => {
  const BATCH_BYTES = 10_000
  const upwards = Array.from({ length: count }, (_, offset) => offset)
  const half = upwards.slice(0, count / 2)
  // The reads of an inner list run at the same time.
  const orders: Record<string, number[][]> = {
    'at two places': half.flatMap((offset) => [[offset], [offset + count / 2]]),
    'from the end': upwards.toReversed().map((offset) => [offset]),
    'in jumps': upwards.map((index) => [(index * 37) % count]),
    'eight at once': [upwards.slice(0, 8)],
  }
  for (const [order, rounds] of Object.entries(orders))
    test(
      `cause one extra pass: ${order}`,
      withRig(PLAIN, async (rig) => {
        const text = `k=${'v'.repeat(BATCH_BYTES)}`
        for (const offset of upwards) {
          // Short transactions end meanwhile.
          const others = [3, 4, 5].flatMap((id) => [inTransaction('k=v', id, offset), abort(id)])
          rig.append([inTransaction(text, 1, offset), ...others], 0)
        }
        rig.append([abort(1)], 0)
        await restart(rig)
        const read = countReads(rig)
        const bytesFor = async (options: Partial<ReadOptions>): Promise<number> => {
          read.bytes = 0
          for (const round of rounds) {
            const lists = await Promise.all(round.map((at) => abortedAt(rig, 7 * at, options)))
            if (options.abortedTransactions) expect(lists).toEqual(round.map(() => [1]))
          }
          return read.bytes
        }
        const extraBytes =
          (await bytesFor({ abortedTransactions: true })) -
          (await bytesFor({ abortedTransactions: false }))
        expect(extraBytes).toBeLessThan(1.5 * count * BATCH_BYTES)
      }),
    )
})

test(
  'readers find more aborts than the log keeps in memory, in any order',
  withRig(PLAIN, async (rig) => {
    const COUNT = 700
    // The first transaction spans all others.
    rig.append([inTransaction('a=1', 2)], 0)
    for (let i = 0; i < COUNT; i++) rig.append([inTransaction('a=1', 1, i), abort(1)], 0)
    rig.append([abort(2)], 0)
    rig.log.highWatermark = rig.log.logEnd
    expect(rig.log.state.knownAborts?.appended.offset).toBeGreaterThan(COUNT)
    const [first, last, again] = await Promise.all(
      [0, COUNT - 1, 1].map((offset) => abortedAt(rig, offset)),
    )
    expect(first).toEqual([2])
    for (const listed of [last, again]) expect(listed).toContain(1)
    for (let pass = 0; pass < 2; pass++) {
      const aborted = (await consume(rig.log)).filter(({ isAborted }) => isAborted)
      expect(aborted).toHaveLength(COUNT + 1)
    }
  }),
)

test(
  'an abort whose marker compaction has removed does not hide a later transaction',
  withRig({}, async (rig) => {
    rig.segment(keyed('x=1'), inTransaction('a=1', 1), inTransaction('c=1', 2), abort(1), commit(2))
    rig.segment(inTransaction('b=1', 1, 1), commit(1))
    await rig.sleep()
    await rig.sleep(2 * RETENTION_MS)
    expect(await rig.text()).not.toContain('3:marker')
    expect(await abortedAt(rig, 1, { maxBytes: 10_000 })).toEqual([])
  }),
)

describe.each([
  { lost: 'abort', markers: [abort, commit], aborted: [[1], []] },
  { lost: 'commit', markers: [commit, abort], aborted: [[], [1]] },
])('if damage hides the $lost of a transaction', ({ markers, aborted }) => {
  const batches = (): Buffer[] =>
    markers.flatMap((end, sequence) => [inTransaction('a=1', 1, sequence), end(1)])

  async function damage(rig: Rig): Promise<void> {
    rig.segment(...batches())
    await restart(rig, () => flipLastBit(rig, FIRST_LOG, batches().slice(0, 2)))
  }

  test(
    'the only replica asks its index',
    withRig(PLAIN, async (rig) => {
      await damage(rig)
      expect([await abortedAt(rig, 0), await abortedAt(rig, 2)]).toEqual(aborted)
    }),
  )

  test(
    'one of several replicas refuses its records until the repair',
    withRig(PLAIN, async (rig) => {
      const healthy = new Rig(rig.machine.world, 'healthy', PLAIN)
      await healthy.start()
      healthy.segment(...batches())
      await damage(rig)
      const both = async () => [
        await abortedAt(rig, 0, { expectsRepair: true }),
        await abortedAt(rig, 2, { expectsRepair: true }),
      ]
      expect(await both()).toEqual(['corrupt', aborted[1]])
      for (const range of rig.log.damage) await rig.log.repair(range, healthy.fetch)
      expect(await both()).toEqual(aborted)
    }),
  )
})

describe('if damage lies between a record and an abort that no index lists, the only replica', () => {
  const cases = [
    { damaged: 'a commit', second: () => commit(1), hasIndex: true, answer: 'corrupt' },
    { damaged: 'an abort', second: () => abort(1), hasIndex: true, answer: [1] },
    { damaged: 'another record', second: () => keyed('b=1'), hasIndex: false, answer: 'corrupt' },
  ]
  for (const { damaged, second, hasIndex, answer } of cases)
    test(
      `does not guess the outcome: ${damaged} is damaged`,
      withRig(PLAIN, async (rig) => {
        // A transaction may add a partition, and abort before it writes there.
        const batches = [inTransaction('a=1', 1), second(), abort(1)]
        rig.segment(...batches)
        await restart(rig, () => {
          flipLastBit(rig, FIRST_LOG, batches.slice(0, 2))
          const { disk } = rig.machine.process('operator').io
          if (!hasIndex) disk.removeFile(FIRST_LOG.replace('.log', '.txnindex'))
        })
        expect(await abortedAt(rig, 0)).toEqual(answer)
      }),
    )
})

test(
  'a reader finds the aborts in the part of a corrupt range that was repaired',
  withRig(PLAIN, async (rig) => {
    const batches = () => [inTransaction('a=1', 1), inTransaction('b=1', 2), abort(2), commit(1)]
    const healthy = new Rig(rig.machine.world, 'healthy', PLAIN)
    await healthy.start()
    for (const one of [rig, healthy]) one.segment(...batches())
    await restart(rig, () => {
      for (const count of [2, 3, 4]) flipLastBit(rig, FIRST_LOG, batches().slice(0, count))
    })
    expect(await abortedAt(rig, 0, { expectsRepair: true })).toBe('corrupt')
    const firstTwo = Buffer.concat(batches().slice(1, 3)).length
    for (const range of rig.log.damage) {
      await rig.log.repair(range, async (offset) =>
        offset === 1 ? healthy.fetch(offset, firstTwo) : { problem: 'the peer has gone' },
      )
    }
    expect(rig.log.damage).toMatchObject([{ offset: 3 }])
    expect(await abortedAt(rig, 1, { expectsRepair: true })).toEqual([2])
  }),
)

test(
  'damage that follows a gap between two segments is not passed over',
  withRig({ cleanupCompact: true, minCompactionLagMs: Infinity }, async (rig) => {
    const first = [inTransaction('a=1', 1)]
    rig.append(first, 0)
    const later = [abort(1), inTransaction('a=2', 1, 1), commit(1)]
    // The segment that a follower rolls for such an offset begins there.
    later.forEach((batch, index) => batch.writeBigInt64BE(BigInt(2 ** 32 + index)))
    for (const batch of later) batch.writeInt32BE(0, 12)
    expect(rig.log.appendFollower(Buffer.concat(later)).kind).toBe('appended')
    const path = rig.log.state.segments[1]?.log.path ?? ''
    rig.log.roll()
    await restart(rig, () => flipLastBit(rig, path, later.slice(0, 1)))
    expect(await abortedAt(rig, 0)).toEqual([1])
    expect(await abortedAt(rig, 1)).toBe('corrupt')
  }),
)
