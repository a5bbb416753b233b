/** The broker's part of waking librdkafka. `test/soak/hung-producers.ts` has the real client. */
import { expect, test } from 'vitest'
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
  EndTxnRequest,
  EndTxnResponse,
} from '#kafka/protocol'
import { ask } from '../harness/permissions/requests.ts'
import { ManualProducer } from '../harness/transactions.ts'
import { Queue } from '../protocol/queue.fixture.ts'

const LAYOUT = {
  nodeCount: 2,
  coordinatesAll: true,
  settings: { 'offsets.topic.num.partitions': '1' },
}

test('a producer that is silent after AddOffsetsToTxn is disconnected only after a fencing, and can still commit', () =>
  Queue.play(async (world) => {
    const { identity } = await ManualProducer.start(world.client, 'copy', 'jobs')
    const addOffsets = async () => {
      const connection = await world.admin()
      await connection.send(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, {
        ...identity,
        groupId: 'g',
      })
      // librdkafka may register a partition afterwards.
      await ask(connection, 'AddPartitionsToTxn', {}, 3)
      return connection
    }
    const silent = await addOffsets()
    await world.sleep(6_000)
    expect(silent.isClosed).toBe(false)

    world.node(2).kill()
    await world.until(() => !world.node(1).running.metadata.image.cluster.isAlive(2))
    await world.sleep(2_000)
    expect(silent.isClosed).toBe(true)

    const prompt = await addOffsets()
    await world.sleep(2_000)
    const commit = { ...identity, committed: true }
    const answer = await prompt.send(EndTxnRequest, EndTxnResponse, commit, { versionMax: 4 })
    await world.sleep(6_000)
    expect([answer.errorCode, prompt.isClosed]).toEqual([0, false])
  }, LAYOUT))
