/** A node's log dir: topics, metadata, the coordinators' records and the commit journal. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'

import { committedOffsets, describeTopicConfigs, listGroups } from '#client/admin'
import { describeTransaction } from '#client/transactions'
import { callHere } from '../../harness/cli.ts'
import { eventually } from '../../harness/eventually.ts'
import { ManualProducer } from '../../harness/transactions.ts'
import { leaveToJournal, pack, unpack } from '../files.ts'
import { withNode } from '../node.ts'
import type { SampleNode } from '../node.ts'
import type { Scene, Story } from '../release.ts'

const SECURED = {
  listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config':
    'org.apache.kafka.common.security.scram.ScramLoginModule required;',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
const EAGER = {
  'log.cleaner.backoff.ms': '100',
  'metadata.log.max.record.bytes.between.snapshots': '1000',
}
const PASSWORD = 'only-for-this-sample'

const consume = ({ cli }: SampleNode, what: string) => cli(`consume ${what} --exit -Z -f %o:%k=%s,`)

export const stoppedNode: Story = {
  since: 1,
  write: (scene) =>
    withNode(scene, { ...EAGER, ...(scene.format >= 2 && SECURED) }, async (node) => {
      const { cli, client } = node
      await client.createTopic('orders', {
        partitions: 2,
        configs: { 'flush.before.ack': 'false' },
      })
      await client.createTopic('deleted')
      await cli('topic delete deleted --yes')
      await cli('produce orders -p 0 -K : -z gzip', 'a:trimmed\nb:tea\nc:cake\nd:milk\n')
      await cli('topic trim orders -p 0 --before 1 --execute --yes')
      await cli('consume orders --group classic --count 1')
      if (scene.format >= 2) await writeFormat2(node)
      if (scene.format < 3) return
      await cli('consume orders --group consumer --group-type consumer --count 2')
      await cli('config set group share share.auto.offset.reset=earliest')
      for (const ack of ['accept', 'release'])
        await cli(`consume orders --group share --group-type share --count 1 --ack ${ack}`)
    }),
  ask: (scene) =>
    withNode(scene, scene.format >= 2 ? SECURED : {}, async (node) => {
      const { cli, client } = node
      await cli('produce orders -p 0 -K :', 'e:new\n')
      const { clusterId, topics } = await client.metadata(null)
      const configs = (await describeTopicConfigs(client, ['orders'], null)).get('orders')
      const groups = await eventually('the groups', () => listGroups(client))
      return {
        clusterId,
        topics: topics.map((it) => `${it.name} ${it.topicId} ${it.partitions.length}`).sort(),
        flushes: configs?.find(({ name }) => name === 'flush.before.ack')?.value,
        orders: await consume(node, 'orders'),
        groups: groups.map(({ group, kind }) => `${group}: ${kind}`).sort(),
        classic: await consume(node, 'orders --group classic'),
        ...(scene.format >= 2 && (await askFormat2(scene, node))),
        ...(scene.format >= 3 && {
          consumer: await consume(node, 'orders --group consumer'),
          share: await cli('consume orders --group share --count 3'),
        }),
      }
    }),
}

async function writeFormat2(node: SampleNode): Promise<void> {
  const { cli, client } = node
  const configs = {
    'cleanup.policy': 'compact',
    'segment.ms': '100',
    'min.cleanable.dirty.ratio': '0',
  }
  await client.createTopic('prices', { configs })
  await cli('produce prices -K : -Z', 'tea:old\nmilk:old\ncake:3\ntea:2\nmilk:\n')
  await setTimeout(500)
  await cli('produce prices -K :', 'jam:4\n')
  await eventually(
    'compaction',
    async () => !(await consume(node, 'prices')).includes('old') || undefined,
  )

  await client.createTopic('payments')
  for (const outcome of ['commit', 'abort', 'open'] as const) {
    const producer = await ManualProducer.start(client, outcome, 'payments')
    await producer.send(`${outcome}:1`)
    if (outcome !== 'open') await producer.end(outcome)
  }
  await cli('user create shop --password-stdin', PASSWORD)
  await cli('acl create --allow User:shop --operation read --topic pri --prefixed')
  await cli('quota set --user shop producer_byte_rate=1000000')
}

async function askFormat2({ folder }: Scene, node: SampleNode): Promise<object> {
  const { cli, client, ports } = node
  // This aborts the transaction that was left open.
  const producer = await ManualProducer.start(client, 'open', 'payments')
  await producer.send('new:1')
  await producer.end('commit')
  const login = join(folder, 'shop.properties')
  writeFileSync(
    login,
    `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=shop\nsasl.password=${PASSWORD}`,
  )
  const asShop = ['--exit', '--command-config', login, '-b', `127.0.0.1:${ports[1]}`]
  const mayRead = async (topic: string) =>
    (await callHere(['consume', topic, ...asShop], {})).code === 0
  return {
    prices: await consume(node, 'prices'),
    payments: await consume(node, 'payments --isolation read_committed'),
    transaction: await describeTransaction(client, 'abort'),
    mayRead: { prices: await mayRead('prices'), orders: await mayRead('orders') },
    quotas: JSON.parse(await cli('quota list --format json')),
  }
}

const JOURNALED = { 'log.flush.journal.bytes': '1048576' }

export const killedNode: Story = {
  since: 1,
  async write(scene) {
    const data = join(scene.folder, 'data')
    const files = await withNode(scene, JOURNALED, async ({ cli, client }) => {
      await client.createTopic('flushed')
      await client.createTopic('lost', { configs: { 'flush.before.ack': 'false' } })
      await cli('produce lost', 'read\nand lost\n')
      await cli('consume lost --group readers --count 2')
      for (let index = 0; index < 30; index++) await client.mustWrite('flushed', `${index}`)
      return pack(data)
    })
    rmSync(data, { recursive: true })
    unpack({ ...files, 'lost-0/00000000000000000000.log': [0, ''] }, data)
    leaveToJournal(data, 'flushed-0')
  },
  ask: (scene) =>
    withNode(scene, JOURNALED, async ({ client }) => {
      await client.mustWrite('flushed', 'new')
      const flushed = (await client.read('flushed')).join(' ')
      if (scene.format < 4) return { flushed }
      // Only the epoch in the stored offset tells that the group has not read these.
      for (const value of ['x', 'y', 'z']) await client.mustWrite('lost', value)
      const [committed] = await committedOffsets(client, 'readers', [
        { topic: 'lost', partition: 0 },
      ])
      return { flushed, offsetAfterLoss: committed?.offset }
    }),
}
