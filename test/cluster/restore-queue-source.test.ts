/**
 * A queue whose `topic` comes back from a backup: alone, as a log, or with the whole cluster.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { SimStore } from '#foundation/simulated'
import { patternTypes } from '#kafka/security/acls'
import { ArchiveReader } from '#storage/archive'
import { ClusterClient } from '#client'
import { createTopic, deleteTopics } from '#client/admin'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { restoreNode } from '#operations/backup/restore'
import { restoreTopics } from '#operations/backup/topic'
import type { RestoreTopicOptions } from '#operations/backup/topic'
import { readRestoreNode } from '#app/node'
import { deleteQueue } from '../../src/libraries/queue/admin/queues.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { sourceOf } from '../harness/test-world.ts'
import { QueueWorld } from '../queue/queue-world.fixture.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { restorePermissions } from '../replicated-log/permissions-world.fixture.ts'

// Simulated time would pass while a node imports these.
await import('../../src/operations/backup/service/archiving.ts')
await import('#operations/backup/service')

const BACKUP = { 'backup.url': 's3://bucket/x', 'backup.interval.ms': '1000' }
const LOG = { owners: [{ kind: 'log', name: 'shop' }] } as const
const TOPICS = ['shop', 'shop.meta']

class Scene extends QueueWorld {
  readonly warnings: string[] = []
  #nodeId = 1
  /** Of the newest cluster. */
  #store = this.#newStore()

  static with(check: (scene: Scene) => Promise<void>): Promise<void> {
    const scene = new Scene()
    return scene.run(() => scene.start(1, BACKUP).then(() => check(scene)))
  }

  override client(user?: string): ClusterClient {
    if (this.#nodeId === 1) return super.client(user)
    const brokers = [{ host: `m${this.#nodeId}`, port: 9092 }]
    return new ClusterClient(this.clientIo, brokers, 30_000, 'test')
  }

  async commit(...items: string[]): Promise<void> {
    await using shop = await ReplicatedMachine.open(this.client(), 'shop', {
      ...LIST,
      onEvent() {},
    })
    for (const item of items) await shop.commit(item)
  }

  /** Runs the waiting jobs, and resolves with their ids by value. */
  async work(): Promise<Record<string, string>> {
    const ids: Record<string, string> = {}
    await using queue = await this.open<string>('q', { topic: 'shop', allowRetention: true })
    queue.work(({ id, value }) => void (ids[value] = id))
    await this.sleep(7_000)
    return ids
  }

  async point() {
    await this.sleep(3_000)
    const reader = await ArchiveReader.open(this.io, this.#store, {})
    return { reader, pointId: (await reader.choose({})).point.id }
  }

  /** At the point, the jobs `a` and `b` are finished and `c` waits. The reader `ledger` has passed `a`. */
  async loseLog({ keepsWorker = false } = {}) {
    await this.commit('a', 'b')
    {
      await using shop = await ReplicatedMachine.open(this.client(), 'shop', LIST)
      const ledger = await shop.openReader('ledger')
      await ledger.changes().next()
      ledger.ack(0)
    }
    await this.work()
    await this.commit('c')
    const { reader, pointId } = await this.point()
    const queue = await this.open('q', { topic: 'shop' })
    if (keepsWorker) queue.work(() => {})
    else await queue.close()
    await this.sleep(1_000)
    await deleteTopics(
      this.client(),
      TOPICS.map((name) => ({ name })),
    )
    await this.sleep(1_000)
    const onWarning = (message: string): void => void this.warnings.push(message)
    const restore = (options: Partial<RestoreTopicOptions>, user?: string) =>
      restoreTopics(this.client(user), reader, options.owners ? [] : TOPICS, {
        pointId,
        onWarning,
        ...options,
      })
    return { restore, queue }
  }

  async restoreCluster({ reader, pointId }: { reader: ArchiveReader; pointId: string }) {
    const node = this.node(++this.#nodeId)
    this.#store = this.#newStore()
    const source = sourceOf({
      ...BACKUP,
      listeners: `PLAINTEXT://m${node.id}:9092`,
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
    })
    await restoreNode(node.io, reader, { pointId, node: readRestoreNode([source]) })
    await node.launch(source)
  }

  #newStore(): SimStore {
    const [store, node] = [new SimStore(this.io.clock), this.node(this.#nodeId)]
    node.openObjectStore = () => Promise.resolve(store.handle(node.process.io.clock))
    return store
  }
}

test.for([
  ['--log', LOG, false],
  ['--log, when the queue was deleted too', LOG, true],
  ['--topic', {}, false],
] as const)('no job that was finished at the point runs again after %s', ([, options, isDeleted]) =>
  Scene.with(async (scene) => {
    const { restore } = await scene.loseLog()
    if (isDeleted) await deleteQueue(scene.client(), layoutOf('q'))
    await restore(options)
    await scene.commit('d')
    expect([Object.keys(await scene.work()), scene.warnings]).toEqual([['c', 'd'], []])
  }),
)

test('cancelled jobs with generated ids stay cancelled when their queue is restored', () =>
  Scene.with(async (scene) => {
    const queue = await scene.open<string>('q')
    // The record of a running job keeps those after it from being deleted.
    const { client, kill } = scene.program()
    let hasStarted = false
    await queue.add('running')
    ;(await scene.open('q', {}, client)).work(() => new Promise(() => (hasStarted = true)))
    await scene.until(() => hasStarted)
    for (const delayMs of [0, 1_000]) await queue.add('emptied', { delayMs })
    expect(await queue.cancelAll()).toBe(2)
    await scene.produce('q', '"of another producer"')
    for await (const { id } of queue.jobs('waiting')) expect(await queue.cancel(id)).toBe(true)
    await queue.add('kept')
    const { reader, pointId } = await scene.point()
    kill()
    await queue.close()
    await scene.sleep(50_000)
    await deleteQueue(scene.client(), layoutOf('q'))
    await scene.sleep(1_000)

    await restoreTopics(scene.client(), reader, [], {
      pointId,
      owners: [{ kind: 'queue', name: 'q' }],
    })
    const [restored, ran] = [await scene.open<string>('q'), [] as string[]]
    expect(await restored.counts()).toEqual({ waiting: 2, delayed: 0, dead: 0 })
    restored.work(({ value }) => void ran.push(value))
    await scene.sleep(7_000)
    expect(ran.sort()).toEqual(['kept', 'running'])
  }))

test('a log is not restored while its queue has workers, and then the plan names each place', () =>
  Scene.with(async (scene) => {
    const { restore, queue } = await scene.loseLog({ keepsWorker: true })
    await expect(restore(LOG)).rejects.toThrow("queue 'q' reads it, and has workers")
    await restore({ dryRun: true })
    expect(scene.warnings).toEqual([expect.stringMatching(/it has members.*again, under new ids/)])
    await queue.close()
    expect(await restore({ ...LOG, dryRun: true })).toMatchObject([
      { isResumed: false, shareGroups: [{ group: 'q', places: [{ partition: 0, offset: 2 }] }] },
      { readers: [{ name: 'ledger', offset: 1, lag: 2 }, { name: 'queue:q' }] },
    ])
  }))

test.for([[], ['DESCRIBE GROUP q']])(
  'a user who may not move the queue gets the log back, and a warning (%#)',
  (more) =>
    Scene.with(async (scene) => {
      const { restore } = await scene.loseLog()
      const creations = [...restorePermissions('shop'), ...more].map((permission) =>
        grant('alice', permission, {
          resourceName: permission.split(' ')[2],
          resourcePatternType: patternTypes.LITERAL,
        }),
      )
      await ask(await scene.admin(), 'CreateAcls', { creations })
      await scene.sleep(100)
      await restore(LOG, 'alice')
      expect(scene.warnings).toEqual([expect.stringMatching(/READ on the group.* 0 at 2:/)])
      await scene.commit('d')
    }),
)

test('a restored cluster keeps the generated ids of its jobs, and gives none to another job', () =>
  Scene.with(async (scene) => {
    const { topicId } = await createTopic(scene.client(), { name: 'shop' })
    await scene.produce('shop', '"kept"')
    let point = await scene.point()
    const ids = new Set<string | undefined>()
    // The last two restores are of one point of a restored cluster, and get the same leader epoch.
    for (const round of [0, 1, 2, 3]) {
      if (round > 0) await scene.restoreCluster(point)
      if (round === 1) point = await scene.point()
      await scene.produce('shop', '"new"')
      const ran = await scene.work()
      expect(ran['kept']).toBe(`${topicId}-0@0`)
      ids.add(ran['new'] ?? expect.unreachable())
    }
    expect(ids.size).toBe(4)

    await scene.produce('q', '"foreign"')
    await using queue = await scene.open('q')
    const listed: string[] = []
    for await (const { id } of queue.jobs('waiting')) listed.push(id)
    expect(listed).toHaveLength(1)
    expect(Object.values(await scene.work())).toEqual(listed)
  }))
