/** Recovery must tell a flipped bit in an unflushed header from a gap that compaction left. */
import { expect, test } from 'vitest'
import { BATCH_HEADER_SIZE } from '#kafka/records'
import { sample } from '../../../../test/harness/depth.ts'
import {
  batch,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
  logOf,
} from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import { LOG_SUFFIX, offsetFileName } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'

const LEADER_EPOCH = 5
const RECOVERY_POINT = 6
const SIZE = batchesAt([0]).length

/** The bytes of each segment, by base offset. */
type Segments = Record<number, Buffer>

function batchesAt(offsets: readonly number[]): Buffer {
  const draft = { records: 3, leaderEpoch: LEADER_EPOCH }
  return Buffer.concat(offsets.map((baseOffset) => batch({ ...draft, baseOffset }).buffer))
}

/**
 * Writes a log dir as a crash leaves it, with one partition for each case, and recovers them all.
 */
async function recoverEach(
  cases: readonly Segments[],
  check: (log: PartitionLog, index: number) => Promise<void>,
  config = SMALL,
): Promise<void> {
  const path = temporaryDirectory()
  await (await openManager(path)).manager.close()
  realDisk.removeFile(`${path}/.kafka_cleanshutdown`)
  let checkpoint = `0\n${cases.length}\n`
  for (const [index, segments] of cases.entries()) {
    const dir = `${path}/t-${index}`
    realDisk.makeDirectory(dir)
    realDisk.writeFile(`${dir}/leader-epoch-checkpoint`, Buffer.from(`0\n1\n${LEADER_EPOCH} 0\n`))
    for (const [offset, bytes] of Object.entries(segments)) {
      realDisk.writeFile(`${dir}/${offsetFileName(Number(offset), LOG_SUFFIX)}`, bytes)
    }
    checkpoint += `t ${index} ${RECOVERY_POINT}\n`
  }
  realDisk.writeFile(`${path}/recovery-point-offset-checkpoint`, Buffer.from(checkpoint))
  const { manager } = await openManager(path, { config })
  try {
    for (const index of cases.keys()) {
      await check(await logOf(manager, 't', index), index)
    }
  } finally {
    await manager.close()
    realDisk.removeTree(path)
  }
}

const WRITTEN = batchesAt([0, 3, 6, 9, 12, 15])

/** One copy of the segment for each header bit of one batch, with that bit flipped. */
function flipsOf(index: number): { bit: number; bytes: Buffer; raisesEpoch: boolean }[] {
  return Array.from({ length: BATCH_HEADER_SIZE * 8 }, (_, bit) => {
    const bytes = Buffer.from(WRITTEN)
    const at = index * SIZE + (bit >> 3)
    bytes[at] = bytes.readUInt8(at) ^ (0x80 >> (bit % 8))
    return { bit, bytes, raisesEpoch: bytes.readInt32BE(index * SIZE + 12) > LEADER_EPOCH }
  })
}

const PLACES: [name: string, index: number, later: Segments][] = [
  ['the first unflushed batch', 2, {}],
  ['a batch in the middle', 3, {}],
  ['the last batch of a segment', 5, { 18: batchesAt([18]) }],
  ['the last batch of the log', 5, {}],
]

test.each(PLACES)(
  'after a flipped header bit in %s, recovery truncates the log before that batch',
  async (_, index, later) => {
    const all = flipsOf(index).filter(({ raisesEpoch }) => !raisesEpoch)
    // At `ci` that is about two bits of each byte.
    const flips = sample(all, 15, 115)
    const cases = flips.map(({ bytes }) => ({ 0: bytes, ...later }))
    await recoverEach(cases, async (log, which) => {
      const what = `bit ${flips[which]?.bit}`
      expect([log.logEnd, log.latestEpoch], what).toEqual([index * 3, LEADER_EPOCH])
      const kept = Buffer.concat(await readAll(log))
      expect(kept.equals(WRITTEN.subarray(0, index * SIZE)), what).toBe(true)
    })
  },
)

test.each(PLACES)(
  'a raised leader epoch in %s is taken for a new leader, and changes no offset',
  async (_, index, later) => {
    const all = flipsOf(index).filter(({ raisesEpoch }) => raisesEpoch)
    const flips = sample(all, 3, all.length)
    const cases = flips.map(({ bytes }) => ({ 0: bytes, ...later }))
    await recoverEach(cases, async (log, which) => {
      expect(log.logEnd).toBe((index + 1) * 3)
      const kept = Buffer.concat(await readAll(log))
      expect(kept).toEqual(flips[which]?.bytes.subarray(0, (index + 1) * SIZE))
    })
  },
)

test.each<[string, boolean, Segments]>([
  ['before the last batch of a compacted topic', true, { 0: batchesAt([0, 3, 6, 25]) }],
  ['confirmed by the next batch', false, { 0: batchesAt([0, 3, 22, 25]) }],
  ['confirmed by the next segment', false, { 0: batchesAt([0, 3, 22]), 25: batchesAt([25]) }],
  ['everywhere in a topic that once was compacted', false, { 0: batchesAt([0, 3, 8, 14, 25]) }],
])('unflushed gaps survive a crash: %s', async (_, cleanupCompact, segments) => {
  const check = async (log: PartitionLog): Promise<void> => {
    expect(log.logEnd).toBe(28)
    expect(Buffer.concat(await readAll(log))).toEqual(Buffer.concat(Object.values(segments)))
    await scrub(log, () => Promise.resolve())
    expect(log.damage).toEqual([])
  }
  await recoverEach([segments], check, { ...SMALL, cleanupCompact })
})

test('recovery truncates a compacted log before a batch that overlaps the next one', async () => {
  const check = async (log: PartitionLog): Promise<void> => {
    expect(Buffer.concat(await readAll(log))).toEqual(batchesAt([0, 3, 8]))
  }
  const segments = { 0: batchesAt([0, 3, 8, 14 + 1024, 25]) }
  await recoverEach([segments], check, { ...SMALL, cleanupCompact: true })
})
