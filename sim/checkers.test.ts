/**
 * Feeds each checker a history that breaks its rule. The profiles' own tests sabotage whole runs.
 */
import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { present } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkTrouble } from './cluster/operation.ts'
import { ClusterShadow } from './cluster/shadow.ts'
import { runSeeds } from './seeds.ts'
import type { Outcome } from './seeds.ts'
import { encodeBatch } from './storage/batch.ts'
import type { SentBatch } from './storage/batch.ts'
import { readFetched } from './storage/fetching.ts'
import { CommittedOffset } from './storage/group-shadow.ts'
import { checkExcuse } from './storage/operation.ts'
import { PartitionShadow } from './storage/partition-shadow.ts'
import type { BatchShadow, ScannedBatch } from './storage/partition-shadow.ts'
import { Shadow } from './storage/shadow.ts'

function sent(id: number): SentBatch {
  const sender = { producerId: 1, producerEpoch: 0 }
  return {
    id,
    count: 2,
    valueBytes: 40,
    codec: 'uncompressed',
    timestampMs: 1,
    sender,
    baseSequence: 0,
  }
}

function scanned(batchId: number, baseOffset: number, baseSequence: number): ScannedBatch {
  const records = [0, 1].map((index) => ({ offset: baseOffset + index, batchId, index }))
  const offsetEnd = baseOffset + 2
  return { baseOffset, offsetEnd, producerId: 1, producerEpoch: 0, baseSequence, records }
}

describe('the partition checker reports', () => {
  type Row = readonly [
    name: string,
    checker: string,
    body: (partition: PartitionShadow, batches: readonly BatchShadow[]) => void,
  ]
  /**
   * Batches 0 to 2 are acknowledged at offsets 0, 2 and 4. Batch 3 got no response, and 4 was
   * refused.
   */
  const rows: readonly Row[] = [
    ['a record that nobody sent', 'phantom', (it) => it.seen({ offset: 9, batchId: 99, index: 0 })],
    [
      'a record that its batch does not have',
      'phantom',
      (it) => it.seen({ offset: 9, batchId: 3, index: 2 }),
    ],
    ['a record that was refused', 'phantom', (it) => it.seen({ offset: 9, batchId: 4, index: 0 })],
    [
      'an acknowledgement after a refusal',
      'phantom',
      (it, batches) => it.acked(batches[4] as BatchShadow, 6),
    ],
    ['a batch in two places', 'duplicate', (it) => it.seen({ offset: 8, batchId: 2, index: 0 })],
    [
      'two values at one offset',
      'two values',
      (it) => it.seen({ offset: 4, batchId: 3, index: 0 }),
    ],
    [
      'a batch elsewhere than its leader said',
      'moved',
      (it, batches) => {
        it.told(batches[3] as BatchShadow, 6)
        it.seen({ offset: 8, batchId: 3, index: 0 })
      },
    ],
    [
      'an end below what was acknowledged',
      'lost',
      (it) => it.check({ logStart: 0, highWatermark: 4, batches: [] }),
    ],
    [
      'a tail that a power cut may not take',
      'lost',
      (it) => {
        it.mayHaveLostTail = true
        it.check({ logStart: 0, highWatermark: 4, batches: [] })
      },
    ],
    [
      'a beginning that nobody deleted',
      'lost',
      (it) => it.check({ logStart: 2, highWatermark: 6, batches: [] }),
    ],
    [
      'records that were deleted',
      'undeleted',
      (it) => {
        it.startMax = 4
        it.startMin = 4
        it.check({ logStart: 2, highWatermark: 6, batches: [] })
      },
    ],
    [
      'a hole',
      'gap',
      (it) =>
        it.check({
          logStart: 0,
          highWatermark: 6,
          batches: [scanned(0, 0, 0), scanned(2, 4, 4)],
        }),
    ],
    [
      'an end before the high watermark',
      'gap',
      (it) => it.check({ logStart: 0, highWatermark: 6, batches: [scanned(0, 0, 0)] }),
    ],
    [
      'a sequence with a hole',
      'sequence',
      (it) =>
        it.check({
          logStart: 0,
          highWatermark: 6,
          batches: [scanned(0, 0, 0), scanned(1, 2, 2), scanned(2, 4, 6)],
        }),
    ],
  ]

  test.each(rows)('%s', (_name, checker, body) => {
    const partition = new PartitionShadow('it', { kind: 'beforeAck', explicit: true })
    const batches = [0, 1, 2, 3, 4].map((id) => partition.sending(sent(id)))
    for (const [index, batch] of batches.slice(0, 3).entries()) partition.acked(batch, 2 * index)
    ;(batches[4] as BatchShadow).fate = 'refused'
    expect(() => body(partition, batches)).toThrow(new RegExp(`^${checker}: `))
  })

  test('a loss of more records than flush.messages allows', () => {
    const partition = new PartitionShadow('it', { kind: 'messages', count: 2 })
    partition.acked(partition.sending(sent(0)), 0)
    partition.mayHaveLostTail = true
    expect(() => partition.check({ logStart: 0, highWatermark: 0, batches: [] })).toThrow(/^lost: /)
  })
})

