/** Apache Kafka's tools with consumer groups and share groups, against one node. */
import { join } from 'node:path'
import { test } from 'vitest'

import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import { expect, expectEqual } from '../../clients/records.ts'
import { ApacheNode, newClusterId, newestVersion } from '../../harness/apache.ts'
import { testsApache, type Broker } from '../../harness/broker.ts'
import { TestClient } from '../../harness/client.ts'
import { MAIN } from '../../harness/command.ts'
import { eventually } from '../../harness/eventually.ts'
import { freePorts, runOk, temporaryFolder } from '../../harness/processes.ts'
import { brokerOn } from '../brokers.ts'
import { step } from '../step.ts'
import { columns, lines, Tools } from '../tools/tools.ts'
import type { ToolName } from '../tools/tools.ts'
import { ApacheClasses } from './classes.ts'
import { logOf, QUICK_GROUPS } from './common.ts'
import { GroupRequests, TOPIC } from './requests.ts'

const READERS = ['--group', 'readers']
const WORKERS = ['--group', 'workers']
const VALUES = ['a', 'b', 'c', 'd', 'e']

test('the tools with consumer groups and share groups, from the upgrade to the deletion', async () => {
  const broker = await brokerWithoutGroups()
  await broker.start()
  const tools = new Tools(broker.bootstrap)
  const node = await GroupRequests.connect(broker.bootstrap)
  const steps = {
    'kafka-features raises group.version and share.version': () => features(tools),
    'kafka-configs changes the settings of a group': () => settings(tools),
    'the console consumer and kafka-consumer-groups': () => consumerGroup(tools, node),
    'the console share consumer and kafka-share-groups': () => shareGroup(tools, node),
    'kafka-groups lists both kinds, and the tools delete them': () => deletion(tools),
    "Apache's serdes read and write the records byte for byte": () => serdes(broker),
  }
  try {
    for (const [name, body] of Object.entries(steps)) await step(name, body)
  } finally {
    node.close()
  }
  await broker.stop()
})

/** A node of a cluster from before both features. It is not started. */
async function brokerWithoutGroups(): Promise<Broker> {
  const logDir = join(temporaryFolder('group-tools'), 'data')
  const bootstrap = `127.0.0.1:${(await freePorts(1))[0]}`
  const settings = { ...QUICK_GROUPS, 'offsets.topic.num.partitions': '3' }
  const apache = await ApacheNode.adopt(logDir, bootstrap, '1', settings, newestVersion)
  const levels = ['--feature', 'group.version=0', '--feature', 'share.version=0']
  const format = [MAIN, 'format', '-t', newClusterId(), '-c', apache.configFile, ...levels]
  await (testsApache ? apache.format(newClusterId(), levels) : runOk(process.execPath, format))
  return brokerOn(apache)
}

async function features(tools: Tools): Promise<void> {
  await tools.createTopic(TOPIC)
  await tools.produce(
    TOPIC,
    VALUES.map((value) => `key:${value}`),
  )
  const refusal = await said(tools, 'consoleConsumer', [
    ...reading(1),
    '--command-property',
    'group.protocol=consumer',
  ])
  expect(
    'a consumer learns why it is refused',
    refusal.includes('UnsupportedVersionException'),
    refusal,
  )
  await tools.run('features', [
    'upgrade',
    '--feature',
    'group.version=1',
    '--feature',
    'share.version=1',
  ])
  await eventually('the new levels', async () => {
    const found = await tools.run('features', ['describe'])
    return (
      found.match(/(group|share)\.version.*FinalizedVersionLevel: 1/g)?.length === 2 || undefined
    )
  })
}

async function settings(tools: Tools): Promise<void> {
  const entity = ['--entity-type', 'groups', '--entity-name', 'workers']
  const expectSet = (wanted: readonly string[]) =>
    eventually('the settings', async () => {
      const found = await tools.run('configs', ['--describe', ...entity])
      expectEqual('settings', found.match(/(?<=^ +)\S+=\S+/gm)?.toSorted(), wanted)
      return true
    })
  const [reset, limit] = ['share.auto.offset.reset=earliest', 'share.delivery.count.limit=3']
  await tools.run('configs', ['--alter', ...entity, '--add-config', `${reset},${limit}`])
  await expectSet([reset, limit])
  for (const wrong of [
    'share.delivery.count.limit=1000',
    'share.isolation.level=no',
    'no.such=1',
  ]) {
    const refusal = await said(tools, 'configs', ['--alter', ...entity, '--add-config', wrong])
    expect(`${wrong} is refused`, refusal.includes('InvalidConfigurationException'), refusal)
  }
  await tools.run('configs', [
    '--alter',
    ...entity,
    '--delete-config',
    'share.delivery.count.limit',
  ])
  await expectSet([reset])
  const all = await tools.run('configs', ['--describe', '--all', ...entity])
  expect('--all has the default', all.includes('share.delivery.count.limit=5 '), all)
  const ofAll = await tools.run('configs', ['--describe', '--entity-type', 'groups'])
  expect('it is among all groups', ofAll.includes(reset), ofAll)
}

