/** @module-tag ci */
import { expect, it } from 'vitest'
import { createTopic } from '#client/admin'
import { listStartAndEndOffsets } from '#client/offsets'
import { Producer } from '#client/producer'
import { openReplicatedStore, ReplicatedLog } from '#libraries/replicated-log'
import type { ClusterClient } from '../../src/client/cluster-client.ts'
import { sourceOf } from '../harness/test-world.ts'
import { ClientWorld } from './client-world.fixture.ts'

const CAUSE = /m2:9092.*advertised\.listeners/

async function produce(client: ClusterClient): Promise<void> {
  const options = { acks: 1, codec: 'gzip', compressionLevel: null, idempotence: 'auto' } as const
  const producer = await Producer.open(client, 'orders', options)
  producer.add({ key: null, value: Buffer.from('a'), headers: [] })
  await producer.flush()
}

it.each(['refuses', 'is silent'])('each call soon names an advertised address that %s', (kind) =>
  ClientWorld.with(async (world) => {
    const addQueued = async (client: ClusterClient, name: string) =>
      (await world.openQueue(client, name)).add('')
    const calls: Record<string, (client: ClusterClient) => Promise<unknown>> = {
      produce,
      offsets: (client) => listStartAndEndOffsets(client, [{ topic: 'orders', partition: 0 }]),
      group: (client) => client.coordinator('group'),
      queue: (client) => addQueued(client, 'queue'),
      log: async (client) => (await ReplicatedLog.open(client, 'plain')).close(),
      machine: async (client) => (await world.openList(client)).close(),
      store: async (client) =>
        (await openReplicatedStore(client, 'store', { tables: ['a'] })).close(),
    }
    await world.startAlone(1)
    await createTopic(world.client([1]), { name: 'orders', partitions: 1, configs: {} })
    for (const call of Object.values(calls)) await call(world.client([1]))
    calls['newQueue'] = (client) => addQueued(client, 'newQueue')
    calls['newLog'] = (client) => ReplicatedLog.open(client, 'new')

    world.node(1).kill()
    const { machine } = world.node(2)
    if (kind === 'is silent') world.world.network.partition([world.clientMachine], [machine])
    const listeners = {
      listeners: 'PLAINTEXT://m1:9092',
      'advertised.listeners': 'PLAINTEXT://m2:9092',
    }
    await world.node(1).launch(
      sourceOf({
        ...listeners,
        'log.dirs': '/alone',
        'log.flush.journal.bytes': '0',
        'log.dir.reserve.bytes': '0',
      }),
    )
    const checks = Object.entries(calls).map(async ([name, call]) => {
      const client = world.client([1], undefined, 30_000)
      const told: string[] = []
      client.onWarning = (message) => told.push(message)
      const ended = call(client).catch((error: unknown) => told.push(String(error)))
      await world.sleep(8_000)
      told.push(...world.reports.filter((it) => it.includes(`'${name}'`)))
      expect.soft(told.splice(0), name).toEqual([expect.stringMatching(CAUSE)])
      await ended
      for (const error of told) expect.soft(error, name).toMatch(CAUSE)
      expect.soft(told.length, name).toBeLessThan(2)
    })
    await Promise.all(checks)
  })(),
)

it(
  'an address that has worked, or that the user has given, is not blamed for an outage',
  ClientWorld.with(async (world) => {
    await world.startMembers(1, 2, 3)
    const [reached, given] = [world.client([1]), world.client([1, 2])]
    const address = { host: 'm2', port: 9092 }
    await reached.at(address)
    world.node(2).kill()
    for (const client of [reached, given])
      await expect(client.at(address, 'other')).rejects.toThrow(/^(?!.*advertised).*m2:9092/)
  }),
)
