import { describe, expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import {
  readStateRecord,
  snapshotRecord,
  updateRecord,
} from '#kafka/coordinator-records/share-state'
import type { StateBatch } from '#kafka/coordinator-records/share-state'
import { errorCodes } from '#kafka/protocol'
import { seeds } from '../../../../test/harness/depth.ts'
import { draftBatch } from '../runtime/batches.ts'
import {
  FakeClock,
  FakeLog,
  fakeTelemetry,
  fakeTopics,
  NO_HISTORIES,
  settle,
} from '../runtime/fakes.fixture.ts'
import { shareCoordinator } from './machine.ts'
import { SURPLUS_RECORDS_MAX } from './pruning.ts'
import { shareStateRequests as requests } from './requests.ts'
import type { StateCall } from './requests.ts'
import { NO_STATE } from './state.ts'
import type { ShareCoordinator } from './state.ts'

const { FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, INVALID_REQUEST } = errorCodes
const TOPIC = { name: 't', id: 'zUhHqU_ERA2xxZOFJsHWlA', partitions: [{}, {}, {}] }
const KEY = { groupId: 'g', topicId: TOPIC.id, partition: 0 }
const INTERVAL_MS = 300_000

function batch(firstOffset: number, lastOffset: number, deliveryState = 2): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount: 1 }
}

class Bench {
  readonly clock = new FakeClock()
  readonly log = new FakeLog()
  topics = [TOPIC]
  readonly coordinator: ShareCoordinator = shareCoordinator({
    clock: this.clock,
    telemetry: fakeTelemetry(),
    config: { updatesPerSnapshot: 3, pruneIntervalMs: INTERVAL_MS, coldSnapshotMs: INTERVAL_MS },
    histories: NO_HISTORIES,
    deadLetters: { deliveriesMaxOf: () => null, remind() {} },
    commitTimeoutMs: 5_000,
    codec: 'uncompressed',
    partitionCount: () => 1,
    openLog: () => this.log,
    topics: () => fakeTopics(...this.topics),
  })

  /** A new coordinator replays the log. */
  async elect(): Promise<this> {
    this.coordinator.onElected(0, ++this.log.currentEpoch)
    await settle()
    return this
  }

  async initialize(stateEpoch: number, startOffset: number, partition = 0): Promise<number> {
    const call = { ...KEY, partition, stateEpoch, startOffset }
    return (await this.coordinator.submit(requests.initialize, call)).errorCode
  }

  read(leaderEpoch = -1, partition = 0) {
    return this.coordinator.submit(requests.read, { ...KEY, partition, leaderEpoch })
  }

  async write(changes: Partial<StateCall<'write'>>): Promise<number> {
    const usual = { stateEpoch: 2, leaderEpoch: 0, startOffset: -1, deliveryCompleteCount: 0 }
    const call = { ...KEY, ...usual, stateBatches: [], ...changes }
    return (await this.coordinator.submit(requests.write, call)).errorCode
  }

  values(): unknown[] {
    this.coordinator.checkInvariants()
    const [state] = this.coordinator.states()
    return Array.from(state?.stored.values() ?? [], ({ key, value }) => ({ ...key, ...value }))
  }
}

async function initialized(): Promise<Bench> {
  const bench = await new Bench().elect()
  expect(await bench.initialize(2, 10)).toBe(0)
  return bench
}

test('the records are those of Apache Kafka', () => {
  const update = {
    snapshotEpoch: 1,
    leaderEpoch: 3,
    startOffset: 4,
    deliveryCompleteCount: 5,
    stateBatches: [batch(8, 9)],
  }
  const snapshot = { ...NO_STATE, ...update, stateEpoch: 2, createTimestamp: 6, writeTimestamp: 7 }
  const records = [snapshotRecord(KEY, snapshot), updateRecord(KEY, update)]
  // From ShareCoordinatorRecordSerde of Apache Kafka 4.3.1.
  expect(
    records.flatMap(({ key, value }) => [key.toString('hex'), value?.toString('hex')]),
  ).toEqual([
    '0000000167cd4847a94fc4440db1c5938526c1d69400000000',
    '000000000001000000020000000300000000000000040000000000000006000000000000000702000000000000000800000000000000090200010001000400000005',
    '0001000167cd4847a94fc4440db1c5938526c1d69400000000',
    '00000000000100000003000000000000000402000000000000000800000000000000090200010001000400000005',
  ])
  expect(records.map(readStateRecord)).toEqual([
    { key: KEY, snapshot },
    { key: KEY, update },
  ])
})

