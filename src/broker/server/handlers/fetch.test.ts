import { beforeEach, describe, expect, test } from 'vitest'
import { BufferPool, ZERO_UUID } from '#foundation/base'
import { TimeSliceScheduler } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import type { FetchResponse } from '#kafka/protocol'
import { FetchSessionCache } from '#broker/replication'
import type { Partition } from '#broker/replication'
import { MemoryBudget } from '../admission/memory-budget.ts'
import { ResponseMemory } from '../admission/response-memory.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { fetch } from './fetch.ts'

const KIB = 1024
const BATCH_BYTES = 100 * KIB

const clock = {
  monotonicMs: () => 0,
  wallMs: () => 0,
  after: () => ({ cancel: () => {} }),
  soon: () => {},
}
let budget: MemoryBudget
let pool: BufferPool
/** The byte limit of each read, in order. */
let allowed: number[]
/** Ends the reads that are in flight; null: reading takes no time. */
let disk: Array<() => void> | null
let wake: (newBytes: number) => void

beforeEach(() => {
  budget = new MemoryBudget(6_400 * KIB)
  pool = new BufferPool(1024 * KIB)
  allowed = []
  disk = null
})

/** A partition with two batches. */
const partition = {
  traffic: { fetches: 0, bytesOut: 0 },
  isUsable: true,
  leader: {},
  highWatermark: 2,
  awaitHighWatermarkCatchUp: () => null,
  replica: {
    consumerFetchWaiters: {
      add(listener: { notify(newBytes: number, stableBytes: number): void }) {
        wake = (newBytes) => listener.notify(newBytes, newBytes)
      },
      remove: () => {},
    },
  },
  fetchForConsumer({
    maxBytes,
    minOneBatch,
    firstBatchBytesMax = Infinity,
  }: Parameters<Partition['fetchForConsumer']>[0]) {
    allowed.push(maxBytes)
    const fitting = Math.min(2, Math.floor(maxBytes / BATCH_BYTES))
    const oversizedBatchBytes =
      minOneBatch && BATCH_BYTES > firstBatchBytesMax ? BATCH_BYTES : undefined
    const records = pool.take(
      oversizedBatchBytes ? 0 : Math.max(fitting, minOneBatch ? 1 : 0) * BATCH_BYTES,
    )
    const outcome = {
      errorCode: 0,
      records,
      oversizedBatchBytes,
      hasMore: false,
      divergingEpoch: null,
    }
    if (disk === null) return outcome
    return new Promise((resolve) => disk?.push(() => resolve(outcome)))
  },
}

const broker = {
  io: { clock },
  nodeId: 1,
  logs: {},
  settings: { fetchBytesMax: 1e9 },
  brokerSettings: () => new Map(),
  fetchSessions: new FetchSessionCache(0),
  image: () => ({ topics: { byName: () => ({ partitions: [{ leader: 1 }] }) } }),
  partitions: { get: () => partition },
} as unknown as Broker

/** A consumer's request that names the one partition `count` times. */
function send(
  count: number,
  minBytes = 1,
  isInterNode = false,
  scheduler = new TimeSliceScheduler(clock, 'requests'),
) {
  const part = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1e9 }
  const request = {
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 1e9,
    minBytes,
    maxBytes: 1e9,
    sessionId: 0,
    sessionEpoch: -1,
    rackId: '',
    topics: [
      { topic: 't', topicId: ZERO_UUID, partitions: Array.from({ length: count }, () => part) },
    ],
    forgottenTopicsData: [],
  }
  let leave = (): void => {}
  const memory = new ResponseMemory({ budget, buffers: pool, isInterNode })
  const context = {
    session: { principal: 'User:a' },
    apiVersion: 12,
    scheduler,
    memory,
    onDisconnect: (handler: () => void) => {
      leave = handler
      return () => {}
    },
  } as unknown as RequestContext
  const handled = fetch.handle(broker, request, context) as Promise<Draft<typeof FetchResponse>>
  const sizes = async (): Promise<number[]> => {
    const { responses } = await handled
    return responses.flatMap(({ partitions }) =>
      partitions.map(({ records }) => (records?.length ?? 0) / KIB),
    )
  }
  const close = (): void => {
    memory.close()
    leave()
  }
  return { sizes, leave: close }
}

/** Lets the disk answer once. */
async function readOnce(): Promise<void> {
  for (const done of disk?.splice(0) ?? []) done()
  await new Promise((resolve) => setImmediate(resolve))
}

describe('the memory of a Fetch', () => {
  test('is given back while it waits for more bytes than there are', async () => {
    const { sizes } = send(1, 1e6)
    expect([allowed.length, budget.usedBytes]).toEqual([1, 0])
    expect(pool.heldBytes).toBe(256 * KIB)
    wake(1e6)
    expect(await sizes()).toEqual([200])
    expect(budget.usedBytes).toBe((200 - 64) * KIB)
  })

  test('is released when the client disconnects, and no records are returned', async () => {
    const { sizes, leave } = send(1, 1e6)
    leave()
    expect([await sizes(), allowed.length, budget.usedBytes]).toEqual([[], 1, 0])
  })

  test('is reserved before the read, and is a quarter of what is free at most', async () => {
    disk = []
    const readers = [send(1), send(1)]
    expect(allowed).toEqual([(64 + 1_000) * KIB, (64 + 750) * KIB])
    expect(budget.usedBytes).toBe(1_750 * KIB)
    await readOnce()
    expect(await Promise.all(readers.map(({ sizes }) => sizes()))).toEqual([[200], [200]])
    expect(budget.usedBytes).toBe(2 * (200 - 64) * KIB)
  })

  test('is waited for if the first batch has no room, and the response then waits for no more', async () => {
    const others = budget.pool('fetch').reserve(4_000 * KIB, () => {})
    const { sizes } = send(2, 1e6)
    await readOnce()
    expect([allowed, budget.usedBytes]).toEqual([[64 * KIB], 4_000 * KIB])
    others.resize(3_950 * KIB)
    expect(await sizes()).toEqual([100, 0])
  })

  test('is not waited for after the client has disconnected', async () => {
    budget.pool('fetch').reserve(4_000 * KIB, () => {})
    const { sizes, leave } = send(1, 0)
    await readOnce()
    leave()
    expect([await sizes(), budget.pool('fetch').hasWaiters]).toEqual([[], false])
  })

  test('is not limited for a follower', async () => {
    budget.pool('fetch').reserve(4_000 * KIB, () => {})
    expect(await send(2, 1, true).sizes()).toEqual([200, 200])
    expect(budget.usedBytes).toBe(4_000 * KIB)
  })

  test('stops growing once the client has disconnected', async () => {
    disk = []
    const { leave } = send(5)
    leave()
    for (let i = 0; i < 5; i++) await readOnce()
    expect(allowed).toHaveLength(1)
  })
})

test('a woken Fetch that must wait for its turn reads within that turn', async () => {
  const scheduler = new TimeSliceScheduler(clock, 'requests')
  const { sizes } = send(1, 1e6, false, scheduler)
  scheduler.hasTimeLeft = () => false
  wake(1e6)
  await readOnce()
  expect(allowed).toHaveLength(1)
  // Work after the callback would not count, and all who wait would get the same turn.
  scheduler.finish()
  expect(allowed).toHaveLength(2)
  expect(await sizes()).toEqual([200])
})
