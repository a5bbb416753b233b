import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { emptyImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { ShareCoordinator } from '#broker/coordinators/share-state'
import { FakeClock, settle } from '../../coordinators/runtime/fakes.fixture.ts'
import type { LeadingNode } from '../lookup.ts'
import { ShareStateClient } from './client.ts'

test('a call is repeated only while it is wanted', async () => {
  const clock = new FakeClock()
  // Without its topic, each attempt tries to create it, and reaches no coordinator.
  const node = { nodeId: 1, io: { clock }, image: () => emptyImage } as unknown as LeadingNode
  let attemptCount = 0
  const client = new ShareStateClient(
    node,
    {} as ShareCoordinator,
    () => Promise.reject(new Error('No peers here')),
    () => {
      attemptCount += 1
      return Promise.resolve(errorCodes.INVALID_REPLICATION_FACTOR)
    },
  )
  const key = { groupId: 'g', topicId: ZERO_UUID, partition: 0 }
  const deleted = client.delete(key, () => attemptCount < 2)
  for (let round = 0; round < 4; round++) await settle().then(() => clock.advance(3_000))
  expect([(await deleted).errorCode, attemptCount]).toEqual([errorCodes.NOT_COORDINATOR, 2])
})
