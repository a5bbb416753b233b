/** @module-tag ci */
import { describe, expect, it } from 'vitest'
import { present } from '#foundation/base'
import { offsetCommitRecord } from '#kafka/coordinator-records'
import { buildBatch, buildEndTransactionMarker } from '#kafka/records'
import { verifyLogDir } from '#storage/log'
import { formatDirectories } from '#broker/quorum'
import { ClusterClient } from '#client'
import { alterConfigs, committedOffsets } from '#client/admin'
import { logNameOf } from '../../../src/operations/backup/names.ts'
import type { RestoreOptions } from '../../../src/operations/backup/restore/options.ts'
import { sourceOf } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'
import {
  ALONE,
  clusterOf,
  fetchFrom,
  OLD_CLUSTER,
  OLD_EPOCH,
  Scene,
  topicIdOf,
} from './restoring.fixture.ts'

const DAY_MS = 86_400_000
const BOTH = 'broker,controller'
const UNFINISHED = 'a restore from a backup has begun here and is not complete'

function clientOf({ world }: Scene): ClusterClient {
  const io = { ...world.io, fetchJson: () => Promise.reject(new Error('No HTTP')) }
  return new ClusterClient(io, [{ host: 'm1', port: 9092 }], 10_000, 'test')
}

/** As an operator does it: the first node decides, and the others are told. */
async function restoreAll(
  scene: Scene,
  nodes: readonly Settings[],
  options: RestoreOptions = {},
  ofOthers = {},
) {
  const [first = {}, ...others] = nodes
  const report = await scene.restore(1, first, options)
  const { clusterId, brokers, point } = report
  for (const [index, settings] of others.entries()) {
    await scene.restore(index + 2, settings, { clusterId, brokers, pointId: point.id, ...ofOthers })
  }
  return report
}

