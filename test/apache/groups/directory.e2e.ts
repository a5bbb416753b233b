/**
 * A directory with every kind of group goes to Highwater and back. Apache Kafka's replay depends on
 * which records are left, so it loads the log three times: as written, compacted, and without its
 * tombstones. Members of all kinds go on at their epochs, and a queue is worked on.
 *
 * @module-tag long
 */
import { test } from 'vitest'
import { present, ZERO_UUID } from '#foundation/base'
import {
  groupMetadataRecord,
  groupTombstone,
  offsetCommitRecord,
  offsetTombstone,
  readKey,
} from '#kafka/coordinator-records'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { coordinatorPartition } from '#broker/coordinators/runtime'
import { expect, expectEqual } from '../../clients/records.ts'
import { testsApache, type Broker } from '../../harness/broker.ts'
import { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import { sharedDirectory } from '../newest/shared-directory.ts'
import type { Tools } from '../tools/tools.ts'
import { logOf, QUICK_GROUPS, withDeadLetters } from './common.ts'
import { Queue } from './queue.ts'
import { GroupRequests, OFFSETS_PARTITIONS, TOPIC } from './requests.ts'
import type { Member, Protocol } from './requests.ts'

const OFFSET = 42
/** The first round fixes when a tombstone goes. Apache Kafka must start once before that. */
const KEEP_MS = 20_000

const SETTINGS = {
  'offsets.topic.num.partitions': String(OFFSETS_PARTITIONS),
  'offsets.retention.check.interval.ms': '1000',
  ...QUICK_GROUPS,
  'group.streams.initial.rebalance.delay.ms': '0',
  'log.cleaner.backoff.ms': '100',
}

/**
 * A group's id is its protocol and its fate. *Abandoned*, *forgotten* and *overwritten* groups get
 * a classic record, a classic tombstone or an offset, and no tombstones of their own.
 */
const FATES: Readonly<Record<Protocol, readonly string[]>> = {
  consumer: ['untouched', 'deleted', 'continued', 'expired', 'abandoned', 'forgotten'],
  streams: ['untouched', 'deleted', 'continued', 'expired', 'abandoned'],
  share: ['untouched', 'deleted', 'overwritten'],
}
const GROUPS = (['consumer', 'streams', 'share'] as const).flatMap((protocol) =>
  FATES[protocol].map((fate) => ({ groupId: `${protocol}-${fate}`, protocol, fate })),
)
const CLASSIC_FATES = new Set(['continued', 'abandoned', 'overwritten'])
/** The members of these groups are still there when Highwater opens the directory. */
const SERVED_FATES = new Set(['untouched', 'deleted', 'continued'])
const MOVING = new Set<number>([
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.NOT_COORDINATOR,
])

/** One group for each partition of `__consumer_offsets`, which only commits offsets. */
const PROBES = Array.from({ length: OFFSETS_PARTITIONS }, (_, partition) => {
  const ids = Array.from({ length: 10 }, (_id, index) => `probe-${index}`)
  return ids.find((id) => coordinatorPartition(id, OFFSETS_PARTITIONS) === partition) ?? ''
})

if (!testsApache) {
  test('a directory with all kinds of groups, there and back, with compaction', thereAndBack)
}

/** The members that the groups were left with. A group's first one has its id. */
type Members = Map<string, Member>

async function thereAndBack(): Promise<void> {
  const { apache, highwater, tools } = await sharedDirectory(SETTINGS)
  const wanted = new Map([['classic-untouched', 'classic']])
  for (const { groupId, protocol, fate } of GROUPS) {
    if (fate === 'untouched') wanted.set(groupId, protocol)
    else if (CLASSIC_FATES.has(fate)) wanted.set(groupId, 'classic')
  }
  const members: Members = new Map()
  const queue = new Queue('share-untouched')
  const visit = (broker: Broker, when: string, work?: Work) =>
    during(broker, async (node, client) => {
      await work?.(node, client)
      const output = () => (broker === apache ? apache.child.stderr : '')
      await expectGroups(broker.title, node, wanted, output)
      await expectMembersGoOn(node, members)
      await queue.work(client)
    }).catch((cause: unknown) => {
      const said = broker === highwater ? highwater.child.lastWords() : ''
      throw new Error(`${broker.title}, ${when}. ${said}`, { cause })
    })

  // Highwater begins the cluster, with the records that Apache Kafka's formatting has left.
  await during(highwater, () => tools.createTopic(TOPIC))
  await during(apache, async (node, client) => {
    await expectDefaultLevels(tools)
    await withDeadLetters(client, tools, 'share-untouched')
    await createGroups(node, members)
    await queue.work(client)
    await leaveRecordsBehind(node)
  })
  await visit(highwater, 'at first', async (node) => {
    await changeGroups(node, members)
    for (const { groupId, protocol } of members.values()) wanted.set(groupId, protocol)
  })
  await visit(apache, 'with the log as written')
  await visit(highwater, 'compacting', (node, client) =>
    compact(node, client, tools, 'keep tombstones'),
  )
  await visit(apache, 'with the compacted log', async (node) => {
    await expectGroups(apache.title, node, wanted, () => apache.child.stderr)
    // The new groups have lower epochs than the members of the old ones.
    for (const { groupId, protocol, fate } of GROUPS) {
      if (!CLASSIC_FATES.has(fate) || protocol === 'share') continue
      await node.join(groupId, protocol)
      wanted.set(groupId, protocol)
    }
  })
  await visit(highwater, 'dropping tombstones', (node, client) =>
    compact(node, client, tools, 'drop tombstones'),
  )
  await visit(apache, 'without tombstones')
}

type Work = (node: GroupRequests, client: TestClient) => Promise<void>

async function during(broker: Broker, work: Work): Promise<void> {
  await broker.start()
  const client = new TestClient(broker.bootstrap)
  try {
    const node = await GroupRequests.connect(broker.bootstrap)
    await work(node, client).finally(() => node.close())
  } finally {
    await client.close()
    await broker.stop()
  }
}

async function expectDefaultLevels(tools: Tools): Promise<void> {
  const features = await tools.run('features', ['describe'])
  const levels = ['group', 'share', 'streams'].map(
    (name) => RegExp(`${name}.version.*FinalizedVersionLevel: (\\d)`).exec(features)?.[1],
  )
  expectEqual('the levels of group, share and streams', levels, ['1', '2', '1'])
}

async function createGroups(node: GroupRequests, members: Members): Promise<void> {
  for (const groupId of [...PROBES, 'classic-untouched']) {
    await eventually(`the coordinator of ${groupId}`, async () => {
      await node.findCoordinator(groupId)
      return (await node.commit(groupId, OFFSET)) === 0 || undefined
    })
  }
  expectEqual('a classic member', await node.visitAsClassic('classic-untouched'), 0)
  const create = async ({ groupId, protocol, fate }: (typeof GROUPS)[number]): Promise<void> => {
    if (protocol !== 'share') {
      // The offset comes first, as in a compacted log. A member that leaves raises the epoch.
      expectEqual(`a commit of ${groupId}`, await node.commit(groupId, OFFSET), 0)
      await node.leave(await node.join(groupId, protocol))
    }
    if (fate === 'expired') return
    const member = await node.join(groupId, protocol)
    if (SERVED_FATES.has(fate)) members.set(groupId, member)
  }
  await Promise.all(GROUPS.map(create))
  await beginRebalance(node, members, 'streams-rebalancing')
}

/** Leaves one member that has not yet given a task up, and one that waits for it. */
async function beginRebalance(node: GroupRequests, members: Members, groupId: string) {
  expectEqual(`a commit of ${groupId}`, await node.commit(groupId, OFFSET), 0)
  const first = await node.join(groupId, 'streams')
  const second = { ...first, memberId: 'second', memberEpoch: 0 }
  const { memberEpoch } = await node.heartbeat(second)
  expectEqual('the epoch of the second member', memberEpoch, first.memberEpoch + 1)
  members.set(groupId, first).set(`${groupId} second`, { ...second, memberEpoch })
  await expectMembersGoOn(node, new Map([[groupId, first]]))
}

/** No member is fenced, and no group rebalances. */
async function expectMembersGoOn(node: GroupRequests, members: Members): Promise<void> {
  // A pattern is resolved again after the first heartbeat, which only a later one would show.
  for (const member of [...members.values(), ...members.values()]) {
    const { errorCode, memberEpoch } = await eventually('the coordinator', async () => {
      const answer = await node.heartbeat(member)
      return MOVING.has(answer.errorCode) ? undefined : answer
    })
    expectEqual(
      `a heartbeat in ${member.groupId}`,
      [errorCode, memberEpoch],
      [0, member.memberEpoch],
    )
  }
}

/** Writes what a Highwater wrote that did not know the records of these groups. */
async function leaveRecordsBehind(node: GroupRequests): Promise<void> {
  const nowMs = Date.now()
  const empty = { protocolType: 'consumer', generation: 2, protocol: null, leader: null }
  const committed = { offset: OFFSET, leaderEpoch: -1, metadata: '', topicId: ZERO_UUID }
  for (const { groupId, fate } of GROUPS) {
    if (fate === 'abandoned') {
      const value = { ...empty, currentStateTimestamp: nowMs, members: [] }
      await node.append(groupId, groupMetadataRecord(groupId, value))
    } else if (fate === 'forgotten') {
      await node.append(groupId, offsetTombstone(groupId, TOPIC, 0))
      await node.append(groupId, groupTombstone(groupId))
    } else if (fate === 'overwritten') {
      const times = { commitTimestampMs: nowMs, expireTimestampMs: -1 }
      await node.append(groupId, offsetCommitRecord(groupId, TOPIC, 0, { ...committed, ...times }))
    }
  }
}

async function changeGroups(node: GroupRequests, members: Members): Promise<void> {
  await loaded(node)
  await expectMembersGoOn(node, members)
  for (const { groupId, fate } of GROUPS) {
    const member = members.get(groupId)
    if (member !== undefined && fate !== 'untouched') {
      await node.leave(member)
      members.delete(groupId)
    }
    if (fate === 'deleted') await node.delete(groupId)
    if (fate === 'continued')
      expectEqual(`joining ${groupId}`, await node.visitAsClassic(groupId), 0)
    if (fate === 'expired')
      expectEqual(`a commit of ${groupId}`, await node.commit(groupId, 1, 1), 0)
  }
  const refusal = await node.visitAsClassic('share-untouched')
  expectEqual('joining a share group', refusal, errorCodes.INCONSISTENT_GROUP_PROTOCOL)
  await addGroups(node, members)
  await eventually('the groups to expire', async () => {
    const ids = [...(await node.list()).keys()]
    return ids.some((id) => id.endsWith('-expired')) ? undefined : true
  })
}

/** Groups that Highwater begins, one of them as a running classic group. */
async function addGroups(node: GroupRequests, members: Members): Promise<void> {
  const join = async (groupId: string, protocol: Protocol): Promise<void> =>
    void members.set(groupId, await node.join(groupId, protocol))
  for (const groupId of ['consumer-new', 'consumer-migrated']) await node.commit(groupId, OFFSET)
  await Promise.all([join('consumer-new', 'consumer'), join('share-new', 'share')])
  await beginRebalance(node, members, 'streams-new')
  const migrate = () => join('consumer-migrated', 'consumer')
  expectEqual('a classic member leaves', await node.visitAsClassic('consumer-migrated', migrate), 0)
  // Its leaving has raised the epoch.
  const migrated = present(members.get('consumer-migrated'), 'It has joined')
  const { memberEpoch } = await node.heartbeat(migrated)
  members.set(migrated.groupId, { ...migrated, memberEpoch })
}

/**
 * Apache Kafka also logs a failure when it gives up a load because the leader epoch has changed, as
 * it does during a start. It loads that partition again, so this failure does not count.
 */
const FAILED_LOAD = /Failed to load metadata from (?!.*is no longer the leader).*(\n.*)?/

/** Waits until every partition of `__consumer_offsets` answers. */
async function loaded(node: GroupRequests, output = (): string => ''): Promise<void> {
  const failure = await eventually('the coordinators to load', async () => {
    const failed = FAILED_LOAD.exec(output())
    if (failed !== null) return failed[0]
    for (const groupId of PROBES) await node.offsetOf(groupId)
    return null
  })
  expect('every partition loads', failure === null, failure)
}

async function expectGroups(
  who: string,
  node: GroupRequests,
  wanted: ReadonlyMap<string, string>,
  output?: () => string,
): Promise<void> {
  await loaded(node, output)
  const withOffsets = [...wanted.keys()].filter((groupId) => wanted.get(groupId) !== 'share')
  // A new leader epoch can unload a partition again. So ask again after an error, but compare once.
  const found = await eventually(`the answers of ${who}`, async () => {
    const groups = await node.list()
    const offsets = new Map<string, number>()
    for (const groupId of [...PROBES, ...withOffsets]) {
      offsets.set(groupId, await node.offsetOf(groupId))
    }
    return { groups, offsets }
  })
  const lines = (groups: ReadonlyMap<string, string>): string[] =>
    [...groups].flatMap(([id, type]) => (PROBES.includes(id) ? [] : `${id}: ${type}`)).toSorted()
  expectEqual(`the groups of ${who}`, lines(found.groups), lines(wanted))
  for (const groupId of withOffsets) {
    expectEqual(`the offset of ${groupId} on ${who}`, found.offsets.get(groupId), OFFSET)
  }
}

/** Lets Highwater compact until only the newest record of each key is left. */
async function compact(
  node: GroupRequests,
  client: TestClient,
  tools: Tools,
  mode: 'keep tombstones' | 'drop tombstones',
): Promise<void> {
  const drops = mode === 'drop tombstones'
  const configs = {
    'segment.ms': 100,
    'min.cleanable.dirty.ratio': 0,
    'delete.retention.ms': drops ? 1 : KEEP_MS,
  }
  const pairs = Object.entries(configs).map(([key, value]) => `${key}=${value}`)
  await tools.run('configs', ['--alter', '--topic', OFFSETS_TOPIC, '--add-config', pairs.join(',')])
  await loaded(node)
  const tombstoneCount = await eventually(
    `compaction to ${mode}`,
    async () => {
      // Only an append closes a segment.
      for (const groupId of PROBES) await node.commit(groupId, OFFSET)
      const log = (await logOf(client, OFFSETS_TOPIC)).filter(
        ({ key }) => !PROBES.includes(readKey(key)?.group ?? ''),
      )
      const count = log.filter(({ value }) => value === null).length
      const isCompact = new Set(log.map(({ key }) => key.toString('hex'))).size === log.length
      return isCompact && (!drops || count === 0) ? count : undefined
    },
    4 * KEEP_MS,
  )
  expect('tombstones are left', drops || tombstoneCount > 0)
}
