import { afterEach, describe, expect, test, vi } from 'vitest'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { AssertionError, present, randomUuid } from '#foundation/base'
import { DiskError, nodeIo } from '#foundation/io'
import { BrokerSettings } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { LogManager } from '#storage/log'
import { FailureDetector, timingOf } from '#broker/liveness'
import { policyWith } from './cluster.fixture.ts'
import { appendAsLeader } from './leader/append.ts'
import type { LeaderAssignment } from './leader/leader-state.ts'
import type { LeaderEnv } from './leader/leader.ts'
import { Partition } from './partition.ts'
import { PendingAcks } from './requests/acks.ts'
import type { PendingAck } from './requests/acks.ts'
import { awaitLowWatermark } from './requests/log-start-wait.ts'
import type { FetchOutcome, FetchSpec } from './requests/partition-read.ts'
import { awaitMinBytes, ProduceWaiters } from './requests/waiting.ts'
import { ReplicationThrottle } from './throttle.ts'

const io = nodeIo({ telemetry: { level: 'error', write: (line) => console.error(line) } })
const cleanups: Array<() => Promise<void>> = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup()
})

const alone: LeaderAssignment = { leaderEpoch: 3, partitionEpoch: 0, replicas: [1], isr: [1] }
/** Closed, so that it judges nobody. */
const detector = new FailureDetector(io.clock, timingOf(new BrokerSettings(new Map())))
detector.close()
const env: LeaderEnv = {
  nodeId: 1,
  clock: io.clock,
  brokers: { epochOf: () => 7, isActive: () => true, isOnProbation: () => false },
  detector,
  lastFetchMsOf: () => -Infinity,
  lagMsMax: () => 30_000,
  leaseMs: 6_000,
  commitWatch: { add() {} },
  lastControllerContactMs: () => io.clock.monotonicMs(),
  throttle: new ReplicationThrottle(() => Infinity),
  automaticThrottle: new ReplicationThrottle(() => Infinity),
  submitIsrProposal: () => {},
  onDiskFull: () => {},
}

async function makePartition(
  flushBeforeAck: boolean,
  overrides: Partial<LeaderAssignment> & { minInsyncReplicas?: number } = {},
  disk = io.disk,
): Promise<Partition> {
  const dir = mkdtempSync(join(tmpdir(), 'highwater-partition-'))
  const policy = policyWith({ flushBeforeAck }, overrides.minInsyncReplicas ?? 1)
  const seams = { ...io, disk }
  const logs = await LogManager.open(seams, {
    dirs: [dir],
    clusterId: 'c',
    nodeId: 1,
    format: true,
    configOf: () => policy.log,
  })
  cleanups.push(async () => {
    await logs.close()
    rmSync(dir, { recursive: true, force: true })
  })
  const topicId = randomUuid((size) => io.entropy.randomBytes(size))
  const log = await logs.openOrCreate('t', 0, topicId, policy.log)
  const partition = new Partition(log, topicId, policy)
  partition.makeLeader({ ...alone, ...overrides }, policy, env)
  return partition
}

function pendingAcks(acks: readonly PendingAck[]): PendingAcks {
  const pending = new PendingAcks()
  for (const ack of acks) pending.add(ack)
  return pending
}

const never = () => () => {}

function batchOf(value: string): { buffer: Buffer; header: ReturnType<typeof readBatchHeader> } {
  const buffer = buildBatch([{ key: null, value: Buffer.from(value), timestampMs: 1 }], {})
  return { buffer, header: readBatchHeader(buffer, 0) }
}

const fromStart: FetchSpec = {
  offset: 0,
  maxBytes: 1_000_000,
  minOneBatch: true,
  readCommitted: false,
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
}

