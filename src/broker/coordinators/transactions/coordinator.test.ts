/** The coordinator on a fake log and clock. The tests play the partition leaders. */
import { describe, expect, it } from 'vitest'
import { partitionsOf, present } from '#foundation/base'
import { STATES, transactionRecord } from '#kafka/coordinator-records/transactions'
import type { Producer, Transaction } from '#kafka/coordinator-records/transactions'
import { errorCodes } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { FakeClock, FakeLog, fakeTelemetry, fakeTopics, settle } from '../runtime/fakes.fixture.ts'
import { checkTransactions } from './invariants.ts'
import { transactionCoordinator } from './machine.ts'
import { transactionRequests } from './requests.ts'
import type { MarkerJob, TransactionCoordinator } from './state.ts'
import { assertSuccessor, EPOCH_LAST } from './transaction.ts'

const {
  CONCURRENT_TRANSACTIONS,
  COORDINATOR_NOT_AVAILABLE,
  INVALID_PRODUCER_ID_MAPPING,
  INVALID_TXN_STATE,
  NOT_ENOUGH_REPLICAS,
  PRODUCER_FENCED,
} = errorCodes
const TIMEOUT_MS = 60_000
const CHECK_MS = 10_000
/** The Complete record follows the markers within this time. */
const COMPLETE_MS = 5
const HOUR_MS = 3_600_000
const NEW: Producer = { producerId: -1, producerEpoch: -1 }
const at = (producerId: number, producerEpoch: number): Producer => ({ producerId, producerEpoch })

class Bench {
  readonly clock = new FakeClock()
  readonly log = new FakeLog()
  readonly jobs: MarkerJob[] = []
  readonly coordinator: TransactionCoordinator
  holdsMarkers = false
  nextId: number | null = 100
  readonly #level: number

  /** At level 2 the producer uses TV2. */
  constructor(level: number) {
    this.#level = level
    this.coordinator = transactionCoordinator({
      clock: this.clock,
      telemetry: fakeTelemetry(),
      config: {
        timeoutMsMax: 900_000,
        timeoutCheckIntervalMs: CHECK_MS,
        idExpirationMs: HOUR_MS,
        expiryCheckIntervalMs: HOUR_MS,
        leaderWaitMs: 100,
        level: () => level,
        recentJumpMs: () => 0,
      },
      commitTimeoutMs: 5_000,
      codec: 'uncompressed',
      partitionCount: () => 1,
      openLog: () => this.log,
      topics: () =>
        fakeTopics({ name: 't', id: 'zUhHqU_ERA2xxZOFJsHWlA', partitions: { length: 3 } }),
      nextProducerId: () => Promise.resolve(this.nextId === null ? null : this.nextId++),
      sendMarkers: (job) => {
        this.jobs.push(job)
        if (!this.holdsMarkers) queueMicrotask(() => job.done(job.partitions))
      },
    })
  }

