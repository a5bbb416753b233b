/** What a log remembers of its producers does not grow with its history. */
import { expect, test } from 'vitest'
import { stampBatch } from '#kafka/records'
import type { CheckedBatch } from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import { EPOCH, numbered } from '../logs.fixture.ts'
import { offsetFileName, SNAPSHOT_SUFFIX } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'
import { newProducerEntry } from './producer-entry.ts'
import { encodeSnapshot } from './producer-snapshot.ts'
import { STALE_PRODUCERS_KEPT, STALE_PRODUCERS_KEPT_PER_NODE } from './stale-producers.ts'

const HOUR_MS = 3_600_000
const OLD = { timestampMs: 1000 }
const MANY = byDepth(2500, 10_000, 100_000)
const BOUND = 2 * STALE_PRODUCERS_KEPT

function newLives(): Lives {
  return new Lives(1, { segmentBytes: 1 << 30, segmentMs: Infinity, retentionMs: -1 })
}

/** One batch from each of `count` producers, whose ids begin at 100. */
function crowd(count: number, options = OLD): CheckedBatch[] {
  return Array.from({ length: count }, (_, index) => numbered(100 + index, 0, options))
}

function copy(log: PartitionLog, batches: CheckedBatch[], highWatermark = Infinity): void {
  const { logEnd } = log
  batches.forEach(({ buffer }, index) => stampBatch(buffer, 0, logEnd + index, 0))
  const fetched = Buffer.concat(batches.map(({ buffer }) => buffer))
  expect(log.appendFollower(fetched, highWatermark).kind).toBe('appended')
}

const isRetry = (log: PartitionLog, producerId: number): boolean =>
  log.append(numbered(producerId, 0, OLD), EPOCH).kind === 'duplicate'

test.each([
  ['old', OLD],
  ['far in the future', { timestampMs: 2 ** 50 }],
])(
  'a new replica and its recovery keep only the last producers whose timestamps are %s',
  async (_, at) => {
    const lives = newLives()
    let log = await lives.open()
    copy(log, [numbered(1, 0, { ...at, transactional: true }), ...crowd(MANY, at)])
    for (const end of [null, 'kill', 'stop'] as const) {
      await lives.world.settle(log.flush())
      if (end !== null) log = await lives.reopenAfter(end)
      expect(log.activeProducers().length).toBeLessThanOrEqual(BOUND)
      expect([isRetry(log, 100 + MANY - STALE_PRODUCERS_KEPT), isRetry(log, 99 + MANY)]).toEqual([
        true,
        true,
      ])
      expect([log.firstUnstableOffset, log.producer(1)?.currentTxnStartOffset]).toEqual([0, 0])
    }
  },
)

test.each<[string, (log: PartitionLog, nowMs: number) => void]>([
  ['it is in sync', (log) => copy(log, crowd(MANY), 0)],
  [
    'a recent timestamp precedes them',
    (log, timestampMs) => copy(log, [numbered(1, 0, { timestampMs }), ...crowd(MANY)]),
  ],
])('a replica keeps all producers with old timestamps if %s', async (_, fill) => {
  const lives = newLives()
  fill(await lives.open(), lives.machine.wallMs)
  expect(isRetry(await lives.reopenAfter('stop'), 100)).toBe(true)
})

test('the logs of a node share one limit of stale producers, also logs that were filled while the node had few', async () => {
  const lives = newLives()
  const first = await lives.open()
  copy(first, crowd(1500))
  const [logCount, producerCount] = [250, 300]
  const others = await lives.addLogs(logCount - 1)
  for (const log of others.slice(0, 3)) copy(log, crowd(producerCount))
  first.expireProducers(-Infinity)

  for (const log of [first, ...others.slice(0, 3)]) {
    expect(log.activeProducers().length * logCount).toBeLessThan(2 * STALE_PRODUCERS_KEPT_PER_NODE)
    // The retry of a forgotten producer waits for a search, and is then recognized.
    expect(log.append(numbered(100, 0, OLD), EPOCH).kind).toBe('refused')
    await lives.rest()
    expect(isRetry(log, 100)).toBe(true)
  }
})

test('a replay of flushed batches makes no read for each producer, and finds damage', async () => {
  const lives = newLives()
  const first = await lives.open()
  copy(first, crowd(MANY))
  const { sizeBytes } = first
  await lives.rest()
  const { volume } = lives.machine
  const before = volume.operationCount
  const log = await lives.reopenAfter('kill')
  expect(volume.operationCount - before).toBeLessThan(MANY / 10)
  expect(log.activeProducers().length).toBeLessThanOrEqual(BOUND)
  expect([log.recovery.verifiedBytes, log.damage, isRetry(log, 99 + MANY)]).toEqual([0, [], true])

  // The last byte of the last batch but one.
  await lives.overwrite(`${FIRST_SEGMENT}.log`, Buffer.of(0xff), sizeBytes - sizeBytes / MANY - 1)
  const damaged = await lives.reopenAfter('kill')
  expect(damaged.damage).toMatchObject([{ offset: MANY - 2, offsetEnd: MANY - 1 }])
})

test('a large producer snapshot without last-seen times is loaded only in part', async () => {
  const lives = newLives()
  const log = await lives.open()
  copy(log, crowd(MANY))
  const path = `${log.dir}/${offsetFileName(MANY, SNAPSHOT_SUFFIX)}`
  await lives.stop()
  const entries = Array.from({ length: MANY }, (_, lastOffset) => ({
    ...newProducerEntry(100 + lastOffset, 0),
    epoch: 0,
    lastTimestampMs: OLD.timestampMs,
    batches: [{ lastSequence: 0, lastOffset, offsetDelta: 0, ...OLD }],
  }))
  // Apache Kafka writes them in no order.
  lives.machine.process('kafka').io.disk.writeFile(path, encodeSnapshot(entries.toReversed()))
  const next = await lives.open()
  expect(next.activeProducers().length).toBeLessThanOrEqual(BOUND)
  expect(isRetry(next, 99 + MANY)).toBe(true)
  // The log has to search for the others.
  const forgottenId = 100 + MANY - BOUND
  expect(next.append(numbered(forgottenId, 0, OLD), EPOCH).kind).toBe('refused')
  await lives.rest()
  expect(isRetry(next, forgottenId)).toBe(true)
})

test('producers expire although the node restarts more often than that', async () => {
  const lives = newLives()
  lives.managerOptions = { producerExpirationMs: () => HOUR_MS }
  let log = await lives.open()
  for (let producerId = 0; producerId < 5; producerId++) {
    log.append(numbered(producerId, 0, OLD), EPOCH)
    log = await lives.reopenAfter('stop')
    await lives.world.run({ forMs: 0.4 * HOUR_MS })
  }
  expect(log.activeProducers().map(({ producerId }) => producerId)).toEqual([3, 4])
})

test('a wall clock that is wrong at startup leaves a producer time for its retry', async () => {
  const lives = newLives()
  const first = await lives.open()
  first.append(numbered(1, 0, OLD), EPOCH)
  await lives.stop()
  lives.machine.jumpWall(1000 * HOUR_MS)
  const log = await lives.open()
  await lives.world.run({ forMs: 6 * 60_000 })
  expect(isRetry(log, 1)).toBe(true)
  await lives.world.run({ forMs: 10 * 60_000 })
  expect(log.activeProducers()).toEqual([])
})
