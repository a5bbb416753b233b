/**
 * The evidence for the owners of topics, on a simulated node.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import {
  addPartitions,
  alterConfigs,
  checkOwners,
  createTopic,
  deleteTopics,
  listOwners,
  ownerOfTopic,
  setGroupOffsets,
} from '#client/admin'
import { Producer } from '#client/producer'
import { ReplicatedLog } from '#libraries/replicated-log'
import { ask, grant } from '../harness/permissions/requests.ts'
import { inWorld } from './queue-world.fixture.ts'

const LITERAL = 3

test(
  'names and partitions alone make no owner, and changed settings hide none',
  inWorld(async (world) => {
    const client = world.client()
    const alike = { a: 1, 'a.meta': 4, 'a.delayed': 20, 'dlq.a': 1 }
    for (const [name, partitions] of Object.entries(alike))
      await createTopic(client, { name, partitions })
    await (await world.open('q')).add('job', { id: 'own' })
    for (const name of ['log', 'halved'])
      await (await ReplicatedLog.open(world.client(), name)).close()
    await deleteTopics(client, [{ name: 'halved' }])
    for (const name of ['log.meta', 'q.delayed'])
      await alterConfigs(
        client,
        { kind: 'topic', name },
        ['segment.bytes', 'segment.ms'].map((key) => ({ name: key, value: null })),
        false,
      )
    const owners = await listOwners(client)
    expect(
      owners.map((it) => [it.kind, it.name, it.topics.length, it.isWhole, it.isProven]),
    ).toEqual([
      ['log', 'halved', 1, false, true],
      ['log', 'log', 2, true, true],
      ['queue', 'q', 5, true, true],
    ])
    for (const owner of owners)
      for (const { topic } of owner.topics) expect(await ownerOfTopic(client, topic)).toEqual(owner)
    for (const topic of [...Object.keys(alike), 'x'.repeat(249), ''])
      expect(await ownerOfTopic(client, topic)).toBeNull()

    await checkOwners(client, [
      { action: 'change the offsets of', group: 'q', places: [{ topic: 'a' }] },
    ])
    await expect(checkOwners(client, [{ action: 'join', group: 'q' }])).rejects.toThrow(
      "job queue 'q'",
    )
    await setGroupOffsets(client, { group: 'q', kind: 'classic' }, [
      { topic: 'a', partition: 0, offset: 0 },
    ])
    await checkOwners(client, [{ action: 'delete', group: 'q' }])
  }),
)

test(
  'a user is told as much about an owner as the ACLs show',
  inWorld(async (world) => {
    await ReplicatedLog.open(world.client(), 'log')
    const alice = world.client('alice')
    const afterGrant = async (permission: string, resourceName: string) => {
      const creations = [
        grant('alice', `${permission} TOPIC`, { resourceName, resourcePatternType: LITERAL }),
      ]
      await ask(await world.admin(), 'CreateAcls', { creations })
      await world.sleep(1_000)
      const checks = (['trim', 'produce to'] as const).map((action) =>
        checkOwners(alice, [{ action, topic: 'log' }]).then(
          () => 'allowed',
          (error: Error) => /: it (.*?) to repl/.exec(error.message)?.[1],
        ),
      )
      return Promise.all(checks)
    }
    expect(await afterGrant('WRITE', 'log')).toEqual(['allowed', 'allowed'])
    expect(await afterGrant('DESCRIBE', 'log.meta')).toEqual(['seems to belong', 'allowed'])
    expect(await afterGrant('READ', 'log.meta')).toEqual(['belongs', 'belongs'])
  }),
)

test(
  'a log ignores added partitions, and a queue on it skips no record there',
  inWorld(async (world) => {
    const client = world.client()
    const running = await ReplicatedLog.open(world.client(), 'log')
    await running.commitAll(['"a"', '"b"'])
    await running.truncateBefore(1)
    await addPartitions(
      client,
      ['log', 'log.meta'].map((name) => ({ name, count: 6 })),
    )
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(client, 'log', options)
    producer.add({ key: null, value: Buffer.from('"foreign"'), headers: [], partition: 1 })
    await producer.flush()
    expect(await running.commit('"c"')).toBe(2)
    expect(await (await ReplicatedLog.open(world.client(), 'log')).commit('"d"')).toBe(3)
    const jobs: string[] = []
    const queue = await world.open<string>('q', { topic: 'log' })
    queue.work(({ value }) => void jobs.push(value))
    await world.sleep(15_000)
    expect(jobs.sort()).toEqual(['b', 'c', 'd', 'foreign'])

    const configs = { 'retention.ms': '-1', 'flush.before.ack': 'true' }
    for (const name of ['own', 'own.meta'])
      await createTopic(client, { name, partitions: 6, configs })
    await expect(ReplicatedLog.open(world.client(), 'own')).rejects.toThrow('a new log needs')
  }),
)
