/**
 * The share group of a queue that is restored whole.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { updateRecord } from '#kafka/coordinator-records/share-state'
import { buildBatch } from '#kafka/records'
import { createTopic, groupOffsets } from '#client/admin'
import { JobQueue } from '#libraries/queue'
import { OLD_ID, RestoreScene } from './restore-topic.fixture.ts'
import type { OldTopic } from './restore-topic.fixture.ts'

const owners = [{ kind: 'queue', name: 'q' }] as const
const idOf = (letter: string): string => letter + OLD_ID.slice(1)

function topicOf(name: string, topicId: string, batches: Buffer[] = [], length = 1): OldTopic {
  return {
    name,
    topicId,
    configs: { 'retention.ms': '-1' },
    partitions: Array.from({ length }, () => ({ batches })),
  }
}

/** The leader of epoch 3 has reported offsets 0, 2, 4 and 5 as finished. Its successor has lost the last. */
function archiveQueue(scene: RestoreScene, sources: Record<string, string> = {}) {
  const jobs = [3, 3, 3, 3, 3, 5, 5].map((leaderEpoch, baseOffset) =>
    buildBatch([{ key: null, value: Buffer.from(String(baseOffset)) }], {
      baseOffset,
      leaderEpoch,
    }),
  )
  const states = [OLD_ID, ...Object.values(sources)].map((topicId) => {
    const finished = topicId === OLD_ID ? [2, 4, 5] : []
    const stateBatches = finished.map((it) => ({
      firstOffset: it,
      lastOffset: it,
      deliveryState: 2,
      deliveryCount: 1,
    }))
    const update = { snapshotEpoch: 0, leaderEpoch: 3, startOffset: 1, stateBatches }
    return updateRecord(
      { groupId: 'q', topicId, partition: 0 },
      { ...update, deliveryCompleteCount: finished.length },
    )
  })
  return scene.archive(
    topicOf('q', OLD_ID, jobs),
    topicOf('q.delayed', idOf('D'), [], 20),
    topicOf('dlq.q', idOf('L')),
    topicOf('__share_group_state', idOf('S'), [buildBatch(states, { leaderEpoch: 0 })]),
    ...Object.entries(sources).map(([name, topicId]) => topicOf(name, topicId, jobs)),
  )
}

function inScene(check: (scene: RestoreScene) => Promise<void>) {
  return (): Promise<void> => {
    const scene = new RestoreScene()
    return scene.run(() => scene.begin(3).then(() => check(scene)))
  }
}

test(
  'exactly the unfinished jobs run, also after an interrupted restore',
  inScene(async (scene) => {
    await archiveQueue(scene)
    const onStart = ({ name }: { name: string }): void => {
      if (name === 'dlq.q') throw new Error('Interrupted')
    }
    await expect(scene.restoreAll([], { owners, onStart })).rejects.toThrow('Interrupted')
    await scene.restoreAll([], { owners })
    const ran: number[] = []
    const queue = await JobQueue.open<number>(scene.newClient(), 'q', { report() {} })
    queue.work(({ value }) => void ran.push(value))
    await scene.sleep(15_000)
    expect([ran, scene.warnings]).toEqual([[1, 3, 5, 6], []])
  }),
)

test(
  'the group gets its place in a topic that it reads, unless that is a new one',
  inScene(async (scene) => {
    const { topicId } = await createTopic(scene.client, { name: 'live' })
    await createTopic(scene.client, { name: 'replaced' })
    await archiveQueue(scene, { live: topicId, replaced: idOf('R'), gone: idOf('G') })
    await scene.restoreAll(['gone'], { owners })
    const offsets = await groupOffsets(scene.client, { group: 'q', kind: 'share' })
    expect(offsets.map((it) => `${it.topic} ${it.offset}`)).toEqual(['gone 1', 'live 1', 'q 1'])
    expect(scene.warnings).toEqual([expect.stringMatching(/topic 'replaced'.* 0 at 1:/)])
  }),
)

test(
  'a shared state from after the point stops the restore before it creates a topic',
  inScene(async (scene) => {
    await createTopic(scene.client, { name: 'q.queue-state' })
    await archiveQueue(scene)
    await expect(scene.restoreAll([], { owners })).rejects.toThrow(
      "'highwater topic delete q.queue-state'",
    )
    await expect(scene.state('q')).rejects.toThrow('UNKNOWN_TOPIC_OR_PARTITION')
  }),
)

test(
  'a point with half of the shared state is passed over',
  inScene(async (scene) => {
    const meta = { 'q.queue-state.meta': idOf('M') }
    const whole = await archiveQueue(scene, { ...meta, 'q.queue-state': idOf('Q') })
    await archiveQueue(scene, meta)
    const restored = await scene.restoreAll([], { owners, dryRun: true })
    expect(restored.map(({ plan }) => plan.point.id)).toEqual(Array(5).fill(whole.id))
  }),
)

test('the state of its share group outlives a power cut right after the restore', () => {
  const scene = new RestoreScene()
  scene.settings = { 'offsets.topic.replication.factor': '3' }
  return scene.run(async () => {
    await scene.begin(3)
    await archiveQueue(scene)
    await scene.restoreAll([], { owners })
    await scene.cutPower()
    const ran: number[] = []
    const queue = await JobQueue.open<number>(scene.newClient(), 'q', { report() {} })
    queue.work(({ value }) => void ran.push(value))
    await scene.sleep(10_000)
    await queue.close()
    expect(ran).toEqual([1, 3, 5, 6])
  })
})
