/**
 * A program: consumers that wait for records, each on its own connection, until it is stopped. They
 * send prepared frames, so that they take little of the processors that they share with the nodes.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { checkError } from '#client'
import { FETCH_WAIT_MS, fetchErrorCode, fetchFrame } from './frames.ts'
import type { LedPartition } from './one-at-a-time.ts'
import { pump } from './pump.ts'

/** The one argument, as JSON: an empty partition for each consumer. */
export type Plan = readonly LedPartition[]

const plan = JSON.parse(process.argv[2] ?? '') as Plan
const answered = new Set<number>()

async function keepWaiting({ topic, partition, port }: LedPartition, index: number): Promise<void> {
  const frame = fetchFrame(topic, partition, 0)
  // Real consumers do not fetch in step.
  await sleep((FETCH_WAIT_MS * index) / plan.length)
  await pump({
    port,
    connections: 1,
    inFlight: 1,
    durationMs: Infinity,
    next: () => frame,
    check(sample) {
      checkError(fetchErrorCode(sample, topic), 'wait for records')
      if (!answered.has(index) && answered.add(index).size === plan.length) console.log('waiting')
    },
  })
}

await Promise.all(plan.map(keepWaiting))
