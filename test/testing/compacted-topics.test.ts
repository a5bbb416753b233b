/** What applications need from compacted topics. */
import kafkajs from 'kafkajs'
import { expect, test } from 'vitest'
import { client, cluster, connected } from './clusters.fixture.ts'

test('Schema Registry and Connect find exactly `compact`, and read their own first tombstone', async () => {
  const kafka = await cluster({ brokers: 1 })
  const admin = await connected(client(kafka).admin())
  const configEntries = [{ name: 'cleanup.policy', value: 'compact' }]
  await admin.createTopics({ topics: [{ topic: '_schemas', numPartitions: 1, configEntries }] })
  const { resources } = await admin.describeConfigs({
    resources: [
      {
        type: kafkajs.ConfigResourceTypes.TOPIC,
        name: '_schemas',
        configNames: ['cleanup.policy'],
      },
    ],
    includeSynonyms: false,
  })
  expect(resources[0]?.configEntries).toMatchObject([{ configValue: 'compact' }])

  const producer = await connected(client(kafka).producer({ retry: { retries: 0 } }))
  await producer.send({ topic: '_schemas', messages: [{ key: 'noop', value: null }] })
  expect(await kafka.topic('_schemas').values()).toEqual([null])
})