describe('a restored node', () => {
  it('serves transactions, holes and trimmed logs without recovering anything', async () => {
    const scene = new Scene()
    const inTxn = (offset: number, producerId: number) =>
      scene.batch(offset, { producerId, producerEpoch: 0, baseSequence: 0, transactional: true })
    const abort = buildEndTransactionMarker(
      { commit: false, coordinatorEpoch: OLD_EPOCH, producerId: 5, producerEpoch: 0 },
      { baseOffset: 2, leaderEpoch: OLD_EPOCH, timestampMs: scene.nowMs },
    )
    const many = Array.from({ length: 200 }, (_, offset) => scene.batch(offset))
    await scene.archive({
      txn: { batches: [scene.batch(0), inTxn(1, 5), abort, inTxn(3, 6)] },
      compacted: {
        batches: [scene.batch(3), scene.batch(6)],
        end: 10,
        configs: { 'cleanup.policy': 'compact' },
      },
      gap: { batches: [scene.batch(0), scene.batch(5)] },
      trimmed: { batches: [scene.batch(0), scene.batch(1), scene.batch(2)], start: 2 },
      emptied: { batches: [], start: 40 },
      unused: { batches: [] },
      rolled: {
        batches: many,
        configs: { 'internal.segment.bytes': '10000', 'index.interval.bytes': '1' },
      },
    })
    await scene.restore(1, ALONE)
    const { io, disk } = scene.world.node(1)
    expect(disk.list('/data/rolled-0').filter(({ name }) => name.endsWith('.log'))).toHaveLength(2)
    const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
    await scene.world.run(async () => {
      for await (const { file } of verifyLogDir(io.disk, '/data', totals))
        expect(file).toContain('__cluster_metadata')
    })
    expect(totals.batches).toBe(210)

    await scene.start(ALONE)
    expect(await fetchFrom(scene, 1, 'txn')).toMatchObject({
      offsets: [0, 1, 2],
      highWatermark: 4,
      lastStableOffset: 3,
      abortedTransactions: [{ producerId: 5, firstOffset: 1 }],
    })
    const compacted = { offsets: [3, 6, 9], logStartOffset: 0, highWatermark: 10 }
    expect(await fetchFrom(scene, 1, 'compacted')).toMatchObject(compacted)
    expect(await fetchFrom(scene, 1, 'gap')).toMatchObject({ offsets: [0, 5] })
    expect(await fetchFrom(scene, 1, 'trimmed', 2)).toMatchObject({
      offsets: [2],
      logStartOffset: 2,
    })
    expect(await fetchFrom(scene, 1, 'emptied', 40)).toMatchObject({
      logStartOffset: 40,
      highWatermark: 40,
    })
    expect(await fetchFrom(scene, 1, 'unused')).toMatchObject({ errorCode: 0, highWatermark: 0 })
    expect((await fetchFrom(scene, 1, 'rolled', 190)).offsets).toHaveLength(10)
    expect(scene.world.log.filter((line) => /log\.recover/.test(line))).toEqual([])
    expect(scene.complaints).toEqual([])
  })

  it('does not begin again with the restored metadata if it loses its metadata log', async () => {
    const scene = new Scene()
    await scene.archive({ t: { batches: [scene.batch(0)] } })
    await scene.restore(1, ALONE)
    const node = await scene.start(ALONE)
    await scene.world.run(() => node.running.stop())
    node.disk.removeTree('/data/__cluster_metadata-0')
    await expect(scene.start(ALONE)).rejects.toThrow('Cannot start as a new cluster')
  })

  it('does not start for the first time without one of its log dirs', async () => {
    const scene = new Scene()
    await scene.archive({ a: { batches: [scene.batch(0)] }, b: { batches: [scene.batch(0)] } })
    await scene.restore(1, { ...ALONE, 'log.dirs': '/x,/y' })
    await expect(scene.start({ ...ALONE, 'log.dirs': '/x' })).rejects.toThrow(
      'a restore has written 2 directories of this node, but it has only /x',
    )
  })

  it('keeps the records and group offsets of a month-old point for one full period', async () => {
    const scene = new Scene()
    const timeMs = scene.nowMs - 30 * DAY_MS
    const commit = offsetCommitRecord('g', 't', 0, {
      offset: 1,
      leaderEpoch: OLD_EPOCH,
      metadata: '',
      topicId: topicIdOf('t'),
      commitTimestampMs: timeMs,
      expireTimestampMs: -1,
    })
    const commits = buildBatch([commit], { leaderEpoch: OLD_EPOCH, timestampMs: timeMs })
    await scene.archive(
      {
        t: { batches: [scene.batch(0, { timestampMs: timeMs })] },
        __consumer_offsets: { batches: [commits], configs: { 'cleanup.policy': 'compact' } },
      },
      { timeMs },
    )
    await scene.restore(1, ALONE)
    await scene.start({
      ...ALONE,
      'log.retention.ms': '60000',
      'log.retention.check.interval.ms': '500',
      'offsets.retention.minutes': '1',
      'offsets.retention.check.interval.ms': '500',
    })
    const keptAfter = async (delayMs: number) => {
      await scene.world.run(() => scene.world.sleep(delayMs), 2 * delayMs)
      const offsets = await scene.world.run(() => committedOffsets(clientOf(scene), 'g', null))
      const { logStartOffset } = await fetchFrom(scene, 1, 't', 1)
      return { records: 1 - logStartOffset, offsets: offsets.length }
    }
    expect(await keptAfter(45_000)).toEqual({ records: 1, offsets: 1 })
    expect(await keptAfter(20_000)).toEqual({ records: 0, offsets: 0 })
  })

  it('can suspend retention', async () => {
    const scene = new Scene()
    await scene.archive({ t: { batches: [scene.batch(0)], configs: { 'retention.ms': '1000' } } })
    await scene.restore(1, ALONE, { suspendsRetention: true })
    await scene.start({ ...ALONE, 'log.retention.check.interval.ms': '500' })
    await scene.world.run(() => scene.world.sleep(2000))
    expect(await fetchFrom(scene, 1, 't')).toMatchObject({ offsets: [0] })
    await scene.world.run(async () => {
      const client = clientOf(scene)
      const resumed = [{ name: 'retention.suspended', value: null }]
      await alterConfigs(client, { kind: 'broker', name: '' }, resumed, false)
      await scene.world.sleep(2000)
    })
    expect(await fetchFrom(scene, 1, 't', 1)).toMatchObject({ logStartOffset: 1 })
  })
})