async function consumerGroup(tools: Tools, node: GroupRequests): Promise<void> {
  const read = async (count: number): Promise<string[]> => {
    const protocol = ['--command-property', 'group.protocol=consumer', '--from-beginning']
    return lines(await tools.run('consoleConsumer', [...reading(count), ...READERS, ...protocol]))
  }
  const row = async (...args: string[]): Promise<string[]> =>
    columns(await tools.run('consumerGroups', [...args, ...READERS]), /^readers/)
  expectEqual('what it reads', await read(5), VALUES)

  const member = await node.join('readers', 'consumer')
  const epoch = String(member.memberEpoch)
  const assigned = `${TOPIC}:0`
  expectEqual(
    'the member',
    (await row('--describe', '--members', '--verbose')).join(' '),
    `readers ${member.memberId} /127.0.0.1 __admin_client 1 ${epoch} ${assigned} ${epoch} ${assigned}`,
  )
  const state = await row('--describe', '--state', '--verbose')
  expectEqual('the state', state.slice(3), ['uniform', 'Stable', epoch, epoch, '1'])
  expectEqual('the offsets', (await row('--describe')).slice(1, 7), [
    TOPIC,
    '0',
    '5',
    '5',
    '0',
    member.memberId,
  ])
  const listed = await tools.run('consumerGroups', ['--list', '--type', 'consumer', '--state'])
  expectEqual('the list', columns(listed, /^readers/), ['readers', 'Consumer', 'Stable'])
  const refusal = await said(tools, 'consumerGroups', ['--delete', ...READERS])
  expect('a group with a member stays', refusal.includes('GroupNotEmptyException'), refusal)

  await node.leave(member)
  await row('--reset-offsets', '--topic', TOPIC, '--to-offset', '3', '--execute')
  expectEqual('what it reads after a reset', await read(2), VALUES.slice(3))
}

async function shareGroup(tools: Tools, node: GroupRequests): Promise<void> {
  const read = async (...flags: string[]): Promise<string[]> => {
    const counted = ['--formatter-property', 'print.delivery=true']
    return lines(
      await tools.run('shareConsumer', [...reading(5), ...WORKERS, ...counted, ...flags]),
    )
  }
  const delivery = (count: number): string[] => VALUES.map((value) => `Delivery:${count}\t${value}`)
  const row = async (...args: string[]): Promise<string[]> =>
    columns(await tools.run('shareGroups', [...args, ...WORKERS]), /^workers/)
  const expectLag = (lag: string) =>
    eventually(`a lag of ${lag}`, async () => (await row('--describe')).at(-1) === lag || undefined)
  expectEqual('what it releases', await read('--release'), delivery(1))
  const again = await read()
  expectEqual(
    'what it accepts',
    again.map((line) => line.at(-1)),
    VALUES,
  )
  expect('the deliveries are counted', !again.some((line) => line.startsWith('Delivery:1')), again)
  await expectLag('0')

  const member = await node.join('workers', 'share')
  const epoch = String(member.memberEpoch)
  expectEqual(
    'the member',
    (await row('--describe', '--members', '--verbose')).join(' '),
    `workers ${member.memberId} /127.0.0.1 __admin_client 1 ${epoch} ${TOPIC}:0`,
  )
  expectEqual('the state', (await row('--describe', '--state', '--verbose')).slice(3), [
    'Stable',
    epoch,
    epoch,
    '1',
  ])
  const listed = await tools.run('shareGroups', ['--list', '--state'])
  expectEqual(
    'the list',
    lines(listed)
      .slice(1)
      .map((line) => line.trim().split(/\s+/)),
    [['workers', 'Stable']],
  )
  const refusal = await said(tools, 'shareGroups', ['--delete', ...WORKERS])
  expect('a group with a member stays', /not EMPTY|GroupNotEmpty/.test(refusal), refusal)

  await node.leave(member)
  await row('--reset-offsets', '--topic', TOPIC, '--to-earliest', '--execute')
  expectEqual('the offsets after a reset', await row('--describe'), [
    'workers',
    TOPIC,
    '0',
    '0',
    '5',
  ])
  expectEqual('what it rejects after a reset', await read('--reject'), delivery(1))
  await expectLag('0')
  const deleted = await tools.run('shareGroups', ['--delete-offsets', ...WORKERS, '--topic', TOPIC])
  expectEqual('deleted offsets', columns(deleted, RegExp(`^${TOPIC}`)), [TOPIC, 'Successful'])
  const left = await tools.run('shareGroups', ['--describe', ...WORKERS])
  expect('no offsets are left', left.includes('has no offset information'), left)
  expectEqual('what it reads without offsets', await read(), delivery(1))
}

async function deletion(tools: Tools): Promise<void> {
  const listed = async (): Promise<string[]> =>
    lines(await tools.run('groups', ['--list']))
      .slice(1)
      .map((line) => line.trim().replaceAll(/\s+/g, ' '))
      .toSorted()
  expectEqual('the groups', await listed(), ['readers Consumer consumer', 'workers Share share'])
  await tools.run('consumerGroups', ['--delete', ...READERS])
  await tools.run('shareGroups', ['--delete', ...WORKERS])
  expectEqual('the groups that are left', await listed(), [])
}

/** The steps before have made the node write every type of record, and delete it. */
async function serdes(broker: Broker): Promise<void> {
  const classes = new ApacheClasses()
  const types = {
    [OFFSETS_TOPIC]: [1, 3, 5, 6, 7, 8, 10, 11, 12, 13, 14, 15, 16],
    [SHARE_STATE_TOPIC]: [0, 1],
  }
  const client = new TestClient(broker.bootstrap)
  try {
    for (const [topic, wanted] of Object.entries(types)) {
      const log = await logOf(client, topic)
      const found = new Set(
        log.flatMap(({ key, value }) => (value === null ? [] : key.readInt16BE())),
      )
      expectEqual(
        `the types that ${topic} lacks`,
        wanted.filter((type) => !found.has(type)),
        [],
      )
      expectEqual('records that change', (await classes.changedBySerde(topic, log)).slice(0, 5), [])
    }
  } finally {
    await client.close()
  }
}

function reading(count: number): string[] {
  return ['--topic', TOPIC, '--max-messages', String(count), '--timeout-ms', '120000']
}

/** All that a tool prints which may fail. */
async function said(tools: Tools, tool: ToolName, args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await tools.attempt(tool, args)
  return stdout + stderr
}