describe('the fetch checker reports', () => {
  test('a batch with a changed byte', () => {
    const bytes = encodeBatch(sent(0))
    bytes[bytes.length - 3] = 0
    expect(() => readFetched('it', bytes)).toThrow(/^wrong bytes: /)
  })

  test('a batch with a wrong magic byte', () => {
    const bytes = encodeBatch({ ...sent(0), valueBytes: 0 })
    expect(readFetched('it', bytes)).toHaveLength(1)
    const strange = Buffer.from(bytes)
    strange[16] = 1
    expect(() => readFetched('it', strange)).toThrow(/^wrong bytes: /)
  })
})

test('the offset checker reports an offset that was never committed, or was overwritten', () => {
  const committed = new CommittedOffset('it')
  committed.trying(3)
  committed.acked(3)
  committed.trying(5)
  committed.acked(5)
  committed.seenAnyTime(3)
  expect(() => committed.seen(3, false)).toThrow(/^group offset: /)
  expect(() => committed.seenAnyTime(4)).toThrow(/^group offset: /)
})

test('after a read, the offset checker allows only a later commit that a running node may still hold', () => {
  const afterRead = (hasJustStarted: boolean): CommittedOffset => {
    const committed = new CommittedOffset('it')
    for (const offset of [3, 5, 7]) {
      committed.trying(offset)
      committed.unanswered(offset)
    }
    committed.settled(5, hasJustStarted)
    return committed
  }
  afterRead(false).seen(7, false)
  expect(() => afterRead(false).seen(3, false)).toThrow(/^group offset: /)
  expect(() => afterRead(true).seen(7, false)).toThrow(/^group offset: /)
})

describe('the storage checkers report', () => {
  const shadow = (): Shadow => new Shadow({ kind: 'pageCache' }, ['apples'])

  test('a topic that disappears although no client deleted it', () => {
    const it = shadow()
    const [topic] = it.topics
    if (topic === undefined) throw new Error('The shadow has no topic')
    it.found(topic, 'AAAAAAAAAAAAAAAAAAAAAQ', 1)
    expect(() => it.gone(topic)).toThrow(/^lost topic: /)
  })

  test('a producer id that was issued twice', () => {
    const it = shadow()
    it.claimProducerId(7)
    expect(() => it.claimProducerId(7)).toThrow(/^producer id: /)
  })

  test('an unexpected error code, unless the node is stopping', () => {
    const it = shadow()
    const ask = (): void => checkExcuse(it, null, 'Fetch', errorCodes.NOT_CONTROLLER)
    expect(ask).toThrow(/^unclear error: /)
    it.isStopping = true
    expect(ask).not.toThrow()
  })
})

