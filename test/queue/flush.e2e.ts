import { expect, test } from 'vitest'
import { alterConfigs, describeTopicConfigs } from '#client/admin'
import { openQueue } from '#libraries/queue/package'
import { testsApache } from '../harness/broker.ts'
import { Scene } from './scene.fixture.ts'

test(
  'only on Apache Kafka, new and old queues get flush.messages=1',
  { tags: 'long' },
  async (context) => {
    const { broker, client } = await Scene.withOwnBroker(context)
    const topics = ['dlq.mails', 'mails', 'mails.delayed']
    const expectSet = (expected: readonly string[]) =>
      expect
        .poll(
          async () => {
            const configs = await describeTopicConfigs(client, topics, ['flush.messages'])
            return topics.filter((it) => configs.get(it)?.[0]?.value === '1')
          },
          { timeout: 30_000 },
        )
        .toEqual(testsApache ? expected : [])
    const open = async () => (await openQueue('mails', { brokers: [broker.bootstrap] })).close()
    await open()
    await expectSet(topics)
    const unset = { name: 'flush.messages', value: null }
    await alterConfigs(client, { kind: 'topic', name: 'dlq.mails' }, [unset], false)
    await expectSet(topics.slice(1))
    await open()
    await expectSet(topics)
  },
)
