import { expect, test } from 'vitest'
import { simulate } from '#app/testing'
import type { ClusterOptions } from '#app/testing'
import { client, cluster, connected } from './clusters.fixture.ts'

const tea = { topic: 'orders', messages: [{ value: 'tea' }] }

test(
  'TLS, SCRAM and ACLs hold together, and the helpers go on working',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({
      tls: true,
      sasl: { mechanism: 'SCRAM-SHA-512', users: { shop: 'a "quoted\\ secret' } },
      acls: [
        { user: 'shop', topic: 'ord*', allow: ['write'] },
        { user: '*', topic: 'orders-secret', deny: ['all'] },
      ],
    })
    const settings = kafka.settingsFor('kafkajs', 'shop')
    expect(settings.sasl?.mechanism).toBe('scram-sha-512')
    const producer = await connected(client(kafka, settings).producer())
    kafka.answer('Produce', {}, 'NOT_ENOUGH_REPLICAS')
    await producer.send(tea)
    expect(kafka.requests({ api: 'Produce' }).map(({ errors }) => errors)).toEqual([
      ['NOT_ENOUGH_REPLICAS'],
      [],
    ])
    await kafka.topic('orders-secret').seed(['cake'])
    await expect(producer.send({ ...tea, topic: 'orders-secret' })).rejects.toThrow(
      'Not authorized',
    )
    await expect(kafka.topic('orders').has(2, { timeoutMs: 0 })).rejects.toThrow('is denied')
    await kafka.reset()
    await producer.send(tea)
    expect(await kafka.topic('orders').values()).toEqual(['tea'])

    const dial = async (more: object) =>
      (
        await connected(client(kafka, { ...settings, retry: { retries: 0 }, ...more }).admin())
      ).listTopics()
    await expect(
      dial({ sasl: { mechanism: 'plain', username: 'shop', password: 'wrong' } }),
    ).rejects.toThrow('Invalid username or password')
    await expect(dial({ ssl: true })).rejects.toThrow('certificate')
    await expect(dial({ ssl: false })).rejects.toThrow(/connection/i)
    await expect(kafka.topic('orders').has(2, { timeoutMs: 0 })).rejects.toThrow(
      /Failed authentication.*must use TLS/s,
    )
  },
)

test('a simulation with ACLs and moves repeats from its seed', { tags: 'ci' }, async () => {
  const run = () =>
    simulate({ seed: 3, brokers: 1, acls: true, topics: ['orders'] }, async ({ kafka }) => {
      await kafka.topic('orders').seed(['tea'])
      await kafka.moveLeader('orders', { to: await kafka.addBroker() })
      await kafka.removeBroker(1)
      return (await kafka.topic('orders').waitFor(() => true)).value
    })
  const first = await run()
  expect(first.value).toBe('tea')
  expect(await run()).toEqual(first)
})

test.each<[ClusterOptions, string]>([
  [{ acls: true, sasl: false }, 'ACLs are about users'],
  [{ acls: [{ user: 'a', group: 'g', allow: ['write'] }] }, 'one of all, read, delete'],
  [{ acls: [{ user: 'a', allow: ['read'] }] }, 'exactly one of topic'],
  [{ acls: [{ user: 'admin', topic: 't', deny: ['read'] }] }, 'no ACL limits'],
  [{ sasl: { users: { ANONYMOUS: 'x' } } }, 'does not reserve'],
  [{ sasl: true, config: { 'super.users': 'User:a' } }, 'Cannot set super.users'],
  [{ tls: true, transport: 'memory' }, "transport with 'tls'"],
  [{ tls: true, http: true }, 'web console'],
  [{ sasl: true, existing: '127.0.0.1:1' }, "option 'sasl' on an existing Kafka"],
])('the options %j are refused', async (options, message) => {
  await expect(cluster(options)).rejects.toThrow(message)
})
