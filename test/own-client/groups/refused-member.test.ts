/** What `group describe` and the console say of a client that shares no assignor with its group. */
import { expect, test } from 'vitest'
import {
  ConsumerProtocolSubscription,
  errorCodes,
  JoinGroupRequest,
  JoinGroupResponse,
  writeConsumerProtocol,
} from '#kafka/protocol'
import { createTopic } from '#client/admin'
import { consumeAsGroup, consumeAsMember } from '#client/consumer'
import { diagnose } from '../../../src/client/groups/diagnose.ts'
import { watchGroup } from '../../../src/client/groups/watch-driver.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'

test.for(['classic', 'consumer'])('a %s group names a refused client', (kind) =>
  inWorld(async (world) => {
    const client = world.client()
    await createTopic(client, { name: 't', partitions: 2 })
    const options = {
      groupId: 'g',
      topics: ['t'],
      from: { kind: 'start' },
      stopsAtEnd: false,
      isolation: 'read_committed',
      signal: new AbortController().signal,
      take: () => Promise.resolve(null),
      warn: () => {},
    } as const
    void consumeAsGroup(world.client(), options)
    await world.sleep(10_000)
    if (kind === 'consumer') void consumeAsMember(world.client(), options)
    await world.sleep(20_000)
    const look = async () => diagnose(await watchGroup(client, 'g', 0), 5_000)
    expect((await look()).findings).toEqual([])

    const metadata = writeConsumerProtocol(ConsumerProtocolSubscription, 1, { topics: ['t'] })
    const node = await client.coordinator('g')
    const { errorCode } = await node.send(JoinGroupRequest, JoinGroupResponse, {
      groupId: 'g',
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 45_000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'RoundRobinAssigner', metadata }],
    })
    expect(errorCode).toBe(errorCodes.INCONSISTENT_GROUP_PROTOCOL)
    expect(await look()).toMatchObject({
      isProblem: true,
      sentence: expect.stringMatching(
        /refused the client 'test' on \S+ 0\.\d s ago: .* 'RoundRobinAssigner', and the members share only 'range'\.$/,
      ),
    })
  })(),
)