describe('a restored cluster', () => {
  it('has equal replicas, on brokers with several log dirs and a controller of its own', async () => {
    const scene = new Scene()
    const batches = [scene.batch(0), scene.batch(4)]
    const configs = { 'cleanup.policy': 'compact', 'min.insync.replicas': '3' }
    await scene.archive({ a: { batches, end: 6, configs }, b: { batches } })
    const dirs = { 'log.dirs': '/x,/y', 'metadata.log.dir': '/meta' }
    const nodes = clusterOf('controller', 'broker', 'broker').map((it) => ({ ...it, ...dirs }))
    await expect(scene.restore(1, nodes[0] ?? {})).rejects.toThrow('name them all with --brokers')
    const report = await restoreAll(scene, nodes, { brokers: [{ id: 2 }, { id: 3 }] })
    expect(report.warnings).toEqual([expect.stringContaining('replication factor falls to 2')])
    expect(scene.world.node(2).files('/x/a-0')).toEqual(scene.world.node(3).files('/x/a-0'))
    expect(scene.world.node(2).disk.exists('/y/b-0')).toBe(true)

    const { image } = (await scene.start(...nodes)).running.metadata
    const { isr, leader } = present(image.topics.byName('a')?.partitions[0], 'It is there')
    expect(isr.toSorted((x, y) => x - y)).toEqual([2, 3])
    expect(image.configs.ofTopic('a').get('min.insync.replicas')).toBe('2')
    expect(await fetchFrom(scene, leader, 'a')).toMatchObject({ offsets: [0, 4, 5] })
    expect(scene.complaints).toEqual([])
  })

  it('refuses a broker that was formatted instead of restored', async () => {
    const scene = new Scene()
    await scene.archive({ t: { batches: [scene.batch(0)] } })
    const [controller = {}, broker = {}] = clusterOf('controller', 'broker')
    const { clusterId } = await scene.restore(1, controller, { brokers: [{ id: 2 }] })
    const format = { clusterId, nodeId: 2, dirs: ['/data'], metadataLogDir: '/data' }
    const { world } = scene
    await world.run(() =>
      formatDirectories(world.node(2).io, { ...format, standalone: null, ignoreFormatted: false }),
    )
    await expect(scene.start(controller, broker)).rejects.toThrow('which is not restored')
  })

  it('may have a dynamic quorum', async () => {
    const scene = new Scene()
    await scene.archive({ t: { batches: [scene.batch(0)] } })
    const dynamic = {
      'controller.quorum.voters': '',
      'controller.quorum.bootstrap.servers': 'm1:9093',
    }
    const nodes = clusterOf(BOTH, BOTH).map((it) => ({ ...it, ...dynamic }))
    await restoreAll(
      scene,
      nodes,
      { standalone: true, brokers: [{ id: 1 }, { id: 2 }] },
      { noInitialControllers: true },
    )
    const { image } = (await scene.start(...nodes)).running.metadata
    const { isr, leader } = present(image.topics.byName('t')?.partitions[0], 'It is there')
    expect(isr).toHaveLength(2)
    expect(await fetchFrom(scene, leader, 't')).toMatchObject({ offsets: [0] })
  })

  it('cannot mix points, layouts or the old id', async () => {
    const scene = new Scene()
    const pointId = await scene.archive({ t: { batches: [scene.batch(0)] } })
    const [first = {}, second = {}] = clusterOf(BOTH, BOTH, BOTH)
    const { clusterId } = await scene.restore(1, first)
    expect(clusterId).not.toBe(OLD_CLUSTER)
    await scene.archive({ t: { batches: [scene.batch(0), scene.batch(1)] } })
    for (const options of [
      { clusterId },
      { clusterId, pointId, brokers: [{ id: 1 }, { id: 2 }] },
      { clusterId, pointId, suspendsRetention: true },
      { clusterId: OLD_CLUSTER, pointId },
    ]) {
      await expect(scene.restore(2, second, options)).rejects.toThrow('Cannot use --cluster-id')
    }
    expect(await scene.restore(2, second, { clusterId, pointId })).toMatchObject({ clusterId })
  })
})

