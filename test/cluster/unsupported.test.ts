/** Nodes that meet levels, records and topics which other software has written, in the simulator. */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import { directoryIds, encodeRecord, metadataRecord } from '#kafka/metadata'
import { buildBatch, offsetEndOf, wholeBatches } from '#kafka/records'
import { formatDirectories } from '#broker/quorum'
import type { RunningNode } from '#app/node'
import { SupportCheck } from '../../src/app/node/cluster/support-check.ts'
import { singleNodeSettings } from '../harness/broker.ts'
import type { Settings } from '../harness/broker.ts'
import { ask, errorsIn, valuesIn } from '../harness/permissions/requests.ts'
import type { Fields } from '../harness/permissions/requests.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

const FIRST_SEGMENT = '00000000000000000000.log'
const METADATA_SEGMENT = `/data/__cluster_metadata-0/${FIRST_SEGMENT}`
/** The last version in which Produce names its topics. */
const BY_NAME = 12
const STORAGE_ERROR = 56

const level = (name: string, featureLevel: number): Buffer =>
  encodeRecord(metadataRecord('featureLevel', { name, featureLevel }), 30)

const setting = (name: string, value: string | null): Buffer =>
  encodeRecord(
    metadataRecord('config', { resourceType: 2, resourceName: 'topic', name, value }),
    30,
  )

/** Node 1 is the only voter. */
class Scene extends TestWorld {
  start(id: number, roles = id === 1 ? 'broker,controller' : 'broker'): Promise<RunningNode> {
    const listeners = { broker: `PLAINTEXT://m${id}:9092`, controller: `CONTROLLER://m${id}:9093` }
    const source = sourceOf({
      ...singleNodeSettings,
      'node.id': String(id),
      'process.roles': roles,
      listeners: roles.replace(/\w+/g, (role) => listeners[role as keyof typeof listeners]),
      'controller.listener.names': 'CONTROLLER',
      ...(id === 1
        ? { 'controller.quorum.voters': '1@m1:9093' }
        : { 'controller.quorum.bootstrap.servers': 'm1:9093' }),
      'log.flush.journal.bytes': '0',
      'log.retention.check.interval.ms': '10000',
    })
    return this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }

  /** Formats a node's disk as for a cluster with this metadata.version. */
  async format(nodeId: number, metadataVersion = 30): Promise<void> {
    await formatDirectories(this.node(nodeId).io, {
      clusterId: CLUSTER_ID,
      nodeId,
      dirs: ['/data'],
      metadataLogDir: '/data',
      standalone: null,
      features: new Map([['metadata.version', metadataVersion]]),
      records: [],
      ignoreFormatted: false,
    })
  }

  /** The error codes of one request. */
  async errors(id: number, api: string, fields: Fields = {}): Promise<number[]> {
    const connection = await this.connectTo(id)
    const all = { validateOnly: false, transactionalId: null, timeoutMs: 20_000, ...fields }
    const answer = await ask(connection, api, all, BY_NAME)
    connection.close()
    return errorsIn(answer)
  }

  /** Leaves node 1 stopped, with one record in `topic`. */
  async fill(): Promise<void> {
    const node = await this.start(1)
    expect(await this.errors(1, 'CreateTopics')).toEqual([])
    expect(await this.errors(1, 'Produce')).toEqual([])
    await node.stop()
  }

  /** Appends records to the metadata log of node 1, which is stopped, as other software would. */
  write(...values: Buffer[]): void {
    const { disk } = this.node(1)
    const before = disk.readFile(METADATA_SEGMENT)
    const last = present([...wholeBatches(before)].at(-1), 'The metadata log is empty')
    const place = { baseOffset: offsetEndOf(last), leaderEpoch: last.leaderEpoch }
    const records = values.map((value) => ({ key: null, value }))
    disk.writeFile(METADATA_SEGMENT, Buffer.concat([before, buildBatch(records, place)]))
  }

  /** The content of every file in the log dir, by path. */
  files(id: number): Record<string, string> {
    const files = [...this.node(id).files('/data')]
    return Object.fromEntries(files.map(([path, it]) => [`/data/${path}`, it.toString('base64')]))
  }

  lines(event: string): string[] {
    return this.log.filter((line) => line.includes(` ${event}: `))
  }
}

function scenario(name: string, body: (scene: Scene) => Promise<void>): void {
  test(name, () => {
    const scene = new Scene()
    return scene.run(() => body(scene), 3_600_000)
  })
}

/** Node 1 as a controller of a later release, which accepts every level. Start it first. */
class NewerController {
  readonly #scene: Scene
  #node: RunningNode | null = null
  #isStarting = false

