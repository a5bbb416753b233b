import { randomBytes } from 'node:crypto'
import { expect, it, vi } from 'vitest'
import { aborted } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { Membership } from './membership.ts'

interface Heartbeat {
  readonly memberEpoch: number
  readonly topicPartitions: ReadonlyArray<{ readonly partitions: readonly number[] }>
}

/** A member whose heartbeats the test answers. No timer fires, so they come only when hurried. */
function joining() {
  const pending: Array<{ heartbeat: Heartbeat; resolve: (answer: object) => void }> = []
  const node = {
    isClosed: false,
    versionOf: () => 1,
    onClosed: () => () => {},
    send: (_request: unknown, _response: unknown, heartbeat: Heartbeat) =>
      new Promise((resolve) => {
        pending.push({ heartbeat, resolve })
      }),
  }
  const client = {
    io: { entropy: { randomBytes, random: () => 0 }, clock: { after: () => ({ cancel() {} }) } },
    nowMs: () => 0,
    sleep: () => Promise.resolve(),
    coordinator: vi.fn(() => Promise.resolve(Object.assign(node, { isClosed: false }))),
    metadata: () => Promise.resolve({ topics: [{ topicId: 'id', name: 't' }] }),
  }
  const options = { groupId: 'g', topics: ['t'], warn() {} }
  const member = new Membership(client as unknown as ClusterClient, 'consumer', options)
  /** Answers the next heartbeat. Returns its epoch and the partitions that it has named. */
  async function answer(memberEpoch: number, partitions: number[] | null, errorCode = 0) {
    await expect.poll(() => pending.length, { interval: 1 }).toBeGreaterThan(0)
    const [{ heartbeat, resolve }] = pending.splice(0) as [(typeof pending)[number]]
    const assignment = partitions && { topicPartitions: [{ topicId: 'id', partitions }] }
    resolve({ errorCode, memberEpoch, heartbeatIntervalMs: 5_000, assignment })
    await new Promise(setImmediate)
    return [heartbeat.memberEpoch, heartbeat.topicPartitions.flatMap((it) => it.partitions)]
  }
  return { member, answer, client }
}

it('names a revoked partition until the consumer has let go of it, and then says so at once', async () => {
  const { member, answer } = joining()
  expect(await answer(2, [0, 1])).toEqual([0, []])
  const first = member.acceptAssignment()
  member.heartbeatNow()
  await answer(2, [0])
  expect([first.changedSignal.aborted, first.lost.aborted]).toEqual([true, false])
  member.heartbeatNow()
  expect(await answer(2, null)).toEqual([2, [0, 1]])
  expect(member.acceptAssignment().partitions).toMatchObject([{ topic: 't', partition: 0 }])
  expect(await answer(3, null)).toEqual([2, [0]])
})

it('names a partition that the consumer could take up while the heartbeat is on its way', async () => {
  const { member, answer } = joining()
  await answer(2, [0])
  member.heartbeatNow()
  expect(await answer(2, null)).toEqual([2, [0]])
})

it('loses all partitions when it is fenced, and joins again', async () => {
  const { member, answer } = joining()
  await answer(2, [0])
  const { lost } = member.acceptAssignment()
  member.heartbeatNow()
  await answer(0, null, errorCodes.FENCED_MEMBER_EPOCH)
  expect(lost.aborted).toBe(true)
  expect(await answer(5, [0])).toEqual([0, []])
  expect(member.acceptAssignment().lost.aborted).toBe(false)
})

it('keeps its partitions and its epoch when the coordinator moves', async () => {
  const { member, answer, client } = joining()
  await answer(2, [0])
  const { changedSignal } = member.acceptAssignment()
  member.heartbeatNow()
  await answer(0, null, errorCodes.NOT_COORDINATOR)
  expect(await answer(2, [0])).toEqual([2, [0]])
  expect([changedSignal.aborted, client.coordinator.mock.calls.length]).toEqual([false, 2])
})

it('leaves only after its join was answered', async () => {
  const { member, answer } = joining()
  const leaving = member.leave()
  expect(await answer(2, [])).toEqual([0, []])
  expect(await answer(-1, null)).toEqual([-1, []])
  await leaving
})

it('says which feature is off', async () => {
  const { member, answer } = joining()
  const { changedSignal } = member.acceptAssignment()
  await answer(0, null, errorCodes.UNSUPPORTED_VERSION)
  await aborted(changedSignal)
  expect(() => member.acceptAssignment()).toThrow('highwater feature upgrade group.version=1')
})
