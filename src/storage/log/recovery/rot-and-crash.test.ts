/** Recovery meets bit rot in flushed data. It loses that batch and none of the later ones. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { BATCH_HEADER_SIZE } from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import {
  batch,
  crashCopy,
  freshUuid,
  MovableClock,
  numbered,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'

const BATCHES = 9
const RECORDS = 3
const LOG = 't-0/00000000000000000000.log'
const CHECKPOINT = 't-0/leader-epoch-checkpoint'
const EPOCHS = [0, 2]

let path = ''
let bytes: Buffer

/** The log of a process that was killed; of several epochs, and with a producer. */
beforeAll(async () => {
  const home = temporaryDirectory()
  const { manager } = await openManager(home, { config: SMALL })
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  for (let i = 0; i < BATCHES; i++) {
    const draft = { records: RECORDS, valueBytes: 10, mark: i }
    const next = i % 3 === 0 ? numbered(7, i, draft) : batch(draft)
    log.append(next, { leaderEpoch: EPOCHS[i < 4 ? 0 : 1] ?? 0 })
  }
  path = crashCopy(home)
  // The epoch file of an earlier settle, independent of the recovery point.
  realDisk.writeFile(`${path}/${CHECKPOINT}`, Buffer.from('0\n2\n0 0\n2 12\n'))
  bytes = realDisk.readFile(`${path}/${LOG}`)
  await manager.close()
  realDisk.removeTree(home)
})

afterAll(() => realDisk.removeTree(path))

const ENDS = [BATCHES, BATCHES - 1, BATCHES - 4]

test.each(ENDS)(
  'recovery survives a flip of any bit in any header below a recovery point after batch %i',
  async (flushed) => {
    const size = bytes.length / BATCHES
    const recoveryPoint = flushed * RECORDS
    const checkpoint = Buffer.from(`0\n1\nt 0 ${recoveryPoint}\n`)
    for (const index of [0, flushed - 2, flushed - 1]) {
      // Try every byte of the last flushed header, because it decides where the log continues.
      const stride = index === flushed - 1 ? byDepth(11, 1, 1) : byDepth(29, 3, 1)
      for (let at = 0; at < BATCH_HEADER_SIZE; at += stride) {
        const copy = crashCopy(path)
        const rotten = Buffer.from(bytes)
        const bit = (at * 3 + index) % 8
        rotten[index * size + at] = (rotten[index * size + at] ?? 0) ^ (1 << bit)
        realDisk.writeFile(`${copy}/${LOG}`, rotten)
        realDisk.writeFile(`${copy}/recovery-point-offset-checkpoint`, checkpoint)
        const { manager } = await openManager(copy, { config: SMALL })
        const log = await manager.get('t', 0)?.open()
        const outcome = log?.recovery
        const what = `byte ${at} bit ${bit} of batch ${index}`
        expect(outcome?.cut, what).toBeNull()
        expect(log?.logEnd, what).toBe(BATCHES * RECORDS)
        expect(log?.epochEndOffset(0), what).toEqual({ leaderEpoch: 0, endOffset: 4 * RECORDS })
        expect(log?.latestEpoch, what).toBe(2)
        if (log) await scrub(log, () => Promise.resolve())
        const offset = index * RECORDS
        expect(log?.damage, what).toMatchObject([{ offset, offsetEnd: offset + RECORDS }])
        // The producer knows nothing of the damage and sends its next batch.
        const next = log?.append(numbered(7, BATCHES, { records: 1 }), { leaderEpoch: 2 })
        expect(next, what).toMatchObject({ kind: 'appended', baseOffset: BATCHES * RECORDS })
        await manager.close()
        realDisk.removeTree(copy)
      }
    }
  },
)

test('recovery ignores the epochs of two damaged headers that each name a different unknown epoch', async () => {
  const copy = crashCopy(path)
  const rotten = Buffer.from(bytes)
  const size = bytes.length / BATCHES
  rotten.writeInt32BE(2 + 8, 5 * size + 12)
  rotten.writeInt32BE(2 + 1024, 6 * size + 12)
  realDisk.writeFile(`${copy}/${LOG}`, rotten)
  realDisk.writeFile(`${copy}/recovery-point-offset-checkpoint`, Buffer.from('0\n1\nt 0 27\n'))
  const { manager } = await openManager(copy, { config: SMALL })
  const log = await manager.get('t', 0)?.open()
  expect([log?.latestEpoch, log?.epochAt(26)]).toEqual([2, 2])
  await manager.close()
  realDisk.removeTree(copy)
})

test('epochs that only unflushed records show are saved by the next full flush', async () => {
  const copy = crashCopy(path)
  const epochs = `${copy}/${CHECKPOINT}`
  const expected = realDisk.readFile(epochs).toString()
  realDisk.writeFile(epochs, Buffer.from('0\n1\n0 0\n'))
  realDisk.writeFile(`${copy}/recovery-point-offset-checkpoint`, Buffer.from('0\n1\nt 0 6\n'))
  const clock = new MovableClock()
  const { manager } = await openManager(copy, { config: SMALL, clock })
  await manager.get('t', 0)?.open()
  await clock.advance(1000)
  expect(realDisk.readFile(epochs).toString()).toBe(expected)
  await manager.close()
  realDisk.removeTree(copy)
})