describe('the storage checkers allow', () => {
  test.each(['KAFKA_STORAGE_ERROR', 'NOT_LEADER_OR_FOLLOWER'] as const)(
    '%s from a log that closes, only while the node stops',
    (name) => {
      const shadow = new Shadow({ kind: 'pageCache' }, [])
      const ask = (): void => checkExcuse(shadow, null, 'Produce', errorCodes[name])
      expect(ask).toThrow(/^unclear error: /)
      shadow.isStopping = true
      expect(ask).not.toThrow()
    },
  )

  test.each([
    [true, 0],
    [false, 2],
  ])('a loss only before a clean stop (power cut before it: %s)', (isBefore, promisedEnd) => {
    const partition = new PartitionShadow('t-0', { kind: 'pageCache' })
    partition.acked(partition.sending(sent(0)), 0)
    partition.mayHaveLostTail = isBefore
    partition.settled()
    partition.mayHaveLostTail = true
    expect(partition.promisedEnd).toBe(promisedEnd)
  })

  test.each([
    [true, Infinity],
    [false, 0],
  ])('retention only if an unanswered creation may have set it (%s)', (mayComeLate, startMax) => {
    const shadow = new Shadow({ kind: 'pageCache' }, ['t'])
    const topic = present(shadow.topics[0], 'The shadow has a topic')
    topic.mayComeLate = mayComeLate
    shadow.found(topic, 'AAAAAAAAAAAAAAAAAAAAAQ', 1)
    expect(topic.incarnation?.partitions[0]?.startMax).toBe(startMax)
  })
})

describe('the cluster checkers report', () => {
  const shadow = (): ClusterShadow => new ClusterShadow(new Map([['apples', 1]]), [1, 2])

  test('a topic that gets a new id although no client deleted it', () => {
    const it = shadow()
    const [name] = it.names
    if (name === undefined) throw new Error('The shadow has no topic')
    const topic = it.created(name, 'AAAAAAAAAAAAAAAAAAAAAQ')
    expect(() => it.created(name, 'AAAAAAAAAAAAAAAAAAAAAg')).toThrow(/^lost topic: /)
    if (topic !== null) topic.mayBeGone = true
    it.created(name, 'AAAAAAAAAAAAAAAAAAAAAg')
    // A node that reports the old topic id has stale metadata.
    expect(it.created(name, 'AAAAAAAAAAAAAAAAAAAAAQ')).toBeNull()
  })

  test('an error code that is not retriable', () => {
    checkTrouble('Fetch', errorCodes.NOT_LEADER_OR_FOLLOWER)
    expect(() => checkTrouble('Fetch', errorCodes.UNKNOWN_SERVER_ERROR)).toThrow(/^unclear error: /)
  })
})

test('a seed fails if its second run gives another trace', { tags: 'ci' }, async () => {
  let runs = 0
  const profile = { operations: 0, faults: 0 }
  const outcome = { virtualMs: 0, events: 0, starts: 0, failure: null, lastLines: [] }
  const fickle = {
    name: 'fickle',
    draw: () => profile,
    describe: () => '',
    run: (): Promise<Outcome> => Promise.resolve({ ...outcome, hash: String(runs++) }),
  }
  const lines: string[] = []
  const bounds = { bounds: {}, secondsMax: Infinity, linesMax: 0, mutant: null }
  const print = (line: string): void => void lines.push(line)
  const { failures } = await runSeeds(fickle, { from: 100, count: 1, ...bounds, print })
  expect(failures).toEqual([100])
  expect(lines.join('\n')).toContain('determinism')
  // The report must name the commit and the command that repeats the failure.
  const hasGit = spawnSync('git', ['rev-parse', 'HEAD']).status === 0
  expect(lines.join('\n')).toMatch(hasGit ? / at [0-9a-f]{7}/ : / at an unknown commit/)
  expect(lines.join('\n')).toContain(
    'again: node sim/main.ts --profile fickle --seeds 1 --from 100',
  )
})
