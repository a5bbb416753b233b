/**
 * How long a record that was acknowledged from the page cache takes to reach the disks of all its
 * replicas, while thousands of partitions are busy. Each round writes one record to every
 * partition, so the record of round `n` has the offset `n` everywhere.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '#client'
import type { NodeReplicas } from '#client/http'
import { makeBatch } from './frames.ts'
import type { LedPartition } from './one-at-a-time.ts'
import { connectTo } from './servers.ts'

const ROUND_MS = 1_000
/** This many rounds count. They begin when the first round is on disk. */
const ROUNDS = 12
const LOAD_MS_MAX = 600_000

/** From the sending of a round until all nodes reported it as durable. */
export interface TimesToDisk {
  /** The first round also creates a segment for each replica, whose name needs syncs of its own. */
  readonly firstMs: number
  readonly laterMs: number[]
}

/**
 * The nodes are asked once a round, so a time may be that much too high. All partitions must be
 * empty, and of one topic.
 */
export async function timesToDisk(
  partitions: readonly LedPartition[],
  httpPorts: readonly number[],
): Promise<TimesToDisk> {
  const leaders = await Promise.all(
    Array.from(
      Map.groupBy(partitions, ({ port }) => port),
      async ([port, led]) => ({
        node: await connectTo(port),
        led,
      }),
    ),
  )
  const sentMs: number[] = []
  const timesMs: number[] = []
  let uncounted = Infinity
  const endMs = performance.now() + LOAD_MS_MAX
  try {
    while (timesMs.length < uncounted + ROUNDS) {
      if (performance.now() > endMs)
        throw new Error(`Only ${timesMs.length} rounds reached the disk`)
      sentMs.push(performance.now())
      await Promise.all([
        sleep(ROUND_MS),
        ...leaders.map(({ node, led }) => writeToEach(node, led)),
      ])
      const durableEnd = Math.min(...(await Promise.all(httpPorts.map(leastDurableEnd))))
      const nowMs = performance.now()
      timesMs.push(...sentMs.slice(timesMs.length, durableEnd).map((atMs) => nowMs - atMs))
      if (durableEnd > 0) uncounted = Math.min(uncounted, sentMs.length)
    }
    return { firstMs: timesMs[0] ?? NaN, laterMs: timesMs.slice(uncounted) }
  } finally {
    for (const { node } of leaders) node.close()
  }
}

async function writeToEach(node: NodeConnection, led: readonly LedPartition[]): Promise<void> {
  const name = led[0]?.topic ?? ''
  const { batch } = makeBatch({ name: '', recordBytes: 1024, batchBytes: 1 })
  const partitionData = led.map(({ partition }) => ({ index: partition, records: batch }))
  const request = { acks: -1, timeoutMs: 60_000, topicData: [{ name, partitionData }] }
  const { responses } = await node.send(ProduceRequest, ProduceResponse, request, {
    versionMax: 12,
  })
  for (const { errorCode } of responses.flatMap((topic) => topic.partitionResponses))
    checkError(errorCode, `produce to ${name}`)
}

async function leastDurableEnd(httpPort: number): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${httpPort}/api/durability`)
  const { replicas } = (await response.json()) as NodeReplicas
  return Math.min(...replicas.map(({ durableEnd }) => durableEnd))
}
