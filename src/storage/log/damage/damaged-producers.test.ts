/**
 * Producers whose batches rotted: what a log still knows of them after a crash, and what it knows
 * once the damage is repaired.
 */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { readBatchHeader } from '#kafka/records'
import { LogFile } from '../disk/log-file.ts'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  crashCopy,
  EPOCH,
  freshUuid,
  numbered,
  logOf,
  openManager,
  readAll,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

const LOG = 't-0/00000000000000000000.log'
const REFUSED = { kind: 'refused', reason: 'outOfOrderSequence' }

let path = ''
let manager: LogManager
let log: PartitionLog
/** Indexed by offset, because each batch holds one record. */
let batches: Buffer[] = []

/**
 * A killed process has flushed two batches of producer 1, two of producer 2, and one without a
 * producer.
 */
beforeEach(async () => {
  const home = temporaryDirectory()
  const first = (await openManager(home, { config: SMALL })).manager
  const written = await first.openOrCreate('t', 0, freshUuid(), SMALL)
  for (const [producerId, sequence] of [
    [1, 0],
    [1, 1],
    [2, 0],
    [2, 1],
  ] as const) {
    written.append(numbered(producerId, sequence), EPOCH)
  }
  written.append(batch(), EPOCH)
  batches = await readAll(written, 1)
  path = crashCopy(home)
  realDisk.writeFile(`${path}/recovery-point-offset-checkpoint`, Buffer.from('0\n1\nt 0 5\n'))
  realDisk.writeFile(`${path}/t-0/leader-epoch-checkpoint`, Buffer.from('0\n1\n0 0\n'))
  await first.close()
  realDisk.removeTree(home)
})

afterEach(async () => {
  vi.restoreAllMocks()
  await manager.close()
  realDisk.removeTree(path)
})

async function start(): Promise<void> {
  manager = (await openManager(path, { config: SMALL })).manager
  log = await logOf(manager, 't', 0)
}

async function restart(): Promise<void> {
  await manager.close()
  await start()
}

/** Changes the last byte of each batch. */
function spoil(...offsets: number[]): void {
  const bytes = realDisk.readFile(`${path}/${LOG}`)
  for (const offset of offsets) {
    const end = Buffer.concat(batches.slice(0, offset + 1)).length
    bytes[end - 1] = (bytes[end - 1] ?? 0) ^ 1
  }
  realDisk.writeFile(`${path}/${LOG}`, bytes)
}

/** Repairs the damage that recovery found; no scrub is needed. */
async function repair(): Promise<void> {
  for (const damage of log.damage) {
    const outcome = await log.repair(damage, (offset) => {
      const from = batches.findIndex((bytes) => readBatchHeader(bytes, 0).baseOffset === offset)
      return Promise.resolve(batches[from] ?? { problem: 'not there' })
    })
    expect(outcome).toMatchObject({ kind: 'attempted', problem: null })
  }
}

test.each([[[3]], [[2, 3]]])(
  'a producer can continue after its batches %j were damaged, also after a clean shutdown',
  async (offsets) => {
    spoil(...offsets)
    await start()
    await restart()
    expect(log.append(numbered(2, 2), EPOCH)).toMatchObject({ kind: 'appended', baseOffset: 5 })
    expect(log.append(numbered(2, 4), EPOCH)).toMatchObject(REFUSED)
    expect(log.append(numbered(1, 1), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 1 })
    // Nobody can tell whose the damaged batches were.
    expect(log.append(numbered(1, 3), EPOCH)).toMatchObject({ kind: 'appended', baseOffset: 6 })
  },
)

