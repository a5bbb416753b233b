/** Tests when a follower flushes, and how it handles responses that only Apache Kafka leaders send. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { randomUuid } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { SHARE_STATE_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { buildBatch, stampBatch } from '#kafka/records'
import { LogManager } from '#storage/log'
import { sample } from '../../../../test/harness/depth.ts'
import { cutOff } from '../../../kafka/records/cut-off.fixture.ts'
import { policyWith } from '../cluster.fixture.ts'
import { LocalReplica } from '../local-replica.ts'
import { Follower } from './follower.ts'
import type { FetcherAction } from './follower.ts'

const io = nodeIo({ telemetry: { level: 'error', write: (line) => console.error(line) } })
/** The records of these tests have the timestamp 1. */
const clock = { wallMs: () => 1, monotonicMs: () => 0 }
const { telemetry } = io
const cleanups: Array<() => Promise<void>> = []
afterEach(async () => {
  vi.restoreAllMocks()
  for (const cleanup of cleanups.splice(0)) await cleanup()
})

async function makeFollower(topic = 't'): Promise<Follower> {
  const dir = mkdtempSync(join(tmpdir(), 'highwater-follower-'))
  const policy = policyWith({}, 1)
  const logs = await LogManager.open(io, {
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
  const replica = new LocalReplica(await logs.openOrCreate(topic, 0, topicId, policy.log), topicId)
  const follower = new Follower(replica, { leaderId: 2, leaderEpoch: 3, clock, telemetry })
  await follower.pendingLogOperation
  return follower
}

/** A leader's log: batches of different sizes, with three records each. */
const batches = [10, 2_000, 70, 300].map((valueBytes, index) => {
  const baseOffset = index * 3
  const value = Buffer.alloc(valueBytes, index)
  const records = Array.from({ length: 3 }, () => ({ key: null, value, timestampMs: 1 }))
  const buffer = buildBatch(records, {})
  stampBatch(buffer, 0, baseOffset, 3)
  return { baseOffset, buffer }
})
const LOG_END = 12

/** The answer of a leader whose log begins at `logStart`. */
function take(follower: Follower, records: Buffer, logStart = 0, errorCode = 0): FetcherAction {
  const answer = {
    errorCode,
    records,
    highWatermark: LOG_END,
    logStartOffset: logStart,
    divergingEpoch: { epoch: -1, endOffset: -1 },
  }
  return follower.applyResponse(answer, follower.replica.log.logEnd)
}

function recordsFrom(offset: number): Buffer {
  const wanted = batches.filter(({ baseOffset }) => baseOffset + 3 > offset)
  return Buffer.concat(wanted.map(({ buffer }) => buffer))
}

test('a follower copies the whole log from responses that end in a partial batch, at any size limit', async () => {
  const sizes = batches.map(({ buffer }) => buffer.length)
  // In and around every boundary, from a limit that is smaller than any batch to one that holds
  // them all.
  const limits = new Set([1, ...sizes, sizes.reduce((sum, size) => sum + size, 0)])
  let end = 0
  for (const size of sizes) for (const by of [-1, 1, 5, 16, 61]) limits.add((end += size) + by)
  for (const bytesMax of sample([...limits], 5, Infinity)) {
    const follower = await makeFollower()
    const { log } = follower.replica
    for (let rounds = 0; log.logEnd < LOG_END; rounds++) {
      expect(rounds, `rounds with ${bytesMax} bytes`).toBeLessThan(batches.length)
      const action = take(follower, cutOff(recordsFrom(log.logEnd), bytesMax))
      // It flushes its copy once, at the end.
      expect(action).toBe(log.logEnd < LOG_END ? 'ok' : 'busy')
    }
    const stored = await log.read(0, { maxBytes: 1e6, offsetEndMax: LOG_END, minOneBatch: true })
    expect(stored).toMatchObject({ kind: 'batches', buffer: recordsFrom(0) })
    expect(follower.replica.highWatermark).toBe(LOG_END)
  }
})

test.for([
  ['damaged', 'busy', 3],
  ['readable', 'backOff', 4],
] as const)("a %s end inside a batch of the leader's: %s", async ([end, action, logEnd]) => {
  const follower = await makeFollower()
  const { log } = follower.replica
  const short = buildBatch([{ key: null, value: null, timestampMs: 1 }], {})
  stampBatch(short, 0, 3, 3)
  log.appendFollower(Buffer.concat([batches[0]?.buffer as Buffer, short]))
  const damage = end === 'damaged' ? [{ offset: 3, offsetEnd: 4 }] : []
  vi.spyOn(log, 'damage', 'get').mockReturnValue(damage as never)
  expect(take(follower, recordsFrom(4))).toBe(action)
  await follower.pendingLogOperation
  expect(log.logEnd).toBe(logEnd)
})

test('a follower appends nothing from a response with only a partial batch, and retries later', async () => {
  const whole = batches[0]?.buffer as Buffer
  for (const logStart of [0, 1]) {
    const follower = await makeFollower()
    const { log } = follower.replica
    if (logStart > 0) await log.truncateFully(logStart)
    for (const sizeBytes of [1, 7, 8, 12, 17, 61, whole.length - 1]) {
      expect(take(follower, whole.subarray(0, sizeBytes), logStart)).toBe('backOff')
      expect([log.logStart, log.logEnd, follower.isReady]).toEqual([logStart, logStart, true])
    }
  }
})

test('a follower whose log starts inside a batch accepts a response that ends in a partial batch', async () => {
  const follower = await makeFollower()
  const { log } = follower.replica
  await log.truncateFully(4)
  expect(take(follower, cutOff(recordsFrom(4), 6_300), 4)).toBe('busy')
  await follower.pendingLogOperation
  expect([log.logStart, log.logEnd, follower.isReady]).toEqual([4, 6, true])
  expect(take(follower, recordsFrom(6), 4)).toBe('busy')
  expect(log.logEnd).toBe(LOG_END)
})

test.each([1, 5, 11])(
  'a new replica that starts inside a batch, at %i, reports no loss',
  async (start) => {
    const follower = await makeFollower()
    await follower.replica.log.truncateFully(start)
    follower.replica.resetHighWatermark()
    const log = vi.spyOn(io.telemetry, 'log')
    take(follower, recordsFrom(start), start)
    await follower.pendingLogOperation
    expect(log.mock.calls).toMatchObject([
      ['info', 'log.truncated', expect.any(String), { records: 0, bytes: 0 }],
    ])
  },
)

test('a follower accepts the offset gaps of a compacted log', async () => {
  const follower = await makeFollower()
  for (const index of [1, 3])
    expect(take(follower, batches[index]?.buffer as Buffer)).toBe(index === 3 ? 'busy' : 'ok')
  expect(follower.replica.highWatermark).toBe(LOG_END)
})

test('a follower logs a non-retriable fetch error once, and keeps retrying', async () => {
  const follower = await makeFollower()
  const log = vi.spyOn(io.telemetry, 'log')
  const { NOT_LEADER_OR_FOLLOWER: passing, OFFSET_MOVED_TO_TIERED_STORAGE: lasting } = errorCodes
  for (const errorCode of [passing, lasting, lasting]) {
    expect(take(follower, Buffer.alloc(0), 0, errorCode)).toBe('backOff')
  }
  expect(log.mock.calls.map(([level, , message]) => [level, message])).toEqual([
    ['warn', expect.stringContaining('t-0: broker 2 returned OFFSET_MOVED_TO_TIERED_STORAGE')],
  ])
})

test.each([
  ['a batch of a later epoch', 12],
  ['a damaged batch', 70],
])('an empty follower does not reset its log for a response with %s', async (_, position) => {
  const follower = await makeFollower()
  const { log } = follower.replica
  await log.truncateFully(7)
  const records = recordsFrom(7)
  records[records.length - recordsFrom(9).length + position] = 0x55
  expect(take(follower, records, 7)).toBe('backOff')
  expect([log.logStart, log.logEnd, follower.isReady]).toEqual([7, 7, true])
})

test('a follower that must truncate committed records of a compacted log fetches the whole log again', async () => {
  const follower = await makeFollower()
  take(follower, recordsFrom(3))
  const divergingEpoch = { epoch: 3, endOffset: 9 }
  const answer = { errorCode: 0, records: null, highWatermark: 9, logStartOffset: 0 }
  await follower.pendingLogOperation
  follower.applyResponse({ ...answer, divergingEpoch }, LOG_END)
  await follower.pendingLogOperation
  expect(follower.fetchPosition().fetchOffset).toBe(0)
})

test.each([
  [1, 0, 5, 0],
  [1, 0, 2, 3],
  [4, 0, 5, LOG_END],
  // The leader's log starts inside its first batch.
  [1, 1, 5, 1],
  [1, 1, 2, 3],
  [4, 1, 5, LOG_END],
])(
  'after %d of 4 batches of a compacted log that starts at %d on broker 2, broker %d is asked for offset %d',
  async (count, logStart, leaderId, fetchOffset) => {
    const first = await makeFollower()
    const { replica } = first
    replica.log.configure({ ...replica.log.config, cleanupCompact: true })
    if (logStart > 0) await replica.log.truncateFully(logStart)
    for (const { buffer } of batches.slice(0, count)) {
      take(first, buffer, logStart)
      await first.pendingLogOperation
    }
    first.stop()
    const second = new Follower(replica, { leaderId, leaderEpoch: 4, clock, telemetry })
    await second.pendingLogOperation
    expect(second.fetchPosition().fetchOffset).toBe(fetchOffset)
  },
)

test('a follower keeps a compacted log that one fetch has copied completely when the leader changes', async () => {
  const first = await makeFollower()
  const { replica } = first
  replica.log.configure({ ...replica.log.config, cleanupCompact: true })
  await replica.log.truncateFully(1)
  take(first, recordsFrom(1), 1)
  await first.pendingLogOperation
  first.stop()
  const second = new Follower(replica, { leaderId: 5, leaderEpoch: 4, clock, telemetry })
  await second.pendingLogOperation
  expect(second.fetchPosition().fetchOffset).toBe(LOG_END)
})

test.each([
  ['has copied a compaction gap fetches the whole log again', [0, 2, 3], 0],
  ['has copied no compaction gap keeps the earlier records', [0, 1, 2, 3], 9],
])(
  'a follower that loses committed records of its active segment and %s',
  async (_, indexes, fetchOffset) => {
    const follower = await makeFollower()
    const { log } = follower.replica
    log.configure({ ...log.config, cleanupCompact: true })
    // As if its own cleaner had compacted a closed segment that ends at 3.
    vi.spyOn(log, 'compactionUpperBound', 'get').mockReturnValue(3)
    for (const index of indexes) take(follower, batches[index]?.buffer as Buffer)
    const answer = { errorCode: 0, records: null, highWatermark: 9, logStartOffset: 0 }
    await follower.pendingLogOperation
    follower.applyResponse({ ...answer, divergingEpoch: { epoch: 3, endOffset: 9 } }, LOG_END)
    await follower.pendingLogOperation
    expect(follower.fetchPosition().fetchOffset).toBe(fetchOffset)
  },
)

test('a follower of a topic that flushes waits for its disk only from the high watermark on', async () => {
  const follower = await makeFollower()
  const { log } = follower.replica
  log.configure({ ...log.config, flushBeforeAck: true })
  take(follower, recordsFrom(0).subarray(0, -1))
  await follower.waitUntilAckable()
  expect([log.logEnd > 0, log.durableEnd, follower.hasUnackableRecords]).toEqual([true, 0, false])
  take(follower, recordsFrom(log.logEnd))
  await follower.pendingLogOperation
  expect(log.durableEnd).toBe(LOG_END)
})

test('a follower that is still copying flushes before its first fetch from a new leader', async () => {
  const first = await makeFollower()
  const { replica } = first
  take(first, recordsFrom(0).subarray(0, -1))
  first.stop()
  expect([replica.log.logEnd, replica.log.durableEnd]).toEqual([9, 0])
  const second = new Follower(replica, { leaderId: 5, leaderEpoch: 4, clock, telemetry })
  await second.pendingLogOperation
  expect(replica.log.durableEnd).toBe(9)
})

test('a follower whose log starts inside a batch flushes its copy before it fetches again', async () => {
  const follower = await makeFollower()
  const { log } = follower.replica
  await log.truncateFully(4)
  // The response names no log start, whose move would flush too.
  take(follower, recordsFrom(4), -1)
  await follower.pendingLogOperation
  expect(log.durableEnd).toBe(LOG_END)
})

test('a follower of the share state flushes the newer records before it deletes older ones', async () => {
  const follower = await makeFollower(SHARE_STATE_TOPIC)
  const { log } = follower.replica
  take(follower, recordsFrom(0).subarray(0, -1))
  const durableAtDeletion = new Promise((resolve) => {
    const deleteBefore = log.deleteRecordsBefore.bind(log)
    vi.spyOn(log, 'deleteRecordsBefore').mockImplementation((offset) => {
      resolve(log.durableEnd)
      return deleteBefore(offset)
    })
  })
  take(follower, Buffer.alloc(0), 3)
  expect(await durableAtDeletion).toBe(9)
})

const HOUR_MS = 3_600_000

test.each([
  ['a gap follows old records', 0, { ageMs: 25 * HOUR_MS, next: 9 }],
  ['a gap follows recent records', LOG_END, { ageMs: HOUR_MS, next: 9 }],
  ['old records go on without a gap', LOG_END, { ageMs: 25 * HOUR_MS, next: 3 }],
])(
  'after a restart during the copy of a compacted log, where %s, a follower goes on at offset %d',
  async (_, fetchOffset, { ageMs, next }) => {
    const first = await makeFollower()
    const { log, topicId } = first.replica
    log.configure({ ...log.config, cleanupCompact: true })
    take(first, batches[0]?.buffer as Buffer)
    first.stop()
    const options = {
      leaderId: 5,
      leaderEpoch: 4,
      clock: { ...clock, wallMs: () => ageMs },
      telemetry,
    }
    const second = new Follower(new LocalReplica(log, topicId), options)
    const answer = async (records: Buffer): Promise<void> => {
      await second.pendingLogOperation
      take(second, records)
      await second.pendingLogOperation
    }
    await answer(recordsFrom(next))
    if (log.logEnd === 3) await answer(recordsFrom(next))
    expect(second.fetchPosition().fetchOffset).toBe(fetchOffset)

    // The new copy is from one leader, so its gaps hide nothing.
    if (fetchOffset > 0) return
    await answer(batches[0]?.buffer as Buffer)
    await answer(recordsFrom(next))
    expect(log.logEnd).toBe(LOG_END)
  },
)
