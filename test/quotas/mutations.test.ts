import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { ask, errorsIn } from '../harness/permissions/requests.ts'
import { inScene, throttleOf } from './scene.fixture.ts'

const QUOTA = 'controller_mutation_rate'
const topic = (name: string, numPartitions = 1) => ({ name, numPartitions, validateOnly: false })

test(
  "a client's mutation quota holds across brokers, and the last request may overdraw it",
  inScene(async (scene) => {
    await scene.start(2)
    await scene.setQuota({ user: 'alice', 'client-id': 'test' }, QUOTA, 0.1)
    const first = await scene.user('alice', 1)
    expect(
      errorsIn(await ask(first, 'CreateTopics', { ...topic('topic1', 50), validateOnly: true })),
    ).toEqual([])
    expect(errorsIn(await ask(first, 'CreateTopics', topic('topic1', 3)))).toEqual([])
    for (const [api, fields] of [
      ['CreateTopics', topic('topic2')],
      ['CreatePartitions', { count: 2, assignments: null, validateOnly: false }],
      ['DeleteTopics', {}],
    ] as const) {
      const refused = await ask(await scene.user('alice', 2), api, fields)
      expect(errorsIn(refused)).toEqual([errorCodes.THROTTLING_QUOTA_EXCEEDED])
      expect(throttleOf(refused)).toBeCloseTo(20_000, -4)
    }
    await scene.sleep(20_000)
    expect(errorsIn(await ask(first, 'CreateTopics', topic('topic2')))).toEqual([])
  }),
)

test(
  'a client that is too old for a refusal is served and then delayed',
  inScene(async (scene) => {
    await scene.setQuota({ user: 'alice' }, QUOTA, 0.1)
    const alice = await scene.user('alice')
    expect(throttleOf(await ask(alice, 'CreateTopics', topic('topic1', 2), 5))).toBeCloseTo(
      10_000,
      -2,
    )
    expect(
      errorsIn(await ask(await scene.user('alice'), 'CreateTopics', topic('topic2'), 5)),
    ).toEqual([])
    expect(await scene.seconds(() => ask(alice, 'CreateTopics', topic('topic3'), 5))).toBe(10)
  }),
)

test(
  'an automatically created topic is charged to the client, not to the broker',
  inScene(async (scene) => {
    await scene.start(2, { 'auto.create.topics.enable': 'true' })
    await scene.setQuota({ user: null }, QUOTA, 0.01)
    const alice = await scene.user('alice', 2)
    await ask(alice, 'Metadata', { name: 'topic1' })
    expect(errorsIn(await ask(alice, 'Metadata', { name: 'topic2' }))).toEqual([
      errorCodes.LEADER_NOT_AVAILABLE,
    ])
    await ask(await scene.user('bob', 2), 'Metadata', { name: 'topic3' })
    await scene.sleep(1_000)
    expect(await ask(alice, 'Metadata', { topics: null })).toMatchObject({
      topics: [{ name: 'topic' }, { name: 'topic1' }, { name: 'topic3' }],
    })
  }),
)
