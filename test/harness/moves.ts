/** Reassignments of partition 0, for tests with real nodes. */
import assert from 'node:assert/strict'

import { checkError } from '#client'
import { alterReassignments, listReassignments } from '#client/admin'
import type { TestClient } from './client.ts'
import { eventually } from './eventually.ts'

/** The replicas that each topic is to have. */
export type Targets = ReadonlyMap<string, readonly number[]>

export async function beginMoves(client: TestClient, targets: Targets): Promise<void> {
  const changes = [...targets].map(([topic, replicas]) => ({ topic, partition: 0, replicas }))
  await eventually('the start of the moves', async () => {
    for (const { topic, errorCode, errorMessage } of await alterReassignments(client, changes))
      checkError(errorCode, `move ${topic}`, errorMessage)
    return true
  })
}

export async function whenMovesHaveEnded(client: TestClient): Promise<void> {
  const look = async (): Promise<true> => {
    assert.deepEqual(await listReassignments(client), [])
    return true
  }
  await eventually('the end of the moves', look, 120_000)
}

/**
 * Moves a partition from each set of three brokers to each other set: 42 moves that add, remove and
 * replace replicas. Each must end, keep its record, and take another one.
 */
export async function checkEveryMove(client: TestClient): Promise<void> {
  const sets = [[1], [2], [3], [1, 2], [2, 3], [3, 1], [1, 2, 3]]
  const targets = new Map<string, readonly number[]>()
  for (const from of sets) {
    for (const to of sets.filter((it) => it !== from)) {
      const topic = `from-${from.join('')}-to-${to.join('')}`
      const configs = { 'min.insync.replicas': '1' }
      await client.createTopic(topic, { assignments: [from], configs })
      await client.mustWrite(topic, 'before')
      targets.set(topic, to)
    }
  }
  await beginMoves(client, targets)
  await whenMovesHaveEnded(client)
  for (const [topic, to] of targets) {
    await client.whenInSync(topic, to)
    await client.mustWrite(topic, 'after')
    // A write that was repeated may be there twice.
    assert.deepEqual([...new Set(await client.read(topic))], ['before', 'after'], topic)
  }
}
