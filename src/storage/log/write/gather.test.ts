import { expect, test, vi } from 'vitest'
import { World } from '#foundation/simulated'
import { JournalFile } from '../journal/file.ts'
import { LogManager } from '../log-manager.ts'
import { baseOffsets, batch, readAll, SMALL } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

const KIB = 1024
const CONFIG = { ...SMALL, segmentBytes: 1024 * KIB, indexIntervalBytes: 1024 * KIB }
const GATHER = { leaderEpoch: 0, mayCoalesce: true }
const TOPIC_IDS = ['AAAAAAAAAAAAAAAAAAAAAQ', 'AAAAAAAAAAAAAAAAAAAAAg'] as const

/** Two logs of one log dir, each with one batch. */
async function start(reserveBytes = 256 * KIB, journalBytes = 0) {
  const world = new World({ seed: 1 })
  const machine = world.machine('a')
  const { io } = machine.process('node')
  const options = { dirs: ['/log'], clusterId: 'c', nodeId: 1, format: true, reserveBytes }
  const logs = await world.settle(
    LogManager.open(io, { ...options, journalBytes, configOf: () => CONFIG }),
  )
  const log = await world.settle(logs.openOrCreate('t', 0, TOPIC_IDS[0], CONFIG))
  const other = await world.settle(logs.openOrCreate('u', 0, TOPIC_IDS[1], CONFIG))
  for (const one of [log, other]) one.append(batch(), GATHER)
  await world.run({ forMs: 3_000 })
  const writes = vi.spyOn(log.state.env.writer.device, 'recordWrite')
  return {
    world,
    volume: machine.volume,
    log,
    other,
    fileBytes: () => io.disk.stat(`${log.dir}/${'0'.repeat(20)}.log`)?.sizeBytes,
    /** Ends the turn, and returns the count of writes since the last call. */
    endTurn: async (): Promise<number> => {
      await world.run({ forMs: 1 })
      const count = writes.mock.calls.length
      writes.mockClear()
      return count
    },
  }
}

function appendMany(log: PartitionLog, count: number): void {
  for (let mark = 0; mark < count; mark++) log.append(batch({ valueBytes: 500, mark }), GATHER)
}

test('the appends of a turn share a write, and the ackable offset waits for it', async () => {
  const { world, log, fileBytes, endTurn } = await start()
  appendMany(log, 40)
  expect([log.ackableOffset, log.logEnd]).toEqual([2, 41])
  expect(log.coalescedWrite).not.toBeNull()
  expect(await endTurn()).toBe(2)
  expect([log.ackableOffset, fileBytes(), log.coalescedWrite]).toEqual([41, log.sizeBytes, null])

  // After such a turn, even the first append expects more.
  appendMany(log, 40)
  expect(log.ackableOffset).toBe(41)
  const early = readAll(log, 100 * KIB)
  expect(await endTurn()).toBe(1)
  const batches = await world.settle(readAll(log))
  expect(baseOffsets(batches)).toEqual(Array.from({ length: 81 }, (_, offset) => offset))
  expect(await world.settle(early)).toEqual(batches)
})

test('the journal takes gathered appends from memory, before they reach their segments', async () => {
  const { world, log, other, fileBytes } = await start(256 * KIB, 1024 * KIB)
  const round = (): Promise<unknown> => {
    for (const one of [log, other]) appendMany(one, 10)
    return Promise.all([log, other].map((one) => one.whenDurable(one.logEnd)))
  }
  while (log.state.env.journal?.isReady !== true) await world.settle(round())
  await world.settle(round())
  const [bytesBefore, seenByFrames] = [fileBytes(), [] as unknown[]]
  const writeFrame = vi.spyOn(JournalFile.prototype, 'writeFrame')
  writeFrame.mockImplementation(function (this: JournalFile, ...args) {
    seenByFrames.push(fileBytes())
    writeFrame.mockRestore()
    this.writeFrame(...args)
  })
  await world.settle(round())
  expect(seenByFrames).toEqual([bytesBefore])
  expect(fileBytes()).toBe(log.sizeBytes)
})

test('a lone append is written at once, even while another log gathers', async () => {
  const { log, other, endTurn } = await start()
  for (let turn = 0; turn < 3; turn++) {
    appendMany(log, 5)
    appendMany(other, 1)
    expect([other.ackableOffset, other.coalescedWrite]).toEqual([other.logEnd, null])
    await endTurn()
  }
})

test('the reserve takes gathered appends that find the disk full', async () => {
  const { volume, log, fileBytes, endTurn, world } = await start()
  appendMany(log, 40)
  volume.capacityBytes = volume.usedBytes
  await endTurn()
  await world.settle(log.advanceAckableOffset())
  expect([log.ackableOffset, fileBytes()]).toEqual([41, log.sizeBytes])
  expect(() => appendMany(log, 1)).toThrow(/the disk is full/)
})

test('without a reserve nothing is gathered, so that a full disk can refuse each batch', async () => {
  const { log, endTurn } = await start(0)
  appendMany(log, 10)
  expect(log.ackableOffset).toBe(11)
  expect(await endTurn()).toBe(10)
})
