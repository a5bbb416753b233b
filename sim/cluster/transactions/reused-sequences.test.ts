/**
 * A TV1 producer that never got the answer for a batch may give its sequence numbers to the next
 * transaction's first batch. That batch must not be confirmed as a retry.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { FIRST } from './plan.ts'
import type { TransactionalProducer } from './producer.ts'
import { play } from './scene.ts'
import type { Scene } from './scene.ts'

const { UNKNOWN_PRODUCER_ID } = errorCodes

/** Commits "one", and stores "two" in the next transaction. The answer for "two" is lost. */
async function withLostAnswer(scene: Scene): Promise<TransactionalProducer> {
  const producer = await scene.producer('a', 'tv1')
  expect([await producer.send(FIRST, 'one'), await producer.end('commit')]).toEqual([0, 0])
  expect(await producer.copy().send(FIRST, 'two')).toBe(0)
  return producer
}

/** As a client does after the error: it aborts, takes a new epoch, and sends the record again. */
async function recover(producer: TransactionalProducer, value: string): Promise<void> {
  expect([await producer.end('abort'), await producer.init()]).toEqual([0, 0])
  expect([await producer.send(FIRST, value), await producer.end('commit')]).toEqual([0, 0])
}

const MISHAPS: Record<string, (scene: Scene) => Promise<void>> = {
  nothing: async () => {},
  'a clean restart': (scene) => scene.restart('stop'),
  'a power cut': (scene) => scene.restart('powerCut'),
  'a failover': (scene) => scene.leaderOf(FIRST).stop(),
}

describe.each(Object.entries(MISHAPS))('after %s', (_, mishap) => {
  test('a batch with the sequence numbers of an aborted one is refused', () =>
    play({ nodes: 3 }, async (scene) => {
      const producer = await withLostAnswer(scene)
      expect(await producer.end('abort')).toBe(0)
      await mishap(scene)
      expect(await producer.send(FIRST, 'three')).toBe(UNKNOWN_PRODUCER_ID)
      await recover(producer, 'three')
      expect(await scene.read(FIRST)).toEqual(['one', 'three'])
    }))

  test('a retry within its transaction is confirmed, and stored once', () =>
    play({ nodes: 3 }, async (scene) => {
      const producer = await withLostAnswer(scene)
      await mishap(scene)
      expect([await producer.send(FIRST, 'two'), await producer.end('commit')]).toEqual([0, 0])
      expect(await scene.read(FIRST)).toEqual(['one', 'two'])
    }))
})

test('the same holds for a longer batch, and after a commit', () =>
  play({}, async (scene) => {
    const producer = await withLostAnswer(scene)
    expect(await producer.end('commit')).toBe(0)
    expect(await producer.send(FIRST, 'three')).toBe(UNKNOWN_PRODUCER_ID)
    expect(await producer.send(FIRST, 'three', 'four')).toBe(UNKNOWN_PRODUCER_ID)
  }))

test('a leader confirms no retry while its successor may have ended the transaction', () =>
  play({ nodes: 3 }, async (scene) => {
    const producer = await withLostAnswer(scene)
    const leader = scene.leaderOf(FIRST)
    const others = scene.cluster.nodes.filter((node) => node !== leader)
    scene.world.network.partition(
      [leader.machine],
      others.map(({ machine }) => machine),
    )
    const answer = producer.produce(FIRST, 'two')
    expect(await Promise.race([answer, scene.sleep(500).then(() => 'none')])).toBe('none')
    expect(await answer).toBe(0)
  }))