  constructor(scene: Scene) {
    this.#scene = scene
    const isNewer = new WeakMap<SupportCheck, boolean>()
    const isStarting = (): boolean => this.#isStarting
    const refusalOf = Reflect.get(SupportCheck.prototype, 'refusalOf')
    vi.spyOn(SupportCheck.prototype, 'refusalOf').mockImplementation(function (
      this: SupportCheck,
      ...args
    ) {
      if (!isNewer.has(this)) isNewer.set(this, isStarting())
      return isNewer.get(this) ? null : refusalOf.apply(this, args)
    })
  }

  async start(): Promise<void> {
    this.#isStarting = true
    this.#node = await this.#scene.start(1, 'controller')
    this.#isStarting = false
  }

  /** Commits the records, and gives the brokers time to act on them. */
  async write(...values: Buffer[]): Promise<void> {
    await this.#node?.stop()
    this.#scene.write(...values)
    await this.start()
    await this.#scene.sleep(5_000)
  }
}

afterEach(() => vi.restoreAllMocks())

describe('a single node', () => {
  const unknown: ReadonlyArray<readonly [named: string, record: Buffer]> = [
    ['metadata.version=34 (known: 7 to 33)', level('metadata.version', 34)],
    ['share.version=3 (known: 0 to 2)', level('share.version', 3)],
    ['streams.version=2 (known: 0 to 1)', level('streams.version', 2)],
    ['future.version=1 (known: no such feature)', level('future.version', 1)],
    ['its type is 30', Buffer.of(1, 30, 0, 0)],
    ['its setting diskless.enable', setting('diskless.enable', 'true')],
    ['the value of its setting cleanup.policy', setting('cleanup.policy', 'archive')],
  ]
  for (const [named, record] of unknown) {
    scenario(`does not start, changes no file, and says "${named}"`, async (scene) => {
      await scene.fill()
      scene.write(record)
      const before = scene.files(1)
      await expect(scene.start(1)).rejects.toThrow(named)
      // Closing a log adds the producer snapshot for its end, which `write` has left out.
      const after = Object.entries(scene.files(1)).filter(
        ([path]) => path in before || !path.endsWith('.snapshot'),
      )
      expect(Object.fromEntries(after)).toEqual(before)
    })
  }

  scenario('does not begin a cluster that was formatted with an unknown level', async (scene) => {
    await scene.format(1, 34)
    await expect(scene.start(1)).rejects.toThrow('metadata.version=34')
    expect(scene.files(1)[METADATA_SEGMENT] ?? '').toBe('')
  })

  scenario('starts if the unknown level was lowered, and with harmless keys', async (scene) => {
    await scene.fill()
    scene.write(level('share.version', 3), setting('message.format.version', '2.8'))
    scene.write(level('share.version', 0), setting('confluent.tier.enable', 'false'))
    await scene.start(1)
    expect(await scene.errors(1, 'Produce')).toEqual([])
  })
})

describe('a node that is not the only voter', () => {
  for (const roles of ['broker', 'controller']) {
    scenario(`as ${roles} stops at an unknown level, until that is lowered`, async (scene) => {
      const controller = new NewerController(scene)
      await controller.start()
      await scene.format(2)
      const node = await scene.start(2, roles)
      await controller.write(level('share.version', 3))
      expect((await node.failed).message).toContain('share.version=3')
      await node.stop()
      await expect(scene.start(2, roles)).rejects.toThrow('share.version=3')
      await controller.write(level('share.version', 0))
      await scene.start(2, roles)
    })
  }

  scenario('as controller registers anew when it is unregistered while it runs', async (scene) => {
    const { metadata } = await scene.start(1)
    await scene.format(2)
    await scene.start(2, 'controller')
    await scene.until(() => metadata.image.cluster.controllers.has(2))
    const upgrade = { feature: 'metadata.version', maxVersionLevel: 33, upgradeType: 1 }
    expect(await scene.errors(1, 'UpdateFeatures', upgrade)).toEqual([])
    expect(await scene.errors(1, 'UnregisterController', { controllerId: 2 })).toEqual([])
    expect(metadata.image.cluster.controllers.has(2)).toBe(false)
    await scene.until(() => metadata.image.cluster.controllers.has(2))
  })
})