describe('a partition', () => {
  test('commits an append at once if it has one replica and no flush.before.ack', async () => {
    const partition = await makePartition(false)
    expect(partition.append(batchOf('a'), -1)).toMatchObject({
      ok: true,
      baseOffset: 0,
      offsetEnd: 1,
      isAcked: true,
    })
    expect(partition.highWatermark).toBe(1)
  })

  test('neither commits nor replicates buffered appends before they reach the page cache', async () => {
    const partition = await makePartition(false, { replicas: [1, 2], isr: [1] })
    const { log } = partition
    vi.spyOn(log.state.env.writer.writeAdmission, 'isCoveredByReserve').mockReturnValue(true)
    // A write that a loaded machine delays would send the later ones to the thread pool.
    vi.spyOn(log.state.env.writer.device, 'isBusy').mockReturnValue(false)
    partition.append(batchOf('a'), 1)
    await log.advanceAckableOffset()
    partition.append(batchOf('b'), 1)
    expect(partition.append(batchOf('c'), 1)).toMatchObject({ ok: true, isAcked: false })
    expect(partition.highWatermark).toBeLessThan(3)
    const follower = { nodeId: 2, brokerEpoch: 7, fetchOffset: 0, logStart: 0, connection: {} }
    const { records } = await partition.fetchForFollower(fromStart, follower, false)
    expect([records.length, log.ackableOffset]).toEqual([log.sizeBytes, 3])
  })

  test('ends the wait of DeleteRecords for a dead replica when the ISR has refused it', async () => {
    const partition = await makePartition(false, { replicas: [1, 2], isr: [1] })
    const submit = vi.spyOn(env, 'submitIsrProposal')
    const isActive = vi.spyOn(env.brokers, 'isActive')
    cleanups.push(async () => void vi.restoreAllMocks())
    partition.append(batchOf('a'), 1)
    await partition.log.advanceAckableOffset()
    const follower = { nodeId: 2, brokerEpoch: 7, fetchOffset: 1, logStart: 0, connection: {} }
    await partition.fetchForFollower({ ...fromStart, offset: 1 }, follower, false)
    const [leader, proposal] = present(submit.mock.calls[0], 'a proposal')
    isActive.mockImplementation((nodeId) => nodeId === 1)
    await partition.log.deleteRecordsBefore(1)
    expect(await awaitLowWatermark(partition, 1, io.clock, 1)).toBe(errorCodes.REQUEST_TIMED_OUT)
    const waiting = awaitLowWatermark(partition, 1, io.clock, 1)
    leader.handleIsrResponse(proposal, { errorCode: errorCodes.INELIGIBLE_REPLICA })
    expect(await waiting).toBe(0)
  })

  test('asserts against an invalid high watermark, an early ack and an append in an old epoch', async () => {
    const partition = await makePartition(false, { replicas: [1, 2], isr: [1, 2] })
    const { replica, leader } = partition
    partition.append(batchOf('a'), -1)
    for (const end of [0, 2]) expect(() => replica.raiseHighWatermark(end, 0)).toThrow('raise')
    pendingAcks([{ partition, acks: -1, offsetEnd: 1, done: () => {} }])
    expect(() => partition.replica.commitWaiters.advance(1)).toThrow('above the high watermark')
    partition.becomeLeaderless(4)
    expect(() => leader && appendAsLeader(leader, batchOf('b'), 1)).toThrow(
      'the leader has resigned',
    )
    expect(partition.log.logEnd).toBe(1)
  })

  test('with flush.before.ack neither acknowledges nor serves a record before it is on disk', async () => {
    const partition = await makePartition(true)
    for (const acks of [-1, 1] as const) {
      const appended = partition.append(batchOf('a'), acks)
      expect(appended).toMatchObject({ ok: true, isAcked: false })
      const end = partition.log.logEnd
      expect(partition.highWatermark).toBe(end - 1)
      expect(
        (await partition.fetchForConsumer({ ...fromStart, offset: end - 1 })).records.length,
      ).toBe(0)
      const codes: number[] = []
      const pending = { partition, acks, offsetEnd: end, done: (code: number) => codes.push(code) }
      await pendingAcks([pending]).waitForAll(io.clock, 5_000)
      expect(codes).toEqual([0])
      expect(partition.log.durableEnd).toBe(end)
      expect(partition.highWatermark).toBe(end)
    }
    expect(partition.append(batchOf('b'), 0)).toMatchObject({ ok: true, isAcked: true })
  })

  test('acknowledges appends that arrive during a flush', async () => {
    const partition = await makePartition(true)
    const codes: number[] = []
    const pending = Array.from({ length: 20 }, () => {
      partition.append(batchOf('x'), -1)
      return {
        partition,
        acks: -1 as const,
        offsetEnd: partition.log.logEnd,
        done: (code: number) => codes.push(code),
      }
    })
    await pendingAcks(pending).waitForAll(io.clock, 5_000)
    expect(codes).toEqual(Array.from({ length: 20 }, () => 0))
  })

  test('refuses acks=all below min.insync.replicas, but accepts acks=1', async () => {
    const partition = await makePartition(false, { minInsyncReplicas: 2, replicas: [1, 2] })
    expect(partition.append(batchOf('a'), -1)).toMatchObject({
      ok: false,
      errorCode: errorCodes.NOT_ENOUGH_REPLICAS,
    })
    expect(partition.log.logEnd).toBe(0)
    expect(partition.append(batchOf('a'), 1)).toMatchObject({ ok: true })
  })

  test.each([
    ['fewer in sync and a higher minimum', { isr: [1, 2], minInsyncReplicas: 1 }, [1], 2],
    ['more in sync and a lower minimum', { isr: [1], minInsyncReplicas: 2 }, [1, 2], 1],
  ])(
    'commits nothing in between when it gets %s in one change',
    async (_what, before, isr, minimum) => {
      const partition = await makePartition(false, { replicas: [1, 2], ...before })
      partition.append(batchOf('a'), 1)
      expect(partition.highWatermark).toBe(0)
      const assignment = { ...alone, replicas: [1, 2], isr, partitionEpoch: 1 }
      partition.makeLeader(assignment, policyWith({ flushBeforeAck: false }, minimum), env)
      expect(partition.highWatermark).toBe(0)
    },
  )

  test('fails waiting producers when another node leads, but not when it leads the next epoch', async () => {
    const partition = await makePartition(false, { replicas: [1, 2], isr: [1, 2] })
    const assignment = { ...alone, replicas: [1, 2], isr: [1, 2] }
    partition.append(batchOf('a'), -1)
    const codes: number[] = []
    const pending = pendingAcks([
      { partition, acks: -1, offsetEnd: 1, done: (code) => codes.push(code) },
    ])
    const waiting = pending.waitForAll(io.clock, 5_000)
    partition.makeLeader({ ...assignment, leaderEpoch: 4 }, partition.policy, env)
    expect(codes).toEqual([])
    const { clock, telemetry } = io
    const options = { leaderId: 2, leaderEpoch: 5, clock, telemetry }
    partition.makeFollower(options, partition.policy, () => {})
    await waiting
    expect(codes).toEqual([errorCodes.NOT_LEADER_OR_FOLLOWER])
  })

  test('keeps no waiter of a request that has timed out', async () => {
    const partition = await makePartition(false)
    for (let i = 0; i < 300; i++) {
      const pending = pendingAcks([{ partition, acks: -1, offsetEnd: 99, done: () => {} }])
      await pending.waitForAll(io.clock, 0)
    }
    expect(partition.replica.commitWaiters.count).toBe(0)
    const codes: number[] = []
    const pending = pendingAcks([
      { partition, acks: -1, offsetEnd: 1, done: (code) => codes.push(code) },
    ])
    partition.append(batchOf('a'), -1)
    await pending.waitForAll(io.clock, 5_000)
    expect(codes).toEqual([0])
  })

  test('drops an epoch in which it led without appending when it becomes a follower', async () => {
    const partition = await makePartition(false)
    partition.append(batchOf('a'), -1)
    partition.makeLeader({ ...alone, leaderEpoch: 4 }, partition.policy, env)
    expect(partition.log.latestEpoch).toBe(4)
    const { clock, telemetry } = io
    const options = { leaderId: 2, leaderEpoch: 5, clock, telemetry }
    partition.makeFollower(options, partition.policy, () => {})
    await partition.follower?.pendingLogOperation
    expect(partition.log.latestEpoch).toBe(3)
  })

  test('does not become leader until a truncation that a full disk interrupted has finished', async () => {
    let isFull = false
    const openAsync: typeof io.disk.openAsync = async (path, mode) => {
      if (isFull && path.includes('leader-epoch')) throw new DiskError('NO_SPACE', 'write', path)
      return io.disk.openAsync(path, mode)
    }
    const partition = await makePartition(false, {}, { ...io.disk, openAsync })
    for (const value of ['a', 'b', 'c']) partition.append(batchOf(value), -1)
    expect(partition.highWatermark).toBe(3)
    const { policy } = partition
    const { clock, telemetry } = io
    const options = { leaderId: 2, leaderEpoch: 4, clock, telemetry }
    partition.makeFollower(options, policy, () => {})
    await partition.follower?.pendingLogOperation
    isFull = true
    const diverged = { errorCode: 0, records: null, highWatermark: 1, logStartOffset: 0 }
    partition.follower?.applyResponse(
      { ...diverged, divergingEpoch: { epoch: 3, endOffset: 1 } },
      3,
    )
    partition.makeLeader({ ...alone, leaderEpoch: 5 }, policy, env)
    await expect.poll(() => partition.hasNoRole).toBe(true)
    expect(partition.append(batchOf('d'), -1)).toMatchObject({ ok: false })
    isFull = false
    partition.makeLeader({ ...alone, leaderEpoch: 5 }, policy, env)
    await expect.poll(() => partition.leader).not.toBeNull()
    expect([partition.highWatermark, partition.log.isTruncationIncomplete]).toEqual([1, false])
  })

  test('commits nothing by a smaller ISR that is confirmed after its log dir has failed', async () => {
    const partition = await makePartition(false)
    const submitIsrProposal = vi.fn<LeaderEnv['submitIsrProposal']>()
    const assignment = { ...alone, leaderEpoch: 4, replicas: [1, 2], isr: [1, 2] }
    const impatient = { ...env, lagMsMax: () => -1, submitIsrProposal }
    partition.makeLeader(assignment, partition.policy, impatient)
    partition.append(batchOf('a'), -1)
    partition.leader?.maybeShrinkIsr()
    const [leader, proposal] = present(submitIsrProposal.mock.lastCall, 'The ISR shrinks')

    partition.log.failDir(new AssertionError('planted'))
    const response = { errorCode: 0, leaderEpoch: 4, partitionEpoch: 1, isr: [1] } as const
    expect(leader.handleIsrResponse(proposal, response)).toBe('ignored')
    expect(leader.state.isr.committed).toEqual([1, 2])
  })

  test('acknowledges a retried batch without waiting for later batches', () => {
    const waiters = new ProduceWaiters()
    const woken: string[] = []
    waiters.add(200, () => woken.push('later'))
    waiters.add(100, () => woken.push('again'))
    waiters.advance(150)
    expect(woken).toEqual(['again'])
  })

  test('answers REQUEST_TIMED_OUT if acks=all is not reached in time', async () => {
    const partition = await makePartition(false)
    const codes: number[] = []
    const pending = pendingAcks([
      { partition, acks: -1, offsetEnd: 99, done: (code) => codes.push(code) },
    ])
    await pending.waitForAll(io.clock, 5)
    expect(codes).toEqual([errorCodes.REQUEST_TIMED_OUT])
  })

  test('with acks=1 waits for the disk beyond the timeout, unless the client disconnects', async () => {
    const partition = await makePartition(true)
    const codes: number[] = []
    const waitFor = (offsetEnd: number): PendingAcks =>
      pendingAcks([{ partition, acks: 1, offsetEnd, done: (code) => codes.push(code) }])
    const settled = waitFor(1).waitForAll(io.clock, 0)
    await new Promise<void>((resolve) => void io.clock.after(5, resolve))
    partition.append(batchOf('a'), 1)
    await settled
    expect(codes).toEqual([0])
    waitFor(2).cancel()
    expect(partition.replica.localWriteWaiters.count).toBe(0)
  })

  test('acknowledges a record that was flushed before its request began to wait', async () => {
    const partition = await makePartition(true)
    const codes: number[] = []
    partition.append(batchOf('a'), -1)
    const pending = pendingAcks([
      { partition, acks: -1, offsetEnd: 1, done: (code) => codes.push(code) },
    ])
    await partition.log.whenDurable(1)
    await pending.waitForAll(io.clock, 5_000)
    expect(codes).toEqual([0])
  })

  test('validates the epochs of a fetch (KIP-320, KIP-595)', async () => {
    const partition = await makePartition(false)
    partition.append(batchOf('a'), -1)
    const fetch = async (spec: Partial<FetchSpec>): Promise<FetchOutcome> =>
      partition.fetchForConsumer({ ...fromStart, ...spec })
    expect((await fetch({ currentLeaderEpoch: 2 })).errorCode).toBe(errorCodes.FENCED_LEADER_EPOCH)
    expect((await fetch({ currentLeaderEpoch: 4 })).errorCode).toBe(errorCodes.UNKNOWN_LEADER_EPOCH)
    expect((await fetch({ offset: 2 })).errorCode).toBe(errorCodes.OFFSET_OUT_OF_RANGE)
    expect(await fetch({ offset: 1 })).toMatchObject({
      errorCode: 0,
      highWatermark: 1,
      lastStableOffset: 1,
    })
    expect((await fetch({ offset: 1, lastFetchedEpoch: 3 })).divergingEpoch).toBeNull()
    expect((await fetch({ offset: 1, lastFetchedEpoch: 2 })).divergingEpoch).not.toBeNull()
    expect(await fetch({ offset: 1, lastFetchedEpoch: 4 })).toMatchObject({
      errorCode: errorCodes.OFFSET_OUT_OF_RANGE,
      divergingEpoch: null,
    })
  })

  test('gives a consumer nothing beyond a high watermark that has fallen during the read', async () => {
    const partition = await makePartition(false)
    const { log, replica } = partition
    for (const value of 'abc') partition.append(batchOf(value), -1)
    vi.spyOn(log, 'read').mockImplementationOnce(async (offset, options) => {
      await log.truncateTo(1)
      replica.resetHighWatermark()
      log.append(batchOf('uncommitted'), { leaderEpoch: partition.leaderEpoch })
      return log.read(offset, options)
    })
    const { errorCode, records } = await partition.fetchForConsumer(fromStart)
    expect([errorCode, records.length]).toEqual([errorCodes.NOT_LEADER_OR_FOLLOWER, 0])
  })

  test('wakes a waiting fetch when minBytes have become visible, or at its timeout', async () => {
    const partition = await makePartition(false)
    let woken = false
    const { buffer } = batchOf('a')
    const waiting = awaitMinBytes(
      io.clock,
      [partition.replica.consumerFetchWaiters],
      { minBytes: buffer.length + 1 },
      60_000,
      never,
    ).then(() => (woken = true))
    partition.append(batchOf('a'), -1)
    await new Promise((resolve) => setImmediate(resolve))
    expect(woken).toBe(false)
    partition.append(batchOf('b'), -1)
    await waiting
    expect(partition.replica.consumerFetchWaiters.count).toBe(0)
    expect(
      await awaitMinBytes(
        io.clock,
        [partition.replica.consumerFetchWaiters],
        { minBytes: 1 },
        5,
        never,
      ),
    ).toBe(true)
    expect(partition.replica.consumerFetchWaiters.count).toBe(0)
  })

  test('ends a waiting fetch when its client disconnects', async () => {
    const partition = await makePartition(false)
    let leave: () => void = () => {}
    const waiting = awaitMinBytes(
      io.clock,
      [partition.replica.consumerFetchWaiters],
      { minBytes: 1 },
      2 ** 31 - 1,
      (handler) => {
        leave = handler
        return () => {}
      },
    )
    expect(partition.replica.consumerFetchWaiters.count).toBe(1)
    leave()
    expect(await waiting).toBe(false)
    expect(partition.replica.consumerFetchWaiters.count).toBe(0)
  })
})
