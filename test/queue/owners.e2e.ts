/** With `TEST_BROKER=apache`, this shows that the evidence for an owner holds on Apache Kafka. */
import { expect, test } from 'vitest'
import { listOwners } from '../../src/client/admin/index.ts'
import { expectOwnersIntact, fillOwners } from '../cli/owners.fixture.ts'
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
