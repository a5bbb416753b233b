/** Streams groups: one is stable, one is in the middle of a rebalance, and one has lost its member. */
import { setTimeout as sleep } from 'node:timers/promises'

import { committedOffsets, describeGroup } from '#client/admin'
import { eventually } from '../../harness/eventually.ts'
import {
  countingTopology,
  promptStreams,
  streamsJoin,
  StreamThread,
} from '../../harness/streams.ts'
import { withNode } from '../node.ts'
import type { SampleNode } from '../node.ts'
import type { Story } from '../release.ts'

const GROUPS = ['stable', 'rebalancing', 'left']

const pause = () => sleep(10)

/** With an epoch it is a member that goes on, and has missed the answer with its tasks. */
function threadOf({ client }: SampleNode, group: string, name: string, memberEpoch = 0) {
  const topology = memberEpoch === 0 ? countingTopology(group, ['orders']) : null
  return new StreamThread(client, {
    ...streamsJoin(group, name, topology),
    memberEpoch,
    instanceId: name === 'bob' ? 'static-bob' : null,
    rackId: `rack-${name}`,
    userEndpoint: { host: name, port: 80 },
    clientTags: [{ key: 'zone', value: name }],
  })
}

async function write(node: SampleNode): Promise<void> {
  const { cli, client } = node
  await client.createTopic('orders', { partitions: 2 })
  await client.mustWrite('orders', 'tea')
  for (const group of GROUPS) {
    await cli(`config set group ${group} streams.num.standby.replicas=1`)
    await cli(`group reset-offsets ${group} --topic orders --to latest --execute --yes`)
    const ann = await threadOf(node, group, 'ann').work(pause)
    if (group === 'left') {
      await ann.leave()
      continue
    }
    const bob = threadOf(node, group, 'bob')
    // Ann is now told to give up tasks, and has not confirmed that.
    for (const thread of [bob, ann]) await thread.beat()
    if (group === 'stable') await settle(node, group, [ann, bob])
  }
}

async function settle({ client }: SampleNode, group: string, threads: StreamThread[]) {
  await eventually(`a stable group ${group}`, async () => {
    for (const thread of threads) await thread.beat()
    return (await describeGroup(client, group)).state === 'Stable' || undefined
  })
}

async function look({ client }: SampleNode, group: string) {
  const found = await eventually(`the group ${group}`, () => describeGroup(client, group))
  const { kind, state, groupEpoch, assignmentEpoch, topology } = found
  const members = found.members
    .toSorted((a, b) => a.memberId.localeCompare(b.memberId))
    .map(({ memberId, instanceId, epoch, tasks, target }) => ({
      memberId,
      instanceId,
      epoch,
      tasks,
      target: target?.map(({ topic, partition }) => `${topic}:${partition}`),
    }))
  return { kind, state, groupEpoch, assignmentEpoch, topology, members }
}

async function ask(node: SampleNode, group: string): Promise<object> {
  const found = await look(node, group)
  const offsets = await committedOffsets(node.client, group, null)
  // A profile, a setting or a topology that is misread shows as another epoch, or as a refusal.
  const threads = found.members.map((it) => threadOf(node, group, it.memberId, it.epoch ?? 0))
  await settle(node, group, threads.length > 0 ? threads : [threadOf(node, group, 'new')])
  const { groupEpoch, members } = await look(node, group)
  return {
    found,
    offsets: offsets.map((it) => `${it.topic}:${it.partition} ${it.offset}`).sort(),
    later: { groupEpoch, members },
  }
}

export const streamsGroups: Story = {
  since: 9,
  write: (scene) => withNode(scene, promptStreams, write),
  ask: (scene) =>
    withNode(scene, promptStreams, (node) => Promise.all(GROUPS.map((it) => ask(node, it)))),
}