describe('a tiered topic', { tags: 'ci' }, () => {
  const TIERED = setting('remote.storage.enable', 'true')
  const OF_TOPIC = /^\/data\/(topic-0\/|log-start-offset-checkpoint)/

  scenario('keeps its files and its log start, while other topics are served', async (scene) => {
    await scene.fill()
    scene.write(TIERED, setting('retention.ms', '1'))
    // As if offsets 0 to 4 were only in remote storage.
    const { disk } = scene.node(1)
    for (const { name } of disk.list('/data/topic-0')) {
      if (name !== 'partition.metadata') disk.removeFile(`/data/topic-0/${name}`)
    }
    const batch = buildBatch([{ key: null, value: null }], { baseOffset: 5, leaderEpoch: 0 })
    disk.writeFile('/data/topic-0/00000000000000000005.log', batch)
    disk.writeFile('/data/log-start-offset-checkpoint', Buffer.from('0\n1\ntopic 0 0\n'))
    const ofTopic = () =>
      new Map(Object.entries(scene.files(1)).filter(([path]) => OF_TOPIC.test(path)))
    const before = ofTopic()

    const node = await scene.start(1)
    for (const api of ['Produce', 'Fetch', 'ListOffsets', 'DeleteRecords']) {
      expect([api, await scene.errors(1, api)]).toEqual([api, [STORAGE_ERROR]])
    }
    expect(await scene.errors(1, 'DescribeLogDirs', { topics: null })).toEqual([])
    expect(await scene.errors(1, 'CreateTopics', { name: 'other' })).toEqual([])
    expect(await scene.errors(1, 'Produce', { name: 'other' })).toEqual([])
    await scene.sleep(25_000)
    await node.stop()
    expect(ofTopic()).toEqual(before)
    expect(scene.lines('replica.refused')).toEqual([
      expect.stringMatching(/topic topic: it has remote.storage.enable=true/),
    ])
  })

  scenario(
    'is given up by running brokers, which serve it again without tiering',
    async (scene) => {
      const controller = new NewerController(scene)
      await controller.start()
      const [{ metadata }] = await Promise.all([scene.start(2), scene.start(3)])
      const assignments = [{ partitionIndex: 0, brokerIds: [2, 3] }]
      expect(await scene.errors(2, 'CreateTopics', { assignments })).toEqual([])
      await scene.sleep(1_000)
      expect(await scene.errors(2, 'Produce')).toEqual([])
      const segments = () => [2, 3].map((id) => scene.files(id)[`/data/topic-0/${FIRST_SEGMENT}`])
      const before = segments()

      await controller.write(TIERED, setting('retention.ms', '1'))
      await scene.sleep(25_000)
      for (const id of [2, 3]) expect(await scene.errors(id, 'Produce')).toHaveLength(1)
      expect(segments()).toEqual(before)
      expect(scene.lines('replica.refused')).toHaveLength(2)
      const partition = () => metadata.image.topics.byName('topic')?.partitions[0]
      expect(partition()?.isr).toHaveLength(1)

      await controller.write(setting('remote.storage.enable', null), setting('retention.ms', null))
      await scene.until(() => partition()?.isr.length === 2)
      const connection = await scene.connectTo(partition()?.leader ?? -1)
      expect(valuesIn(await ask(connection, 'ListOffsets'), /^offset$/)).toEqual([1])
    },
  )

  scenario('gets no log on a broker, which does not report it as lost data', async (scene) => {
    const controller = new NewerController(scene)
    await controller.start()
    const [node] = await Promise.all([scene.start(2), scene.start(3)])
    const topicId = 'bTIE0c12SJKpE9Kdr0FUAg'
    const replicas = [2, 3]
    const records = [
      metadataRecord('topic', { name: 'topic', topicId }),
      metadataRecord('partition', {
        topicId,
        partitionId: 0,
        leader: 2,
        leaderEpoch: 0,
        partitionEpoch: 0,
        replicas,
        isr: replicas,
        addingReplicas: [],
        removingReplicas: [],
        directories: replicas.map(() => directoryIds.UNASSIGNED),
      }),
    ]
    await controller.write(...records.map((record) => encodeRecord(record, 30)), TIERED)
    await node.stop()
    await scene.start(2)
    await scene.sleep(25_000)
    expect(Object.keys(scene.files(2)).filter((path) => path.includes('/topic-0'))).toEqual([])
    expect(scene.lines('replica.refused')).toHaveLength(3)
    expect(scene.lines('log.lost')).toEqual([])
  })

  scenario('stays tiered, unless the operator gives up its remote records', async (scene) => {
    await scene.fill()
    scene.write(TIERED)
    await scene.start(1)
    const set = (values: Settings) => {
      const configs = Object.entries(values).map(([name, value]) => ({
        name,
        value,
        configOperation: 0,
      }))
      return scene.errors(1, 'IncrementalAlterConfigs', { configs })
    }
    const off = { 'remote.storage.enable': 'false' }
    expect(await set(off)).toEqual([40])
    expect(await scene.errors(1, 'AlterConfigs')).toEqual([40])
    expect(await set({ ...off, 'remote.log.delete.on.disable': 'true' })).toEqual([])
    expect(await scene.errors(1, 'Produce')).toEqual([])
  })
})
