import { expect, test } from 'vitest'
import type { ClientIo } from '../cluster-client.ts'
import { readQueue } from './gather-queue.ts'
import type { HttpNode } from './node-http.ts'

test('a partition counts once, from its newest leader, and silent nodes are named', async () => {
  const row = (partition: number, leaderEpoch: number) => ({ topic: 't', partition, leaderEpoch })
  const answers: Record<string, object[]> = { 1: [row(1, 5), row(0, 0)], 2: [row(1, 4), row(2, 0)] }
  const fetchJson = async (url: string) => {
    const { port, searchParams } = new URL(url)
    expect(searchParams.get('group')).toBe('a&b')
    if (answers[port] === undefined) throw new Error('timed out')
    return { partitions: answers[port] }
  }
  const found = new Map(
    [1, 2, 3].map((port) => [port, { address: { host: 'node.invalid', port } } as HttpNode]),
  )
  const client = { io: { fetchJson } as unknown as ClientIo, timeoutMs: 1 }
  const nodes = { found, missing: new Map([[4, 'it is down']]) }
  const { rows, missing } = await readQueue(client, 'a&b', nodes)
  expect(rows.map(({ partition, broker }) => [partition, broker])).toEqual([
    [0, 1],
    [1, 1],
    [2, 2],
  ])
  expect([...missing]).toEqual([
    [4, 'it is down'],
    [3, expect.stringContaining('timed out')],
  ])
})
