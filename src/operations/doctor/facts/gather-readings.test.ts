import { expect, test } from 'vitest'
import type { BriefReplica } from '#kafka/http-reports'
import { exposureOf, sumOf } from '../exposure.ts'
import { gatherReadings } from './gather-readings.ts'

/** Node 1 leads topics `t0` to `t99`. Node 2 flushes the first `lateCount` just after it is first asked. */
async function read(lateCount: number) {
  const sent: number[] = []
  const fetchJson = (address: string) => {
    const { port, searchParams } = new URL(address)
    const names = searchParams.getAll('topic')
    const leader = port === '1' ? { isr: [1, 2], minIsr: 2, hasOpenTransaction: false } : null
    const replicas = Array.from({ length: 100 }, (_, index): BriefReplica => {
      const durableEnd = port === '2' && sent.length === 0 && index < lateCount ? 9 : 10
      return [`t${index}`, 0, 0, 0, 10, 10, durableEnd, false, leader]
    }).filter(([topic]) => names.length === 0 || names.includes(topic))
    if (port === '2') sent.push(replicas.length)
    return Promise.resolve({ replicas })
  }
  const found = new Map([1, 2].map((port) => [port, { address: { host: 'node', port } }]))
  const nodes = { found, missing: new Map() }
  const { first, second } = await gatherReadings(
    { io: { fetchJson } } as never,
    nodes as never,
    null,
  )
  const counts = second.map(({ replicas }) => replicas.length)
  return { sent, counts, ...sumOf(exposureOf(first, second, new Map(), null)) }
}

test.for([
  { lateCount: 0, sent: [100] },
  { lateCount: 3, sent: [100, 3] },
  { lateCount: 51, sent: [100, 100] },
])('$lateCount topics that look exposed are read again', async ({ lateCount, sent }) => {
  expect(await read(lateCount)).toMatchObject({ sent, counts: [100, 100], onFewerDisks: 0 })
})
