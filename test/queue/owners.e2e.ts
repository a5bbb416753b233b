/** With `TEST_BROKER=apache`, this shows that the evidence for an owner holds on Apache Kafka. */
import kafkajs from 'kafkajs'
import { expect, test, vi } from 'vitest'
import { describeTopicConfigs, listOwners } from '#client/admin'
import { openLog } from '#libraries/replicated-log/package'
import { expectOwnersIntact, fillOwners } from '../cli/owners.fixture.ts'
import { testsApache } from '../harness/broker.ts'
import { callHere } from '../harness/cli.ts'
import { Scene } from './scene.fixture.ts'

test(
  'a log and a queue are recognised, and survive added partitions',
  { tags: 'long' },
  async (context) => {
    const { broker, client } = await Scene.withOwnBroker(context)
    const hw = (line: string) => callHere([...line.split(' '), '-b', broker.bootstrap], {})
    await fillOwners(broker.bootstrap)
    const topics = (await listOwners(client)).flatMap((it) => it.topics)
    expect(topics).toHaveLength(8)
    for (const { topic } of topics)
      expect((await hw(`topic add-partitions ${topic} --by 1 --force`)).code).toBe(0)
    // That leaves only the header as evidence.
    expect((await hw('topic alter shop.meta -d segment.bytes')).code).toBe(0)
    for (const line of [
      'topic trim shop -o end --execute',
      'topic delete mails',
      'group delete mails',
      'group delete mails.delayed',
    ])
      expect((await hw(line)).stderr).toContain('it belongs to')
    await expectOwnersIntact(broker.bootstrap)
  },
)

test(
  "KafkaJS's AlterConfigs is rejected, or on Apache Kafka undone by the running programs",
  { tags: 'long' },
  async (context) => {
    const scene = await Scene.withOwnBroker(context)
    const brokers = scene.broker.bootstrap
    await scene.open()
    await using log = await openLog('shop', { brokers, onEvent: () => {} })
    const topics = [log.name, scene.name]
    const admin = new kafkajs.Kafka({
      brokers: [brokers],
      logLevel: kafkajs.logLevel.NOTHING,
    }).admin()
    context.onTestFinished(() => admin.disconnect())
    await admin.connect()
    for (const name of topics) {
      const configEntries = [{ name: 'max.message.bytes', value: '9000000' }]
      const resources = [{ type: kafkajs.ConfigResourceTypes.TOPIC, name, configEntries }]
      const type = await admin.alterConfigs({ validateOnly: false, resources }).then(
        () => 'accepted',
        (error: { type: string }) => error.type,
      )
      expect(type).toBe(testsApache ? 'accepted' : 'POLICY_VIOLATION')
    }
    const expectKept = async (): Promise<void> => {
      expect(scene.errors.map(({ code }) => code)).toEqual(testsApache ? ['UNSUITABLE'] : [])
      const configs = await describeTopicConfigs(scene.client, topics, ['retention.ms'])
      expect([...configs.values()].flat().map(({ value }) => value)).toEqual(['-1', '-1'])
    }
    await vi.waitFor(expectKept, { timeout: 120_000, interval: 500 })
  },
)
