import { expect, it } from 'vitest'
import type { Prng } from '#foundation/base'
import {
  buildBatch,
  buildEndTransactionMarker,
  isAbortMarker,
  isControl,
  offsetEndOf,
  readBatchHeader,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import { seeds } from '../../../../test/harness/depth.ts'
import type { Extent } from '../point.ts'
import { Shelf } from '../shelf.fixture.ts'
import { inStoredOrder } from './blocks.ts'
import { Salvage } from './salvage.ts'

/** Batches of one to three records, of three transactional producers and a plain one. */
function randomLog(prng: Prng): Buffer[] {
  let baseOffset = 0
  return Array.from({ length: 30 }, (_, index) => {
    const producerId = prng.int(-1, 2)
    const place = { baseOffset, leaderEpoch: index >> 3, timestampMs: 1 }
    const records = Array.from({ length: prng.int(1, 3) }, () => ({ key: null, value: null }))
    const producer = { producerId, producerEpoch: index >> 4 }
    const marker = { ...producer, commit: prng.chance(0.5), coordinatorEpoch: 1 }
    const batch =
      producerId >= 0 && prng.chance(0.3)
        ? buildEndTransactionMarker(marker, place)
        : buildBatch(records, { ...place, ...producer, transactional: producerId >= 0 })
    baseOffset = offsetEndOf(readBatchHeader(batch, 0))
    return batch
  })
}

/** What became of each batch of records, by its offset. */
function fatesIn(log: Buffer): Map<number, { producerId: number; fate: string }> {
  const fates = new Map<number, { producerId: number; fate: string }>()
  for (const header of wholeBatches(log)) {
    const { producerId, baseOffset, recordCount } = header
    if (isControl(header)) {
      for (const it of fates.values()) {
        if (it.producerId !== producerId || it.fate !== 'open') continue
        it.fate = isAbortMarker(log, header) ? 'aborted' : 'committed'
      }
    } else if (recordCount > 0) {
      fates.set(baseOffset, { producerId, fate: producerId < 0 ? 'committed' : 'open' })
    }
  }
  return fates
}

it('changes nothing but what it names, commits nothing anew, and leaves no offset out', async () => {
  let widenedCount = 0
  for (const seed of seeds(40, 150, 600)) {
    const shelf = new Shelf({ seed })
    const { writer } = await shelf.scribe()
    const batches = randomLog(shelf.prng)
    const extents: Extent[] = []
    for (const rest = [...batches]; rest.length > 0;) {
      const bytes = Buffer.concat(rest.splice(0, shelf.prng.int(1, 2)))
      const offsetEnd = Math.max(...[...wholeBatches(bytes)].map(offsetEndOf))
      const place = { offset: extents.at(-1)?.offsetEnd ?? 0, offsetEnd }
      extents.push({ ...(await writer.add(bytes)), ...place, mark: 0, oldestMs: 1, newestMs: 1 })
    }
    const end = extents.at(-1)?.offsetEnd ?? 0
    const logs = new Map([['log', { start: 0, end, extents, wholeCopyBytes: 0, currentAtMs: 0 }]])
    const content = { timeMs: 1, doubts: [], gaps: [], logs, files: new Map() }
    const point = await writer.commit(content, [])
    const all = inStoredOrder(point, ['log'])
    const damaged = all.filter(() => shelf.prng.chance(0.15))
    for (const { pack, position } of damaged) shelf.store.flip(`a/packs/${pack}`, position + 3)
    const reader = await shelf.reader()
    expect(await reader.findDamaged(all)).toEqual(damaged)

    const salvage = new Salvage(point, damaged)
    const parts: Buffer[] = []
    for await (const { bytes } of salvage.read(reader, all)) parts.push(bytes)
    const log = Buffer.concat(parts)
    let [offsetEnd, leaderEpoch] = [0, 0]
    for (const header of wholeBatches(log)) {
      const follows = header.baseOffset === offsetEnd && header.leaderEpoch >= leaderEpoch
      expect(follows && verifyBatch(log, header.position, log.length) === null).toBe(true)
      offsetEnd = offsetEndOf(header)
      leaderEpoch = header.leaderEpoch
    }
    const { holes } = salvage
    expect(offsetEnd).toBe(Math.max(end, ...holes.map((hole) => hole.offsetEnd)))
    widenedCount += holes.filter((it) => !damaged.some((d) => d.offsetEnd === it.offsetEnd)).length

    const fates = fatesIn(log)
    for (const [offset, { producerId, fate }] of fatesIn(Buffer.concat(batches))) {
      const isMissing = holes.some((hole) => hole.offset <= offset && offset < hole.offsetEnd)
      const isAborted = holes.some(
        (hole) =>
          offset < hole.offset &&
          hole.aborted.some((txn) => txn.producerId === producerId && txn.offset <= offset),
      )
      const wanted = isMissing ? undefined : isAborted ? 'aborted' : fate
      expect(fates.get(offset)?.fate, `seed ${seed}, offset ${offset}`).toBe(wanted)
    }
  }
  expect(widenedCount).toBeGreaterThan(0)
})

it('takes no fault of one answer for damage', async () => {
  const shelf = new Shelf()
  const scribe = await shelf.scribe()
  await scribe.append('log')
  await scribe.commit()
  const [point] = shelf.points.values()
  const extents = inStoredOrder(point ?? { logs: new Map() }, ['log'])
  const flip = () => extents.forEach((it) => shelf.store.flip(`a/packs/${it.pack}`, it.position))
  const reader = await shelf.reader()
  flip()
  expect(await reader.findDamaged(extents)).toHaveLength(1)
  expect(await reader.findDamaged(extents, flip)).toEqual([])
})