  /** Stores Empty transactions of producer 7, as an earlier coordinator would have. */
  preload(ids: readonly string[], producerEpoch: number, changes: Partial<Transaction> = {}): this {
    const txn: Transaction = {
      ...at(7, producerEpoch),
      state: 'Empty',
      partitions: [],
      timeoutMs: TIMEOUT_MS,
      startMs: -1,
      updateMs: this.clock.wallMs(),
      previousProducerId: -1,
      nextProducerId: -1,
      version: 0,
      ...changes,
    }
    this.log.preload(buildBatch(ids.map((id) => transactionRecord(id, txn, this.#level))))
    return this
  }

  async elect(): Promise<this> {
    this.coordinator.onElected(0, ++this.log.currentEpoch)
    await settle()
    return this
  }

  async init(producer = NEW, timeoutMs = TIMEOUT_MS, transactionalId = 'a') {
    const reply = await this.coordinator.submit(transactionRequests.initProducerId, {
      transactionalId,
      ...producer,
      timeoutMs,
    })
    return reply.producer ?? reply.errorCode
  }

  async add(producer: Producer, indexes = [0], verifyOnly = false): Promise<number[]> {
    const call = { transactionalId: 'a', ...producer, verifyOnly, isFromLeader: this.#level === 2 }
    const errors = await this.coordinator.submit(transactionRequests.addPartitionsToTxn, {
      ...call,
      partitions: partitionsOf('t', indexes),
    })
    return [...errors.values()]
  }

  async end(producer: Producer, outcome: 'commit' | 'abort') {
    const how = { isCommit: outcome === 'commit', bumpsEpoch: this.#level === 2 }
    const reply = await this.coordinator.submit(transactionRequests.endTxn, {
      transactionalId: 'a',
      ...producer,
      ...how,
    })
    return reply.producer ?? reply.errorCode
  }

  get state(): string | undefined {
    this.coordinator.checkInvariants()
    return this.coordinator.states()[0]?.metadataById.get('a')?.state
  }

  get lastJob(): MarkerJob {
    return present(this.jobs.at(-1), 'markers were sent')
  }
}

/** The producer of the transaction that {@link ongoing} starts. */
const FIRST = at(100, 0)

async function ongoing(level: number): Promise<Bench> {
  const bench = await new Bench(level).elect()
  expect(await bench.init()).toEqual(FIRST)
  expect(await bench.add(FIRST, [0, 1])).toEqual([0, 0])
  return bench
}

describe('InitProducerId', () => {
  it('gives epoch 0 only to an unknown id, which Flink and Connect rely on', async () => {
    const bench = await new Bench(2).elect()
    expect([await bench.init(), await bench.init()]).toEqual([FIRST, at(100, 1)])
    await bench.elect()
    expect(await bench.init()).toEqual(at(100, 2))
  })

  it("refuses bad ids and timeouts, such as Flink's default of one hour", async () => {
    const bench = await new Bench(2).elect()
    for (const timeoutMs of [0, -1, HOUR_MS])
      expect(await bench.init(NEW, timeoutMs)).toBe(errorCodes.INVALID_TRANSACTION_TIMEOUT)
    expect(await bench.init(NEW, 1, '')).toBe(errorCodes.INVALID_REQUEST)
    bench.nextId = null
    expect(await bench.init()).toBe(errorCodes.COORDINATOR_LOAD_IN_PROGRESS)
    expect(bench.log.logEnd).toBe(0)
  })

  it.each([0, 2])("aborts and fences the predecessor's transaction at level %i", async (level) => {
    const bench = await ongoing(level)
    expect(await bench.init()).toEqual(at(100, 2))
    expect(bench.lastJob.marker).toMatchObject({
      commit: false,
      producerEpoch: 1,
      transactionVersion: level,
    })
    expect(await bench.add(FIRST)).toEqual([PRODUCER_FENCED])
    expect(await bench.end(FIRST, 'commit')).toBe(PRODUCER_FENCED)
    expect(await bench.init(FIRST)).toBe(PRODUCER_FENCED)
  })

  it("repeats its answer to a running producer's retry, until the next transaction (KIP-360)", async () => {
    const bench = await ongoing(0)
    expect([await bench.init(FIRST), await bench.init(FIRST)]).toEqual([at(100, 2), at(100, 2)])
    await bench.add(at(100, 2))
    expect(await bench.init(FIRST)).toBe(PRODUCER_FENCED)
    expect(bench.state).toBe('Ongoing')
  })

  it('uses up no epochs while the state log is down (KAFKA-9666)', async () => {
    const bench = await ongoing(0)
    bench.log.appendError = NOT_ENOUGH_REPLICAS
    const tries = Promise.all(Array.from({ length: 100 }, () => bench.init()))
    await bench.clock.advance(2_000)
    expect(new Set(await tries)).toEqual(new Set([CONCURRENT_TRANSACTIONS]))
    bench.log.appendError = 0
    expect(await bench.init()).toEqual(at(100, 2))
  })
})

describe('AddPartitionsToTxn', () => {
  it('writes nothing for known, unknown or merely verified partitions, or a wrong producer', async () => {
    const bench = await ongoing(0)
    const { logEnd } = bench.log
    expect(await bench.add(FIRST, [1])).toEqual([0])
    expect(await bench.add(FIRST, [2, 9])).toEqual([
      errorCodes.OPERATION_NOT_ATTEMPTED,
      errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
    ])
    expect(await bench.add(FIRST, [1, 2], true)).toEqual([0, errorCodes.TRANSACTION_ABORTABLE])
    expect(await bench.add(at(101, 0), [2])).toEqual([INVALID_PRODUCER_ID_MAPPING])
    expect(await bench.add(at(100, 1), [2])).toEqual([PRODUCER_FENCED])
    expect(bench.log.logEnd).toBe(logEnd)
  })

  it('waits a while for the previous markers, because kafkajs does not retry', async () => {
    const bench = await ongoing(0)
    bench.holdsMarkers = true
    await bench.end(FIRST, 'commit')
    const early = bench.add(FIRST)
    await bench.clock.advance(2_000)
    expect(await early).toEqual([CONCURRENT_TRANSACTIONS])
    const late = bench.add(FIRST, [2])
    bench.lastJob.done(bench.lastJob.partitions)
    expect(await late).toEqual([0])
    expect(
      await bench.coordinator.submit(transactionRequests.describeTransaction, 'a'),
    ).toMatchObject({
      partitions: partitionsOf('t', [2]),
    })
  })
})

describe('the Complete record', () => {
  async function marked(): Promise<Bench> {
    const bench = await ongoing(0)
    await bench.end(FIRST, 'commit')
    await settle()
    expect(bench.state).toBe('PrepareCommit')
    return bench
  }

  it('follows the markers by itself, but not during a hold', async () => {
    const bench = await marked()
    bench.coordinator.options.hold.begin(100)
    await bench.clock.advance(99)
    expect(bench.state).toBe('PrepareCommit')
    await bench.clock.advance(1)
    expect(bench.state).toBe('CompleteCommit')
  })

  it('is written at once for a request that could tell the difference', async () => {
    const complete = { state: 'CompleteCommit' }
    const { describeTransaction, listTransactions } = transactionRequests
    const [adding, describing, listing] = [await marked(), await marked(), await marked()]
    expect(await adding.add(FIRST)).toEqual([0])
    expect(await describing.coordinator.submit(describeTransaction, 'a')).toMatchObject(complete)
    expect(await listing.coordinator.submit(listTransactions)).toMatchObject([['a', complete]])
  })
})

describe('EndTxn', () => {
  it.each([0, 2])('can be repeated after a failover at level %i, as Flink does', async (level) => {
    const bench = await ongoing(level)
    for (let round = 0; round < 2; round++) {
      await bench.elect()
      expect(await bench.end(FIRST, 'commit')).toEqual(at(100, level / 2))
      await bench.clock.advance(COMPLETE_MS)
    }
    expect(await bench.end(FIRST, 'abort')).toBe(INVALID_TXN_STATE)
    expect(bench.jobs).toHaveLength(1)
  })

  it('cannot end the next TV2 transaction when it arrives late (Jepsen on Bufstream)', async () => {
    const bench = await ongoing(2)
    await bench.end(FIRST, 'abort')
    await bench.add(at(100, 1))
    expect(await bench.end(FIRST, 'abort')).toBe(PRODUCER_FENCED)
    expect(bench.state).toBe('Ongoing')
  })

  it('without a transaction can only abort, and only with TV2', async () => {
    const [old, bench] = [await new Bench(0).elect(), await new Bench(2).elect()]
    await Promise.all([old.init(), bench.init()])
    expect(await old.end(FIRST, 'abort')).toBe(INVALID_TXN_STATE)
    expect(await bench.end(FIRST, 'commit')).toBe(INVALID_TXN_STATE)
    expect(await bench.end(FIRST, 'abort')).toEqual(at(100, 1))
    await bench.clock.advance(0)
    expect(bench.state).toBe('CompleteAbort')
  })

  it('gets no INVALID_TXN_STATE from a coordinator that may be deposed', async () => {
    const bench = await new Bench(2).preload(['a'], 0).elect()
    bench.log.holdsCommits = true
    const ended = bench.end(at(7, 0), 'commit')
    await bench.clock.advance(5_000)
    expect(await ended).toBe(COORDINATOR_NOT_AVAILABLE)
  })

  it('sends markers only when the decision is committed, however long that takes', async () => {
    const bench = await ongoing(2)
    bench.log.holdsCommits = true
    const ended = bench.end(FIRST, 'commit')
    await bench.clock.advance(20_000)
    expect([await ended, bench.jobs]).toEqual([COORDINATOR_NOT_AVAILABLE, []])
    await bench.log.commit()
    await bench.clock.advance(1_000)
    expect([bench.state, bench.jobs.length]).toEqual(['CompleteCommit', 1])
  })

  it('is finished by the next coordinator, under its own epoch (KAFKA-19999)', async () => {
    const bench = await ongoing(2)
    bench.holdsMarkers = true
    await bench.end(FIRST, 'commit')
    const { lastJob } = bench
    lastJob.done(partitionsOf('t', [0]))
    expect(
      await bench.coordinator.submit(transactionRequests.describeTransaction, 'a'),
    ).toMatchObject({
      partitions: partitionsOf('t', [1]),
    })
    await bench.elect()
    expect(lastJob.isWanted()).toBe(false)
    expect(bench.lastJob.marker).toEqual({
      ...lastJob.marker,
      coordinatorEpoch: bench.log.currentEpoch,
    })
    expect(bench.lastJob.partitions).toHaveLength(2)
  })

  it('is completed exactly once, despite log errors and a clock step (KAFKA-10080, 8803)', async () => {
    const bench = await ongoing(0)
    bench.holdsMarkers = true
    await bench.end(FIRST, 'commit')
    const { logEnd } = bench.log
    bench.clock.wallMs = () => 0
    bench.log.appendError = NOT_ENOUGH_REPLICAS
    for (const index of [0, 1, 1]) bench.lastJob.done(partitionsOf('t', [index]))
    bench.log.appendError = 0
    await bench.clock.advance(5_000)
    expect(bench.state).toBe('CompleteCommit')
    bench.lastJob.done(bench.lastJob.partitions)
    expect(bench.log.logEnd).toBe(logEnd + 1)
  })
})

describe('the last epoch (KAFKA-18660, 19367, 20090)', () => {
  const LAST = at(7, EPOCH_LAST)
  async function atLastEpoch(level: number): Promise<Bench> {
    const bench = await new Bench(level).preload(['a'], EPOCH_LAST).elect()
    await bench.add(LAST)
    return bench
  }

  it.each(['commit', 'abort'] as const)(
    'leads to a new producer id after a TV2 %s',
    async (outcome) => {
      const bench = await atLastEpoch(2)
      bench.holdsMarkers = true
      expect(await bench.end(LAST, outcome)).toEqual(FIRST)
      expect(bench.lastJob.marker).toMatchObject(at(7, EPOCH_LAST + 1))
      const early = bench.add(FIRST)
      await bench.clock.advance(100)
      expect(await early).toEqual([CONCURRENT_TRANSACTIONS])
      expect(await bench.end(LAST, outcome)).toEqual(FIRST)
      bench.holdsMarkers = false
      await bench.elect()
      expect(await bench.end(LAST, outcome)).toEqual(FIRST)
      expect(await bench.add(FIRST)).toEqual([0])
    },
  )

  it.each([0, 2])('leads to a new producer id after fencing at level %i', async (level) => {
    const bench = await atLastEpoch(level)
    expect(await bench.init()).toEqual(FIRST)
    expect(bench.lastJob.marker).toMatchObject(at(7, EPOCH_LAST + 1))
  })

  it("never gives a producer the markers' epoch after a timeout", async () => {
    const bench = await atLastEpoch(2)
    await bench.clock.advance(TIMEOUT_MS + CHECK_MS)
    expect(await bench.end(LAST, 'abort')).toBe(PRODUCER_FENCED)
    expect(await bench.add(at(7, EPOCH_LAST + 1))).toEqual([PRODUCER_FENCED])
    expect(await bench.init()).toEqual(FIRST)
  })
})

describe('time', () => {
  it.each([0, 2])(
    'aborts and fences a late producer at level %i (KAFKA-6119, 20785)',
    async (level) => {
      const bench = await ongoing(level)
      await bench.clock.advance(TIMEOUT_MS)
      expect(await bench.add(FIRST, [2])).toEqual([0])
      await bench.elect()
      await bench.clock.advance(CHECK_MS + COMPLETE_MS)
      expect(bench.state).toBe('CompleteAbort')
      expect(await bench.add(FIRST)).toEqual([PRODUCER_FENCED])
      expect(await bench.end(FIRST, 'commit')).toBe(PRODUCER_FENCED)
      expect(await bench.end(FIRST, 'abort')).toEqual(level === 2 ? at(100, 1) : PRODUCER_FENCED)
    },
  )

  it('aborts a transaction even if the wall clock has stepped back', async () => {
    const bench = await ongoing(2)
    bench.clock.wallMs = () => 0
    await bench.clock.advance(TIMEOUT_MS + 2 * CHECK_MS + COMPLETE_MS)
    expect(bench.state).toBe('CompleteAbort')
  })

  it('expires an idle id: its producer is told so at once, and can start again', async () => {
    const bench = await new Bench(0).preload(['a'], 3).elect()
    await bench.clock.advance(HOUR_MS)
    expect(await bench.add(at(7, 3))).toEqual([INVALID_PRODUCER_ID_MAPPING])
    expect(await bench.end(at(7, 3), 'abort')).toBe(INVALID_PRODUCER_ID_MAPPING)
    expect(await bench.init(at(7, 3))).toEqual(FIRST)
  })

  it('expires more ids than fit one batch, but no unfinished one (KAFKA-13099, 14880)', async () => {
    const bench = await ongoing(0)
    bench.holdsMarkers = true
    await bench.end(FIRST, 'commit')
    await bench
      .preload(
        Array.from({ length: 2_000 }, (_, index) => `id-${index}`),
        -1,
      )
      .elect()
    bench.log.batchBytesMax = 2_000
    await bench.clock.advance(HOUR_MS)
    await bench.elect()
    expect(await bench.coordinator.submit(transactionRequests.listTransactions)).toMatchObject([
      ['a', { state: 'PrepareCommit' }],
    ])
  })
})

describe('the checks', () => {
  async function stateOfOngoing() {
    const state = present((await ongoing(2)).coordinator.states()[0], 'the shard is active')
    return { state, txn: present(state.metadataById.get('a'), 'it is stored') }
  }

  it.each<[string, Partial<Transaction>, Partial<Transaction>]>([
    ['from Ongoing to Empty', {}, { state: 'Empty' }],
    ['from PrepareAbort to CompleteCommit', { state: 'PrepareAbort' }, { state: 'CompleteCommit' }],
    ['markers are missing', { state: 'PrepareCommit' }, { state: 'CompleteCommit' }],
    ['would get no marker', {}, { state: 'PrepareCommit', partitions: [] }],
    ['epoch would jump', { producerEpoch: 1 }, { state: 'PrepareAbort', producerEpoch: 0 }],
    ['epoch would jump', {}, { producerEpoch: 1 }],
  ])('stop a wrong record: %s', async (reason, before, after) => {
    const { txn } = await stateOfOngoing()
    const check = () =>
      assertSuccessor('a', { ...txn, ...before }, { ...txn, ...after }, txn.partitions)
    expect(check).toThrow(reason)
  })

  it('notice a transaction that would never time out', async () => {
    const { state } = await stateOfOngoing()
    checkTransactions(state)
    state.ongoing.clear()
    expect(() => checkTransactions(state)).toThrow('can time out')
  })

  it('let an id go on from any record of another coordinator', async () => {
    for (const state of STATES) {
      for (const producerEpoch of [-1, 0, EPOCH_LAST, EPOCH_LAST + 1]) {
        const odd = { state, partitions: partitionsOf('t', [0]), nextProducerId: 7 }
        const bench = await new Bench(2).preload(['a'], producerEpoch, odd).elect()
        await bench.clock.advance(0)
        await bench.end(at(7, producerEpoch), 'abort')
        await bench.clock.advance(0)
        expect(await bench.init()).toHaveProperty('producerId')
        expect(bench.state).toBe('Empty')
      }
    }
  })
})
