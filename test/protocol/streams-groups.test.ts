/** What a broker does around the coordinator of a streams group: gate, permissions, internal topics, backup. */
import { expect, test } from 'vitest'
import { SimStore } from '#foundation/simulated'
import { ArchiveReader } from '#storage/archive'
import { loadGroupKinds } from '#broker/coordinators/groups'
import { ClusterClient } from '#client'
import {
  alterConfigs,
  committedOffsets,
  createTopic,
  deleteTopics,
  describeGroup,
  setGroupOffsets,
  updateFeatures,
} from '#client/admin'
import { restoreNode } from '#operations/backup/restore'
import { restoreTopics } from '#operations/backup/topic'
import { readRestoreNode } from '#app/node'
import type { Settings } from '../harness/broker.ts'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { countingTopology, promptStreams, streamsJoin, StreamThread } from '../harness/streams.ts'
import { sourceOf } from '../harness/test-world.ts'
import { QueueWorld } from '../queue/queue-world.fixture.ts'

// Simulated time would pass while a node imports these.
await loadGroupKinds()
await import('../../src/operations/backup/service/archiving.ts')
await import('#operations/backup/service')

const TOPOLOGY = countingTopology('topic', ['topic'])

class Scene extends QueueWorld {
  readonly store = new SimStore(this.io.clock)

  /** The node has the topic `topic`, with two partitions, and creates none by itself. */
  static with(check: (scene: Scene) => Promise<void>, settings: Settings = {}): Promise<void> {
    const scene = new Scene()
    const node = scene.node(1)
    node.openObjectStore = () => Promise.resolve(scene.store.handle(node.process.io.clock))
    return scene.run(async () => {
      await scene.start(1, { ...promptStreams, 'auto.create.topics.enable': 'false', ...settings })
      await createTopic(scene.client(), { name: 'topic', partitions: 2 })
      await check(scene)
    })
  }

  get image() {
    return this.node(1).running.metadata.image
  }

  thread(user?: string, topology = TOPOLOGY): StreamThread {
    return new StreamThread(this.client(user), streamsJoin('group', user ?? 'admin', topology))
  }

  working(): Promise<StreamThread> {
    return this.thread().work(() => this.sleep(100))
  }

  async allow(user: string, ...needs: string[]): Promise<void> {
    await ask(await this.admin(), 'CreateAcls', { creations: needs.map((it) => grant(user, it)) })
    await this.sleep(100)
  }

  /** After a first heartbeat, and the time for the creation that it starts. */
  async statusOf(thread: StreamThread): Promise<string> {
    await thread.beat()
    await this.sleep(500)
    return ((await thread.beat()).status ?? []).map(({ statusDetail }) => statusDetail).join()
  }
}

test('the broker creates the internal topics with their settings, and again if they are deleted', () =>
  Scene.with(async (scene) => {
    const thread = await scene.working()
    const sizes = () =>
      ['topic-repartition', 'topic-changelog'].map(
        (it) => scene.image.topics.byName(it)?.partitions.length,
      )
    expect(sizes()).toEqual([2, 2])
    expect(scene.image.configs.ofTopic('topic-changelog').get('cleanup.policy')).toBe('compact')
    await deleteTopics(scene.client(), [{ name: 'topic-changelog' }])
    await scene.sleep(100)
    await scene.statusOf(thread)
    expect(sizes()).toEqual([2, 2])
  }))

test('a member that may not create them is told so, and holds up no member that may', () =>
  Scene.with(async (scene) => {
    await scene.allow('alice', 'READ GROUP', 'DESCRIBE TOPIC')
    expect(await scene.statusOf(scene.thread('alice'))).toMatch(
      /are missing: topic-changelog, topic-repartition; cannot create topic-repartition and 1 more: .*topic/i,
    )
    expect(scene.image.topics.byName('topic-changelog')).toBeUndefined()
    await scene.allow('bob', 'READ GROUP', 'DESCRIBE TOPIC', 'CREATE TOPIC')
    expect(await scene.statusOf(scene.thread('bob'))).toBe('')
  }))

test('a failed creation is tried again after two heartbeat intervals, and not before', () =>
  Scene.with(async (scene) => {
    await scene.allow('alice', 'READ GROUP', 'DESCRIBE TOPIC')
    const thread = scene.thread('alice')
    await scene.statusOf(thread)
    await scene.allow('alice', 'CREATE TOPIC')
    await scene.sleep(8_000)
    expect(await scene.statusOf(thread)).toContain('cannot create')
    await scene.sleep(2_000)
    expect(await scene.statusOf(thread)).toBe('')
  }))

test("the controller's refusal of an internal topic reaches the member", () =>
  Scene.with(async (scene) => {
    const thread = scene.thread(undefined, countingTopology('topic', ['topic'], 3))
    expect(await scene.statusOf(thread)).toMatch(/cannot create .*replica/i)
  }))