test.each([[[3]], [[2, 3]], [[1, 3]], [[2]], [[0, 1, 2, 3]]])(
  'after the batches %j are repaired, the log detects their retries and checks sequence numbers again',
  async (offsets) => {
    spoil(...offsets)
    await start()
    // A sound header tells enough about a batch, unless it is its producer's last.
    expect(log.mayMissDuplicates).toBe(offsets.includes(3))
    await repair()
    expect(log.mayMissDuplicates).toBe(false)
    for (const [producerId, offset] of [
      [1, 0],
      [1, 1],
      [2, 2],
      [2, 3],
    ] as const) {
      const again = log.append(numbered(producerId, offset % 2), EPOCH)
      expect(again, `offset ${offset}`).toMatchObject({ kind: 'duplicate', baseOffset: offset })
    }
    expect(log.append(numbered(2, 3), EPOCH)).toMatchObject(REFUSED)
    expect(log.append(numbered(2, 2), EPOCH)).toMatchObject({ kind: 'appended', baseOffset: 5 })
  },
)

test('a follower that truncates its damaged log knows the producers after the damage, and lets the others continue', async () => {
  spoil(1)
  await start()
  await log.truncateTo(4)
  expect(log.append(numbered(2, 1), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 3 })
  expect(log.append(numbered(2, 3), EPOCH)).toMatchObject(REFUSED)
  expect(log.append(numbered(1, 2), EPOCH)).toMatchObject({ kind: 'appended', baseOffset: 4 })
})

test('after a clean shutdown the log finds known damage again, and reports hidden batches until the repair', async () => {
  spoil(3)
  await start()
  const { damage } = log
  await restart()
  expect(log.mayMissDuplicates).toBe(true)
  await expect.poll(() => log.damage).toEqual(damage)
  expect(log.mayMissDuplicates).toBe(true)
  await repair()
  expect(log.append(numbered(2, 1), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 3 })
})

test('the next process detects the retry of a repaired batch, although a snapshot from before the repair lacks it', async () => {
  spoil(3)
  await start()
  log.roll()
  await repair()
  await restart()
  await expect.poll(() => log.mayMissDuplicates).toBe(false)
  expect(log.append(numbered(2, 1), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 3 })
  expect(log.append(numbered(2, 3), EPOCH)).toMatchObject(REFUSED)
})

test('an unreadable header may hide an older batch of a producer, whose retry is detected after the repair', async () => {
  const bytes = realDisk.readFile(`${path}/${LOG}`)
  const magicAt = Buffer.concat(batches.slice(0, 2)).length + 16
  bytes[magicAt] = 7
  realDisk.writeFile(`${path}/${LOG}`, bytes)
  await start()
  expect(log.mayMissDuplicates).toBe(true)
  await repair()
  expect(log.append(numbered(2, 0), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 2 })
})

describe('batches that are appended while the producer state is rebuilt after a repair', () => {
  /** Runs `work` whenever a replay has begun to read the repaired segment. */
  async function repairWith(work: () => void): Promise<void> {
    spoil(3)
    await start()
    const reads = vi.spyOn(LogFile.prototype, 'readAsync')
    reads.mockImplementation(async function (this: LogFile, target, position) {
      if (this.path.endsWith(LOG) && position === 0 && log.damage.length === 0) work()
      return this.read(target, position)
    })
    await repair()
    reads.mockRestore()
  }

  test('are part of the new producer state, however often they come', async () => {
    let sequence = 0
    await repairWith(() => log.append(numbered(3, sequence++), EPOCH))
    expect(log.append(numbered(2, 1), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 3 })
    expect(log.append(numbered(3, sequence - 1), EPOCH)).toMatchObject({ kind: 'duplicate' })
  })

  test('are not forgotten if they follow a batch with a damaged header', async () => {
    await repairWith(() => {
      if (log.logEnd > 5) return
      const magicAt = log.sizeBytes + 16
      log.append(batch(), EPOCH)
      log.append(numbered(1, 2), EPOCH)
      const file = realDisk.open(`${path}/${LOG}`, 'write')
      file.write([Buffer.of(7)], magicAt)
      file.close()
    })
    expect(log.append(numbered(1, 2), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 6 })
    expect(log.damage).toMatchObject([{ offset: 5, offsetEnd: 6 }])
  })
})
