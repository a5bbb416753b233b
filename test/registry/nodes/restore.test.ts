/**
 * Ids after a restore from the backup, of the whole cluster or of single topics.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { SimStore } from '#foundation/simulated'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import { ArchiveReader } from '#storage/archive'
import { createTopic, deleteTopics } from '#client/admin'
import { restoreNode } from '#operations/backup/restore'
import { restoreTopic } from '#operations/backup/topic'
import { readRestoreNode } from '#app/node'
import { sourceOf } from '../../harness/test-world.ts'
import type { SimulatedNode } from '../../harness/test-world.ts'
import {
  ask,
  named,
  nameOf,
  register,
  REGISTRY,
  RegistryWorld,
  send,
  SMALL_DISK,
} from './nodes.fixture.ts'

// Simulated time would pass while a node imports these.
await import('../../../src/operations/backup/service/archiving.ts')
await import('#operations/backup/service')

const HOUR_MS = 3_600_000
/** The simulated world begins before this registry existed. */
const TWO_YEARS_MS = 2 * 365 * 24 * HOUR_MS

class ArchivedWorld extends RegistryWorld {
  readonly #store = new SimStore(this.io.clock)
  #lastId = 1

  constructor() {
    super({ 'backup.url': 's3://bucket/x', 'backup.interval.ms': '1000' })
    const node = this.node(1)
    node.openObjectStore = () => Promise.resolve(this.#store.handle(node.process.io.clock))
    for (const machine of [node.machine, this.clientMachine]) machine.jumpWall(TWO_YEARS_MS)
  }

  reader(): Promise<ArchiveReader> {
    return ArchiveReader.open(this.io, this.#store, {})
  }

  /** The id of a point that has all that was done so far. */
  async point(): Promise<string> {
    await this.sleep(3_000)
    return (await (await this.reader()).choose({})).point.id
  }

  /** Starts a new cluster of one node, an hour after the last. */
  async restore(pointId: string): Promise<SimulatedNode> {
    const node = this.node(++this.#lastId)
    node.machine.jumpWall(TWO_YEARS_MS + node.id * HOUR_MS)
    const source = sourceOf({
      ...REGISTRY,
      ...SMALL_DISK,
      listeners: `PLAINTEXT://m${node.id}:9092`,
    })
    await restoreNode(node.io, await this.reader(), { pointId, node: readRestoreNode([source]) })
    await node.launch(source)
    return node
  }

  /** Writes a record whose key is the id of a new schema, and whose value is its name. */
  async order(name: string): Promise<void> {
    await this.write([[String(await register(this.node(1), name)), name]], 'orders')
  }

  async expectOrdersToResolve(node: SimulatedNode): Promise<void> {
    await this.sleep(500)
    const orders = await this.read('orders', node.id)
    expect(orders).not.toEqual([])
    for (const order of orders) {
      const id = Number.parseInt(order)
      expect(`${id} ${await nameOf(node, id)}`).toBe(order)
    }
  }
}

test('trap: every id in a restored topic resolves', async () => {
  const world = new ArchivedWorld()
  await world.run(async () => {
    await world.start()
    await createTopic(world.client, { name: 'orders' })
    // Slow flushes make the load last for several points, and leave it no pause.
    world.node(1).machine.volume.extraSyncMs = 20
    for (let index = 0; index < 80; index++) await world.order(`n${index}`)
    const points = (await (await world.reader()).points()).filter(({ isExact }) => isExact)
    expect(points.length).toBeGreaterThan(2)
    for (const { id } of points.slice(-2))
      await world.expectOrdersToResolve(await world.restore(id))
  })
})

test.for([
  ['with schemas', ['early']],
  ['from before the first schema', []],
] as const)('no id is given out again after two restores of a point %s', async ([, earlyNames]) => {
  const world = new ArchivedWorld()
  await world.run(async () => {
    const original = await world.start()
    const ids: number[] = []
    for (const name of earlyNames) ids.push(await register(original, name))
    const pointId = await world.point()
    for (const node of [original, await world.restore(pointId), await world.restore(pointId)]) {
      expect(await ask(node, 'GET /subjects')).toEqual(earlyNames)
      const [first, second] = [
        await register(node, `a${node.id}`),
        await register(node, `b${node.id}`),
      ]
      expect(second, 'ids leap only once').toBe(first + 1)
      ids.push(first, second)
    }
    expect(new Set(ids).size).toBe(ids.length)
  })
})

test('nor after a restore of _schemas as another registry had left it', async () => {
  const world = new ArchivedWorld()
  await world.run(async () => {
    const node = await world.start()
    await ask(node, 'GET /subjects')
    const key = { keytype: 'SCHEMA', subject: 'theirs', version: 1, magic: 1 }
    await world.write([[key, { id: 1, ...named('theirs') }]])
    const pointId = await world.point()
    const lostId = await register(node, 'lost')
    await deleteTopics(world.client, [{ name: SCHEMAS_TOPIC }])
    await restoreTopic(world.client, await world.reader(), { topic: SCHEMAS_TOPIC, pointId })
    await world.start()
    expect(await register(node, 'next')).toBeGreaterThan(lostId)
  })
})

test('a second restore of the topic passes all ids of the first, however many', async () => {
  const world = new ArchivedWorld()
  await world.run(async () => {
    const node = await world.start()
    await register(node, 'early')
    const pointId = await world.point()
    const restore = async (): Promise<void> => {
      await deleteTopics(world.client, [{ name: SCHEMAS_TOPIC }])
      await restoreTopic(world.client, await world.reader(), { topic: SCHEMAS_TOPIC, pointId })
      await world.start()
    }
    await restore()
    // It stands for more registrations than seconds have passed.
    const id = (await register(node, 'first')) + 5_000
    await ask(node, 'PUT /mode/many', { mode: 'IMPORT' })
    await ask(node, 'POST /subjects/many/versions', { ...named('many'), id })
    await restore()
    expect(await register(node, 'second')).toBeGreaterThan(id)
  })
})

test('a deleted _schemas waits for its restore, and its ids are served meanwhile', async () => {
  const world = new ArchivedWorld()
  await world.run(async () => {
    const node = await world.start()
    await createTopic(world.client, { name: 'orders' })
    await world.order('early')
    const pointId = await world.point()
    const lostId = await register(node, 'lost')

    await deleteTopics(world.client, [{ name: SCHEMAS_TOPIC }, { name: 'orders' }])
    await world.sleep(2_000)
    expect(await nameOf(node, lostId)).toBe('lost')
    expect(await send(node, 'POST /subjects/b/versions', named('b'))).toMatch(
      /50001.*has been deleted.*highwater backup restore --topic _schemas/,
    )

    for (const topic of [SCHEMAS_TOPIC, 'orders']) {
      await restoreTopic(world.client, await world.reader(), { topic, pointId })
    }
    expect(await ask(node, 'GET /subjects')).toEqual(['early'])
    await world.expectOrdersToResolve(node)
    // Now only the topic can tell that ids are missing.
    await world.start()
    expect(await register(node, 'next')).toBeGreaterThan(lostId)
    expect(await nameOf(node, lostId)).toBeNull()
  })
})