describe('a restore', () => {
  it('takes no point after the time, and tells of gaps and of newer inexact points', async () => {
    const scene = new Scene()
    const topics = { t: { batches: [scene.batch(0), scene.batch(5)] } }
    const log = logNameOf({ topic: 't', topicId: topicIdOf('t'), partition: 0 })
    const timeMs = scene.nowMs
    const id = await scene.archive(topics, {
      timeMs,
      gaps: [{ log, offset: 1, offsetEnd: 5, noticedMs: timeMs }],
    })
    await scene.archive(topics, { timeMs: timeMs + 1, doubts: ['A leader was gone'] })
    await scene.archive(topics, { timeMs: timeMs + 2 })
    const wish = { timeMs: timeMs + 1, isDryRun: true }
    const { point, warnings } = await scene.restore(1, ALONE, wish)
    expect(point.id).toBe(id)
    expect(warnings.join()).toMatch(/newer point.*inexact.*offsets 1 to 4 of t-0/)
    const inexact = await scene.restore(1, ALONE, { ...wish, mayBeInexact: true })
    expect(inexact.warnings[0]).toContain('A leader was gone')
  })

  it('never overwrites, and takes lost+found for no data', async () => {
    const scene = new Scene()
    const pointId = await scene.archive({ t: { batches: [scene.batch(0)] } })
    const node = scene.world.node(1)
    const settings = { ...ALONE, 'log.dirs': '/x,/y' }
    node.disk.makeDirectory('/x/lost+found')
    node.disk.makeDirectory('/y/t-0')
    await expect(scene.restore(1, settings)).rejects.toThrow('Cannot restore into /y: it holds t-0')
    expect(node.disk.list('/x')).toHaveLength(1)
    node.disk.removeTree('/y')
    await scene.restore(1, settings)
    const files = node.files('/x')
    const newer = await scene.archive({ t: { batches: [] } })
    await expect(scene.restore(1, settings, { pointId: newer })).rejects.toThrow(
      'holds another restore',
    )
    expect(await scene.restore(1, settings)).toMatchObject({
      found: 'finished',
      point: { id: pointId },
    })
    expect(node.files('/x')).toEqual(files)
    await scene.start(settings)
    await expect(scene.restore(1, settings)).rejects.toThrow('never overwrites')
  })

  it.each(['../live/orders', '__cluster_metadata'])(
    'makes no path of the name %s',
    async (name) => {
      const scene = new Scene()
      await scene.archive({ [name]: { batches: [scene.batch(0)] } })
      await expect(scene.restore(1, ALONE)).rejects.toThrow('is no name of a topic')
      expect(scene.world.node(1).disk.exists('/data')).toBe(false)
    },
  )

  it('removes nothing if Apache Kafka has run on what it left unfinished', async () => {
    const scene = new Scene()
    await scene.archive({ t: { batches: [scene.batch(0)] } })
    await scene.restore(1, ALONE)
    const { disk } = scene.world.node(1)
    disk.rename('/data/highwater.restored', '/data/highwater.restoring')
    disk.makeDirectory('/data/__cluster_metadata-0')
    disk.writeFile('/data/__cluster_metadata-0/quorum-state', Buffer.from('{}'))
    await expect(scene.restore(1, ALONE)).rejects.toThrow('a node has run on it')
  })

  it.each(['damaged', 'missing'])(
    'names an object that is %s, and its directory does not start',
    async (fault) => {
      const scene = new Scene()
      const whole = await scene.archive({ t: { batches: [scene.batch(0)] } })
      await scene.archive({ other: { batches: [scene.batch(0)] } })
      const pack = present(scene.store.keys('packs/').at(-1), 'a pack')
      const onPlan = (): void =>
        fault === 'damaged' ? scene.store.flip(pack, 20) : scene.store.drop(pack)
      await expect(scene.restore(1, ALONE, { onPlan })).rejects.toThrow(`${pack} is ${fault}`)
      await expect(scene.start(ALONE)).rejects.toThrow(UNFINISHED)
      const { io, disk } = scene.world.node(1)
      const format = {
        clusterId: OLD_CLUSTER,
        nodeId: 1,
        dirs: ['/data'],
        metadataLogDir: '/data',
        standalone: null,
        ignoreFormatted: true,
      }
      await expect(formatDirectories(io, format)).rejects.toThrow(UNFINISHED)

      disk.writeFile('/data/notes-1', Buffer.from('mine'))
      await scene.restore(1, ALONE, { pointId: whole })
      expect(['notes-1', 'other-0', 't-0'].map((name) => disk.exists(`/data/${name}`))).toEqual([
        true,
        false,
        true,
      ])
    },
  )

  it('can be run again after a power cut at any step, and starts only when it is whole', async () => {
    const scene = new Scene()
    const batch = scene.batch(0)
    await scene.archive({ t: { batches: [batch] } })
    const settings = { ...ALONE, 'metadata.log.dir': '/meta' }
    const found = new Set<string>()
    for (let nth = 1; nth < 100; nth++) {
      let isDone = false
      const node = scene.world.node(nth)
      const effect = { kind: 'powerCut', when: 'after' } as const
      const operations = ['rename', 'sync', 'syncDirectory'] as const
      const disarm = node.machine.volume.inject({ nth, operations, effect })
      const process = node.machine.process('restore')
      void scene.restoreOn(process.io, settings).then(() => (isDone = true))
      await scene.world.world.run({ forMs: 60_000, until: () => isDone || process.isDead })
      disarm()
      node.machine.powerCut()
      node.machine.powerOn()

      const { io } = node.machine.process('again')
      const isMarked = ['/data', '/meta'].some((dir) =>
        io.disk.exists(`${dir}/highwater.restoring`),
      )
      if (isMarked)
        await expect(scene.world.run(() => node.launch(sourceOf(settings)))).rejects.toThrow(
          UNFINISHED,
        )
      const report = await scene.world.run(() => scene.restoreOn(io, settings))
      found.add(report.found)
      if (isDone) expect(report.found).toBe('finished')
      node.machine.powerCut()
      node.machine.powerOn()
      const { disk } = node.machine.process('look').io
      expect(disk.readFile('/data/t-0/00000000000000000000.log'), `step ${nth}`).toEqual(batch)
      expect(String(disk.readFile('/data/replication-offset-checkpoint'))).toContain('t 0 1')
      expect(
        disk.exists('/meta/meta.properties') && !disk.exists('/meta/highwater.restoring'),
      ).toBe(true)
      if (isDone) break
    }
    expect([...found]).toEqual(['nothing', 'unfinished', 'finished'])
  })
})
