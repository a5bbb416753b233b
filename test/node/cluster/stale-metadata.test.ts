/**
 * A broker's heartbeats and its fetches of the metadata use different connections, and either can stall.
 *
 * @module-tag ci
 */
import { expect, test, vi } from 'vitest'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  errorName,
  ListOffsetsRequest,
  ListOffsetsResponse,
} from '#kafka/protocol'
import { cluster } from '../storage/nodes.fixture.ts'

test('an unfenced leader that gets no metadata stops saying where the log ends', async () => {
  const [controller, old, next] = await cluster(['controller', 'broker', 'broker'], {
    'log.dir.reserve.bytes': '0',
    'log.flush.journal.bytes': '1048576',
  })
  await controller.start({}, [old, next])
  await old.create('t', [2, 3])
  expect(await old.produce('t')).toBe(0)
  const logEnd = async () => {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
    const answer = await old.ask((to) =>
      to.send(ListOffsetsRequest, ListOffsetsResponse, { replicaId: -1, topics }),
    )
    const { errorCode = -1, offset } = answer.topics[0]?.partitions[0] ?? {}
    return errorCode === 0 ? offset : errorName(errorCode)
  }
  expect(await logEnd()).toBe(1)

  const { quorum } = controller.running.parts
  const { fetch } = quorum
  vi.spyOn(quorum, 'fetch').mockImplementation((request, ...rest) =>
    request.replicaState.replicaId === old.id ? new Promise(() => {}) : fetch(request, ...rest),
  )
  await old.pass(600)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [3] }] }]
  await next.ask((to) =>
    to.send(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, { topics }),
  )
  await old.pass(2_500)
  expect(await next.produce('t')).toBe(1)
  expect(next.running.metadata.image.cluster.isAlive(old.id)).toBe(true)
  expect(await logEnd()).toBe('OFFSET_NOT_AVAILABLE')
})