test.for(['__consumer_offsets', 'no spaces', ''])(
  "a topology with the topic '%s' is refused",
  (name) =>
    Scene.with(async (scene) => {
      await scene.allow('alice', 'READ GROUP')
      const thread = scene.thread('alice', countingTopology('topic', [name]))
      await expect(thread.beat()).rejects.toMatchObject({ errorCode: 130 })
    }),
)

test('a group is described only to those who may see all its topics', () =>
  Scene.with(async (scene) => {
    await scene.working()
    await scene.allow('alice', 'DESCRIBE GROUP')
    const errors = async () =>
      errorsIn(await ask(await scene.user('alice'), 'StreamsGroupDescribe'))
    expect(await errors()).toEqual([29])
    await scene.allow('alice', 'DESCRIBE TOPIC')
    expect(await errors()).toEqual([])
    const update = await ask(await scene.admin(), 'StreamsGroupTopologyDescriptionUpdate')
    expect(errorsIn(update)).toEqual([35])
  }))

test('streams.version turns streams groups off and on, and a group stays meanwhile', () =>
  Scene.with(async (scene) => {
    const thread = await scene.working()
    const change = async (level: number, type: 'upgrade' | 'safe downgrade') => {
      await updateFeatures(scene.client(), [{ name: 'streams.version', level }], type, false)
      await scene.sleep(100)
    }
    await change(0, 'safe downgrade')
    await expect(thread.beat()).rejects.toThrow('highwater feature upgrade streams.version=1')
    expect(await describeGroup(scene.client(), 'group')).toMatchObject({ isServed: false })
    await change(1, 'upgrade')
    expect((await thread.beat()).status).toEqual([])
  }))

const BACKUP = { 'backup.url': 's3://bucket/x', 'backup.interval.ms': '1000' }

/** A point at which the group has an offset, a setting and a member. */
async function backUp(scene: Scene) {
  const group = { group: 'group', kind: 'classic' } as const
  await setGroupOffsets(scene.client(), group, [{ topic: 'topic', partition: 0, offset: 0 }])
  const standbys = [{ name: 'streams.num.standby.replicas', value: '1' }]
  await alterConfigs(scene.client(), { kind: 'group', name: 'group' }, standbys, false)
  const thread = await scene.working()
  await scene.sleep(3_000)
  const reader = await ArchiveReader.open(scene.io, scene.store, {})
  return { thread, reader, pointId: (await reader.choose({})).point.id }
}

test('a restored cluster has the group with its topology, offsets and settings', () =>
  Scene.with(async (scene) => {
    const { reader, pointId } = await backUp(scene)
    const node = scene.node(2)
    const source = sourceOf({
      listeners: 'PLAINTEXT://m2:9092',
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
    })
    await restoreNode(node.io, reader, { pointId, node: readRestoreNode([source]) })
    await node.launch(source)
    const client = new ClusterClient(scene.clientIo, [{ host: 'm2', port: 9092 }], 30_000, 'test')
    expect(await committedOffsets(client, 'group', null)).toMatchObject([{ topic: 'topic' }])
    const thread = new StreamThread(client, streamsJoin('group', 'new', TOPOLOGY))
    // The member of the old cluster keeps its share until its session ends.
    await thread.beat()
    await scene.sleep(2_000)
    expect((await thread.beat()).status).toEqual([])
    const { members, topology } = await describeGroup(client, 'group')
    expect(topology?.subtopologies).toHaveLength(2)
    expect(members.find((it) => it.memberId === 'new')?.tasks?.standby).toHaveLength(1)
    await scene.sleep(30_000)
    await thread.beat()
    await scene.sleep(20_000)
    await thread.work(() => scene.sleep(500))
    expect((await describeGroup(client, 'group')).members).toHaveLength(1)
  }, BACKUP))

test('a group gets no task while a source topic is restored, and then finds its offsets', () =>
  Scene.with(async (scene) => {
    const { thread, reader, pointId } = await backUp(scene)
    await deleteTopics(scene.client(), [{ name: 'topic' }])
    await scene.sleep(100)
    expect((await thread.beat()).activeTasks).toEqual([])
    let isRestored = false
    const options = { pointId, onWarning() {} }
    const restoring = restoreTopics(scene.client(), reader, ['topic'], options)
    void restoring.finally(() => (isRestored = true))
    const statuses = new Set<string | undefined>()
    for (let count = 0; count < 10_000; count++) {
      const { activeTasks, status } = await thread.beat()
      statuses.add(status?.[0]?.statusDetail)
      if (activeTasks?.length) break
      await scene.sleep(isRestored ? 100 : 1)
    }
    expect(await committedOffsets(scene.client(), 'group', null)).toMatchObject([
      { topic: 'topic' },
    ])
    expect([...statuses]).toContain('Topics are being restored from a backup: topic')
    await restoring
    expect(await scene.statusOf(thread)).toBe('')
  }, BACKUP))
