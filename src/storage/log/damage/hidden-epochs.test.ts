/** A log loses its `leader-epoch-checkpoint`, and the batches in which leader epochs begin. */
import { afterEach, describe, expect, test } from 'vitest'
import { byDepth } from '../../../../test/harness/depth.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { FetchBatches } from './replacement.ts'
import {
  batch,
  freshUuid,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'

/** Of each batch, which has one record. Three batches fill a segment. */
const EPOCHS = [0, 0, 2, 3, 3, 3, 3, 5, 7, 7, 8, 8]

let path = ''
let manager: LogManager
let log: PartitionLog
let batches: Buffer[] = []

afterEach(() => remove())

async function remove(): Promise<void> {
  await manager.close()
  realDisk.removeTree(path)
}

describe.each([false, true])('with compaction %s', (cleanupCompact) => {
  const config = { ...SMALL, segmentBytes: 400, cleanupCompact }

  async function open(): Promise<void> {
    manager = (await openManager(path, { config })).manager
    log =
      (await manager.get('t', 0)?.open()) ??
      (await manager.openOrCreate('t', 0, freshUuid(), config))
  }

  /** Puts zeros in the place of the batches in `[from, end)`. */
  async function openSpoilt(from: number, end: number): Promise<void> {
    path = temporaryDirectory()
    await open()
    for (const [mark, leaderEpoch] of EPOCHS.entries())
      log.append(batch({ valueBytes: 50, mark }), { leaderEpoch })
    batches = await readAll(log, 1)
    await manager.close()
    realDisk.writeFile(`${path}/t-0/leader-epoch-checkpoint`, Buffer.alloc(0))
    for (const { name } of realDisk.list(`${path}/t-0`).filter((it) => it.name.endsWith('.log'))) {
      const bytes = realDisk.readFile(`${path}/t-0/${name}`)
      for (const lost of batches.slice(from, end)) {
        const at = bytes.indexOf(lost)
        if (at >= 0) bytes.fill(0, at, at + lost.length)
      }
      realDisk.writeFile(`${path}/t-0/${name}`, bytes)
    }
    await open()
  }

  async function repairAll(source: readonly Buffer[], atOnce: number): Promise<void> {
    const fetch: FetchBatches = async (offset) =>
      Buffer.concat(source.slice(offset, offset + atOnce))
    await scrub(log, async () => {})
    expect(log.damage).not.toEqual([])
    for (const damage of log.damage) await log.repair(damage, fetch)
  }

  test('a repair restores the batches and their epochs, and a restart keeps both', async () => {
    // In a compacted log, a batch after damage counts only if another one follows it.
    const ranges = EPOCHS.slice(0, -1).flatMap((_, end) =>
      EPOCHS.slice(0, end).map((__, from) => [from, end] as const),
    )
    for (const [index, [from, end]] of ranges.entries()) {
      if (index % byDepth(7, 1, 1) !== 0) continue
      if (index > 0) await remove()
      await openSpoilt(from, end)
      await repairAll(batches, 1 + (index % 4))
      await manager.close()
      await open()
      const epochs = EPOCHS.map((_, offset) => log.epochAt(offset))
      expect(epochs, `${from} to ${end}`).toEqual(EPOCHS)
      expect(await readAll(log, 1)).toEqual(batches)
    }
  })

  test.each([4, 6, 9])('a replica that went on in epoch %i is not believed', async (epoch) => {
    await openSpoilt(7, 8)
    const other = batches.map((bytes) => Buffer.from(bytes))
    for (const bytes of other.slice(7)) bytes.writeInt32BE(epoch, 12)
    await repairAll(other, 2).catch((error: unknown) =>
      expect(error).toMatchObject({ code: 'UNREADABLE' }),
    )
    expect(log.damage).toMatchObject([{ offset: 7 }])
    expect([7, 9].map((offset) => log.epochAt(offset))).toEqual([3, 7])
  })
})