describe('fencing', () => {
  test('a read fences older leaders, also under the next coordinator and after a reset', async () => {
    const bench = await initialized()
    expect(await bench.read(5)).toMatchObject({ errorCode: 0, stateEpoch: 2, startOffset: 10 })
    await bench.elect()
    expect(await bench.write({ leaderEpoch: 4 })).toBe(FENCED_LEADER_EPOCH)
    await bench.initialize(3, 0)
    await bench.elect()
    expect((await bench.read(4)).errorCode).toBe(FENCED_LEADER_EPOCH)
    expect(await bench.write({ leaderEpoch: 5, stateEpoch: 3 })).toBe(0)
  })

  test('a reset empties the state, and only its epoch may write', async () => {
    const bench = await initialized()
    await bench.write({ stateBatches: [batch(12, 13)] })
    await bench.initialize(4, 5)
    await bench.elect()
    expect(await bench.initialize(3, 0)).toBe(FENCED_STATE_EPOCH)
    for (const stateEpoch of [2, 5])
      expect(await bench.write({ stateEpoch })).toBe(FENCED_STATE_EPOCH)
    expect(await bench.read()).toMatchObject({ stateEpoch: 4, startOffset: 5, stateBatches: [] })
  })

  test('a write that was overtaken brings no accepted record back', async () => {
    const bench = await initialized()
    await bench.write({ startOffset: 20, deliveryCompleteCount: 2, stateBatches: [batch(22, 23)] })
    await bench.write({ startOffset: 10, stateBatches: [batch(10, 22, 0)] })
    expect(bench.values()).toMatchObject([
      {
        startOffset: 20,
        deliveryCompleteCount: 2,
        stateBatches: [batch(20, 21, 0), batch(22, 23)],
      },
    ])
  })

  test('a read does not show a write that may yet be lost', async () => {
    const bench = await initialized()
    bench.log.holdsCommits = true
    const answers = Promise.all([bench.write({ startOffset: 11 }), bench.read()])
    await bench.log.lose()
    const { NOT_COORDINATOR } = errorCodes
    expect(await answers).toMatchObject([NOT_COORDINATOR, { errorCode: NOT_COORDINATOR }])
  })
})

test('bad input is refused and changes nothing', async () => {
  const bench = await initialized()
  const wrong: Array<Partial<StateCall<'write'>>> = [
    { groupId: '' },
    { partition: -1 },
    { partition: 1 },
    { startOffset: -2 },
    { stateBatches: [batch(12, 11)] },
    { stateBatches: [batch(12, 2 ** 63)] },
    { stateBatches: [batch(12, 12, 5)] },
    { stateBatches: Array.from({ length: 20_001 }, (_, at) => batch(2 * at, 2 * at)) },
  ]
  for (const changes of wrong) expect(await bench.write(changes)).toBe(INVALID_REQUEST)
  expect((await bench.read(0, 1)).errorCode).toBe(INVALID_REQUEST)
  expect(await bench.initialize(2, 0, 3)).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
  expect(bench.log.logEnd).toBe(1)
})

test('the state of a deleted topic goes, also if no coordinator saw the deletion', async () => {
  const [told, untold] = [await initialized(), await initialized()]
  told.coordinator.onTopicsDeleted([TOPIC])
  untold.topics = []
  await untold.elect()
  expect([told.values(), untold.values()]).toEqual([[], []])
})

describe('pruning', () => {
  test('leaves one snapshot of each cold partition, and then no timer', async () => {
    const bench = await initialized()
    await bench.initialize(2, 0, 1)
    await bench.write({ stateBatches: [batch(12, 13)] })
    await bench.clock.advance(INTERVAL_MS)
    expect([bench.log.logStart, bench.log.logEnd, bench.clock.timerCount]).toEqual([3, 5, 0])
    await bench.elect()
    expect((await bench.read()).stateBatches).toEqual([batch(12, 13)])
    expect(bench.clock.timerCount).toBe(0)
  })

  test('does not rely on a snapshot that the previous leader left uncommitted', async () => {
    const bench = await initialized()
    const snapshot = { ...NO_STATE, writeTimestamp: bench.clock.wallMs() + INTERVAL_MS }
    bench.log.preload(draftBatch([snapshotRecord(KEY, snapshot)], 0, 'uncompressed'), false)
    await bench.elect()
    await bench.clock.advance(INTERVAL_MS + 20_000)
    expect(bench.log.logStart).toBe(0)
    await bench.log.commit()
    await bench.clock.advance(INTERVAL_MS)
    expect(bench.log.logStart).toBeGreaterThan(0)
  })

  test('goes on after the highest snapshot epoch', async () => {
    const bench = new Bench()
    const last = snapshotRecord(KEY, { ...NO_STATE, snapshotEpoch: 2 ** 31 - 1 })
    bench.log.preload(draftBatch([last, last], 0, 'uncompressed'))
    await bench.elect()
    await bench.clock.advance(INTERVAL_MS)
    expect(bench.values()).toMatchObject([{ snapshotEpoch: -(2 ** 31) }])
  })

  test('does not wait for its timer when the log is long', async () => {
    const bench = await initialized()
    const update = updateRecord(KEY, NO_STATE)
    const many = Array.from({ length: SURPLUS_RECORDS_MAX + 1 }, () => update)
    bench.log.preload(draftBatch(many, 0, 'uncompressed'))
    await bench.elect()
    await bench.coordinator.submit(requests.summary, KEY)
    await bench.clock.advance(0)
    expect(bench.log.logEnd - bench.log.logStart).toBe(1)
  })

  test.each(seeds(1, 4, 12))('never changes what a replay gives (seed %i)', async (seed) => {
    const random = new Prng(seed)
    const bench = await initialized()
    for (let round = 0; round < 120; round++) {
      const [partition, dice, from] = [random.int(0, 2), random.int(0, 19), random.int(0, round)]
      if (dice === 0) await bench.coordinator.submit(requests.delete, { ...KEY, partition })
      else if (dice < 3) await bench.initialize(2, from, partition)
      else if (dice < 5) await bench.read(round, partition)
      else if (dice < 8) await bench.clock.advance(INTERVAL_MS / 2)
      else {
        const stateBatches = [batch(from, from + random.int(0, 9), random.pick([0, 2, 4]))]
        await bench.write({ partition, leaderEpoch: -1, startOffset: from >> 1, stateBatches })
      }
      if (round % 15 !== 14) continue
      const before = bench.values()
      expect((await bench.elect()).values()).toEqual(before)
    }
    expect(bench.log.logStart).toBeGreaterThan(0)
  })
})
