/** Requests that once ended a node, or got no answer. `sim/requests` looks for more. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { INT32_MAX } from '#foundation/base'
import type { Message } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { ShareWindow } from '../../src/broker/partition-leader/share/window.ts'
import { GROUP, Queue } from './queue.fixture.ts'

const { INVALID_REQUEST, GROUP_ID_NOT_FOUND } = kafka.errorCodes
const LONGEST = 'x'.repeat(32_767)
const ALL = { coordinatesAll: true, settings: { 'group.initial.rebalance.delay.ms': '0' } }
const JOIN = {
  groupId: 'g',
  sessionTimeoutMs: 6_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
}

/** Writes 0xFF for each `~`, which is not UTF-8. */
function garbled<D>(request: Message<unknown, D>): Message<unknown, D> {
  return {
    ...request,
    encode: (writer, version, draft) =>
      writer.bytes(request.toBuffer(version, draft).map((byte) => (byte === 0x7e ? 0xff : byte))),
  }
}

function errorsOf(queue: Queue): string[] {
  return queue.log.filter((line) => line.startsWith('error'))
}

test('a string that outgrows its field is refused, and a name in Latin-1 is not', () =>
  Queue.play(async (queue) => {
    const to = await queue.admin()
    const join = (changes: object) =>
      to.send(
        garbled(kafka.JoinGroupRequest),
        kafka.JoinGroupResponse,
        { ...JOIN, ...changes },
        { version: 3 },
      )
    const outgrowing = '~'.repeat(11_000)
    expect(await join({ protocolType: outgrowing })).toMatchObject({ errorCode: INVALID_REQUEST })
    // The refusal repeats this one.
    expect(await join({ memberId: outgrowing })).toMatchObject({ errorCode: INVALID_REQUEST })
    expect(await join({ groupId: 'caf~' })).toMatchObject({ errorCode: 0 })
    await queue.sleep(7_000)
    expect(errorsOf(queue)).toEqual([])
  }, ALL))

test('the longest names leave room for a member id, and for a message that quotes them', () =>
  Queue.play(async (queue) => {
    const to = await queue.admin()
    const request = { ...JOIN, groupInstanceId: LONGEST }
    const joined = await to.send(kafka.JoinGroupRequest, kafka.JoinGroupResponse, request)
    expect(joined.memberId).toMatch(/^x+-[-\da-f]{36}$/)
    const { groups } = await to.send(
      kafka.ShareGroupDescribeRequest,
      kafka.ShareGroupDescribeResponse,
      { groupIds: [LONGEST], includeAuthorizedOperations: false },
    )
    expect(groups[0]?.errorCode).toBe(GROUP_ID_NOT_FOUND)
  }, ALL))

test('a bug in the timer of a lock stops only its share-partition, which is loaded again', () =>
  Queue.play(async (queue) => {
    const expire = vi.spyOn(ShareWindow.prototype, 'expire').mockImplementationOnce(() => {
      throw new TypeError('Wrong')
    })
    onTestFinished(() => expire.mockRestore())
    const member = await queue.member('a')
    await queue.produce(1)
    expect(await member.fetch()).toBe('0-0#1')
    await queue.sleep(31_000)
    expect(errorsOf(queue)).toEqual([
      `error node.task.failed: A bug has stopped the share-partition jobs-0 in share group ${GROUP}: Wrong`,
    ])
    expect(await member.fetch()).toMatch(/^0-0#/)
  }))

test('no request takes the quorum to an epoch that has no successor', () =>
  Queue.play(async (queue) => {
    const to = await queue.admin(1, 'CONTROLLER')
    const before = queue.node(1).running.parts.quorum.epoch
    const partition = {
      partitionIndex: 0,
      replicaId: 9,
      replicaEpoch: INT32_MAX,
      lastOffsetEpoch: 0,
      lastOffset: 0,
      leaderId: 9,
      leaderEpoch: INT32_MAX,
    }
    const request = { topics: [{ topicName: '__cluster_metadata', partitions: [partition] }] }
    const options = { version: 0 }
    const answers = [
      await to.send(kafka.VoteRequest, kafka.VoteResponse, request, options),
      await to.send(
        kafka.BeginQuorumEpochRequest,
        kafka.BeginQuorumEpochResponse,
        request,
        options,
      ),
      await to.send(kafka.EndQuorumEpochRequest, kafka.EndQuorumEpochResponse, request, options),
    ]
    for (const { topics } of answers) {
      expect(topics[0]?.partitions[0]).toMatchObject({
        errorCode: INVALID_REQUEST,
        leaderEpoch: before,
      })
    }
  }))
