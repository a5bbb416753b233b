/** Whichever batch recovery finds damaged, the repaired log knows what an undamaged replica knows. */
import { describe, expect, test } from 'vitest'
import { buildEndTransactionMarker, isControl, readBatchHeader } from '#kafka/records'
import { inTransaction, keyed, Rig, withRig } from '../compaction/cleaned-log.fixture.ts'
import { runReadsAsync } from '../disk/read-steps.ts'
import { scrub } from '../maintenance.ts'

const FILE = '/data/t-0/00000000000000000000.log'
const MAGIC_AT = 16
/** Long enough for the recovery point to reach the log end and its checkpoint. */
const BACKGROUND_WORK_MS = 200_000

function marker(producerId: number, outcome: 'commit' | 'abort'): Buffer {
  const what = { commit: outcome === 'commit', coordinatorEpoch: 0, producerId, producerEpoch: 0 }
  return buildEndTransactionMarker(what, { timestampMs: 1000 })
}

const beforeCrash = () => [
  inTransaction('a=1', 1),
  inTransaction('b=1', 2),
  marker(1, 'commit'),
  marker(2, 'abort'),
  inTransaction('c=1', 3),
  inTransaction('d=1', 4),
  keyed('e=1'),
]

const afterCrash = () => [
  ...[1, 2, 3, 4, 5, 6].map((sequence) => inTransaction('a=2', 1, sequence)),
  marker(1, 'abort'),
  inTransaction('b=2', 2, 1),
  marker(2, 'commit'),
  marker(3, 'abort'),
]

async function knowledgeOf({ log }: Rig) {
  log.highWatermark = log.logEnd
  const aborted = []
  for (let offset = 0; offset < log.logEnd; offset++) {
    const one = { maxBytes: 1, minOneBatch: true, offsetEndMax: log.logEnd }
    const read = await log.read(offset, { ...one, abortedTransactions: true })
    if (read.kind !== 'batches') aborted.push(read.kind)
    else {
      const header = readBatchHeader(read.buffer, 0)
      const listed = read.abortedTransactions?.map(({ producerId }) => producerId)
      aborted.push(!isControl(header) && listed?.includes(header.producerId))
    }
  }
  const producers = log.activeProducers().sort((a, b) => a.producerId - b.producerId)
  const indexed = []
  for (const { indexes } of log.state.segments)
    indexed.push(...(await runReadsAsync(indexes.txns.entries(false))))
  const bounds = indexed.map((txn) => [txn.producerId, txn.firstOffset, txn.lastOffset])
  return { aborted, bounds, producers, lastStableOffset: log.lastStableOffset }
}

describe.each([
  { later: 'in the same segment', rolls: false, isConcurrent: false },
  { later: 'in later segments', rolls: true, isConcurrent: false },
  { later: 'during the repair', rolls: true, isConcurrent: true },
])('when transactions continue $later', ({ rolls, isConcurrent }) => {
  const config = { cleanupCompact: false, segmentBytes: 10_000 }

  async function goOn(rig: Rig): Promise<void> {
    for (const [index, batch] of afterCrash().entries()) {
      if (rolls && index % 3 === 0) rig.log.roll()
      rig.append([batch], 0)
      await rig.sleep(3)
    }
  }

  test.each([0, 1, 2, 3, 4, 5])(
    'the log has the right transaction state after batch %i was damaged and repaired',
    (offset) =>
      withRig(config, async (rig) => {
        const healthy = new Rig(rig.machine.world, 'healthy', config)
        await healthy.start()
        for (const one of [rig, healthy]) one.append(beforeCrash(), 0)
        await rig.sleep(BACKGROUND_WORK_MS)
        const position = Buffer.concat(beforeCrash().slice(0, offset)).length
        rig.machine.volume.flipBit(FILE, position + MAGIC_AT, 0)
        await rig.start()
        expect(rig.log.mayMissDuplicates).toBe(true)
        await goOn(healthy)
        const wanted = await knowledgeOf(healthy)

        const appended = goOn(rig)
        if (!isConcurrent) await appended
        for (const damage of rig.log.damage) await rig.log.repair(damage, healthy.fetch)
        await appended
        expect(await knowledgeOf(rig)).toEqual(wanted)

        await rig.sleep(BACKGROUND_WORK_MS)
        await rig.start()
        expect(await scrub(rig.log, async () => {})).toEqual([])
        expect(await knowledgeOf(rig)).toEqual(wanted)
      })(),
  )
})

describe('while one batch is repaired and another is still damaged', () => {
  const config = { cleanupCompact: false, segmentBytes: 10_000 }
  const REPAIRED = 5

  test.each([0, 1, 2, 3])('a scrub keeps the later transaction indexes (batch %i)', (offset) =>
    withRig(config, async (rig) => {
      const flip = (index: number): void => {
        const position = Buffer.concat(beforeCrash().slice(0, index)).length
        rig.machine.volume.flipBit(FILE, position + MAGIC_AT, 0)
      }
      const healthy = new Rig(rig.machine.world, 'healthy', config)
      await healthy.start()
      for (const one of [rig, healthy]) one.append(beforeCrash(), 0)
      await rig.sleep(BACKGROUND_WORK_MS)
      flip(REPAIRED)
      await rig.start()
      for (const one of [rig, healthy]) {
        one.log.roll()
        one.append(afterCrash(), 0)
        one.log.roll()
      }
      await rig.sleep(BACKGROUND_WORK_MS)
      const wanted = await knowledgeOf(healthy)
      const known = rig.log.damage
      flip(offset)
      for (const damage of known) await rig.log.repair(damage, healthy.fetch)

      expect(await scrub(rig.log, async () => {})).toEqual([])
      expect(rig.log.damage).toMatchObject([{ offset }])
      const { aborted, bounds } = await knowledgeOf(rig)
      const isLater = ([, , marker = 0]: number[]) => marker >= beforeCrash().length
      expect(bounds.filter(isLater)).toEqual(wanted.bounds.filter(isLater))
      expect(aborted.slice(beforeCrash().length)).toEqual(
        wanted.aborted.slice(beforeCrash().length),
      )
    })(),
  )
})
