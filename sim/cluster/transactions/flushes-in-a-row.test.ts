/**
 * How many flushes a call waits for, one after the other. Each takes so long that nothing else counts.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { FIRST } from './plan.ts'
import { fetchRecords } from './requests.ts'
import { groupShard } from './router.ts'
import { play } from './scene.ts'
import type { Scene } from './scene.ts'

const FLUSH_MS = 40

/** Makes calls without a pause, and returns the median count. The first ones create files. */
async function flushesOf({ world }: Scene, call: (number: number) => Promise<unknown>) {
  const counts: number[] = []
  for (let number = 0; number < 15; number++) {
    const startMs = world.nowMs
    await call(number)
    counts.push(Math.round((world.nowMs - startMs) / FLUSH_MS))
  }
  return counts.slice(6).sort((a, b) => a - b)[4]
}

test.each([1, 3])('on %i nodes, no call waits for more flushes in a row than it must', (nodes) =>
  play(
    {
      nodes,
      hasDefaultTimeouts: true,
      disk: { syncMs: [FLUSH_MS, FLUSH_MS], hasDirectWrites: true, stallChance: 0 },
      properties: { 'log.flush.before.ack': 'true', 'log.flush.journal.bytes': '4194304' },
    },
    async (scene) => {
      const { router } = scene
      const producer = await scene.producer('a', 'tv2')
      const reader = scene.newRouter()
      let position = 0
      const readOne = async (): Promise<void> => {
        const read = await fetchRecords(reader, FIRST, position, { maxWaitMs: 5_000 })
        position = read.offsetEnd
        if (read.records.length === 0) await readOne()
      }
      const transact = async (offset?: number): Promise<void> => {
        expect(await producer.send(FIRST, 'x')).toBe(0)
        if (offset !== undefined) expect(await producer.sendOffset('g', FIRST, offset)).toBe(0)
        expect(await producer.end('commit')).toBe(0)
      }
      const write = async (): Promise<void> => {
        const records = buildBatch([{ key: null, value: Buffer.from('x') }])
        const topicData = [
          { name: FIRST.topic, partitionData: [{ index: FIRST.partition, records }] },
        ]
        const written = await router.send({
          to: FIRST,
          api: [kafka.ProduceRequest, kafka.ProduceResponse],
          version: 9,
          request: { acks: -1, timeoutMs: 5_000, topicData },
          pick: ({ responses }) => responses[0]?.partitionResponses[0],
        })
        expect(written.errorCode).toBe(0)
      }
      const commit = async (committedOffset: number): Promise<void> => {
        const partitions = [
          { partitionIndex: FIRST.partition, committedOffset, committedMetadata: '' },
        ]
        const committed = await router.send({
          to: groupShard('g'),
          api: [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse],
          version: 8,
          request: { groupId: 'g', memberId: '', topics: [{ name: FIRST.topic, partitions }] },
          pick: ({ topics }) => topics[0]?.partitions[0],
        })
        expect(committed.errorCode).toBe(0)
      }
      expect({
        writeAndRead: await flushesOf(scene, () => Promise.all([write(), readOne()])),
        // The partition is added, the record, the outcome, the marker. Each must be on disk before
        // the next is written. The Complete record shares the first flush of the next transaction.
        transactionAndRead: await flushesOf(scene, () => Promise.all([transact(), readOne()])),
        // The group's partition is added, and takes the offset.
        withOffset: await flushesOf(scene, (number) => Promise.all([transact(number), readOne()])),
        offsetCommit: await flushesOf(scene, commit),
      }).toEqual({ writeAndRead: 1, transactionAndRead: 4, withOffset: 6, offsetCommit: 1 })
    },
  ),
)
