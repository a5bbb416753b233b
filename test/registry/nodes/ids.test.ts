/** What an id promises on several nodes, and across restarts. `sim/registry` adds random faults. */
import { expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import { samplesOf } from '#foundation/io'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import { createTopic, deleteTopics } from '#client/admin'
import {
  ask,
  COMPACTING,
  erase,
  named,
  nameOf,
  register,
  RegistryWorld,
  send,
  SOUND,
} from './nodes.fixture.ts'

const ci = { tags: 'ci' }
const REPLICATED = { 'offsets.topic.replication.factor': '3' }

test(
  'trap: two schemas never get one id, while all nodes register and the leader dies',
  ci,
  async () => {
    const world = new RegistryWorld()
    await world.run(async () => {
      const [first, second, third] = await world.startThree()
      await createTopic(world.client, {
        name: SCHEMAS_TOPIC,
        assignments: [[3, 2, 1]],
        configs: SOUND,
      })
      const acknowledged: Array<readonly [id: number, name: string]> = []
      const registering = [first, second, third].map(async (node) => {
        for (let index = 0; index < 10; index++) {
          const name = `n${node.id}_${index}`
          acknowledged.push([await register(node, name), name])
          if (node === third && index === 3) return third.machine.powerCut()
        }
      })
      await Promise.all(registering)
      expect(world.leaderOf()).not.toBe(3)
      expect(new Map(acknowledged).size).toBe(24)
      for (const [id, name] of acknowledged) expect(await nameOf(second, id)).toBe(name)
    })
  },
)

test('trap: every node knows a new id at once', async () => {
  const world = new RegistryWorld(REPLICATED)
  await world.run(async () => {
    const nodes = await world.startThree()
    for (const writer of nodes) {
      const name = `n${writer.id}`
      const id = await register(writer, name)
      expect(await Promise.all(nodes.map((it) => nameOf(it, id)))).toEqual([name, name, name])
    }
  })
})

test('trap: an id does not return after a permanent deletion, compaction and a restart', async () => {
  const world = new RegistryWorld(COMPACTING)
  await world.run(async () => {
    const node = await world.start()
    await register(node, 'kept')
    const id = await register(node, 'gone')
    await erase(node, 'gone')
    await world.forget('gone')
    await world.start()
    expect(await register(node, 'next')).toBe(id + 1)
    expect(await nameOf(node, id)).toBeNull()
  })
})

/** Deletes `_schemas`, and restarts the nodes, so that none remembers an id. */
async function beginAnew(world: RegistryWorld, ...nodeIds: number[]): Promise<void> {
  await deleteTopics(world.client, [{ name: SCHEMAS_TOPIC }])
  await Promise.all(nodeIds.map((id) => world.start(id)))
}

test('an id does not return after the deletion of _schemas and a restart', async () => {
  const world = new RegistryWorld()
  await world.run(async () => {
    const node = await world.start()
    expect([await register(node, 'a'), await register(node, 'b')]).toEqual([1, 2])
    await beginAnew(world, 1)
    expect([await register(node, 'c'), await register(node, 'd')]).toEqual([1_001, 1_002])
    expect(await nameOf(node, 1)).toBeNull()
    expect(node.lines.map(({ event }) => event)).toContain('registry.schemas.lost')
    await beginAnew(world, 1)
    expect(await register(node, 'e')).toBe(2_001)
  })
})

test(
  'a deletion of _schemas does not free the ids of imports or of other writers',
  ci,
  async () => {
    const world = new RegistryWorld()
    await world.run(async () => {
      const [node, other] = await Promise.all([world.start(1), world.start(2)])
      await ask(other, 'PUT /mode', { mode: 'IMPORT' })
      await ask(other, 'POST /subjects/a/versions', { ...named('a'), id: 4_500 })
      await beginAnew(world, 1, 2)
      expect(await register(node, 'b')).toBe(5_001)

      const key = { keytype: 'SCHEMA', subject: 'theirs', version: 1, magic: 1 }
      await world.write([[key, { id: 7_500, ...named('theirs') }]])
      await ask(node, 'GET /subjects')
      await world.sleep(1_000)
      await beginAnew(world, 1, 2)
      expect(await register(other, 'c')).toBe(8_001)
    })
  },
)

test('without a controller, a node gives out only the ids that are reserved', ci, async () => {
  const world = new RegistryWorld()
  await world.run(async () => {
    const [controller, node] = await Promise.all([world.start(1), world.start(2)])
    await createTopic(world.client, { name: SCHEMAS_TOPIC, assignments: [[2]], configs: SOUND })
    await ask(node, 'GET /subjects')
    controller.kill()
    expect(await send(node, 'POST /subjects/a/versions', named('a'))).toMatch(/50002.*reserve/)
    await world.start(1)
    expect(await register(node, 'a')).toBe(1)
    await world.sleep(1_000)
    controller.kill()
    expect(await register(node, 'b')).toBe(2)
  })
})

test('of two nodes that make the same deletion, only one reports it', ci, async () => {
  const world = new RegistryWorld(REPLICATED)
  await world.run(async () => {
    const nodes = await world.startThree()
    await register(nodes[0], 'a')
    for (const node of nodes) await ask(node, 'GET /subjects')
    const responses = await Promise.all(nodes.map((it) => send(it, 'DELETE /subjects/a')))
    expect(responses.map((it) => it.slice(0, 3)).sort()).toEqual(['200', '404', '404'])
  })
})

test(
  'a node that was not asked while a tombstone came and went reads the log anew',
  ci,
  async () => {
    const world = new RegistryWorld(COMPACTING)
    await world.run(async () => {
      const [busy, idle] = await Promise.all([world.start(1), world.start(2)])
      await register(idle, 'gone')
      await erase(busy, 'gone')
      await world.forget('gone')
      expect(await ask(idle, 'GET /subjects?deleted=true')).toEqual([])
    })
  },
)

test('so does a node whose first load has stood still for that long', ci, async () => {
  const world = new RegistryWorld(COMPACTING)
  await world.run(async () => {
    const [busy, slow] = await Promise.all([world.start(1), world.start(2)])
    await createTopic(world.client, { name: SCHEMAS_TOPIC, assignments: [[1]], configs: SOUND })
    await register(busy, 'gone')
    // The leader's first answer ends before this record.
    await world.write([[{ keytype: 'PADDING' }, 'x'.repeat(300_000)]])
    const { process } = slow
    const leader = present(busy.running.parts.membership.partitions, 'It is a broker')
    const get = leader.get.bind(leader)
    vi.spyOn(leader, 'get').mockImplementationOnce((...partition) => {
      process.freeze()
      return get(...partition)
    })
    const loading = ask(slow, 'GET /subjects?deleted=true')
    await world.until(() => process.isFrozen)
    await erase(busy, 'gone')
    await world.forget('gone')
    process.thaw()
    await loading
    expect(await ask(slow, 'GET /subjects?deleted=true')).toEqual([])
  })
})

test(
  'without a leader a node serves the ids that it has read, and gives out none',
  ci,
  async () => {
    const world = new RegistryWorld()
    await world.run(async () => {
      const [node, leader] = await Promise.all([world.start(1), world.start(2)])
      await createTopic(world.client, { name: SCHEMAS_TOPIC, assignments: [[2]], configs: SOUND })
      const id = await register(node, 'a')
      leader.kill()
      await world.until(() => world.leaderOf() < 0)
      const refused = send(node, 'POST /subjects/b/versions', named('b'))
      expect(await nameOf(node, id)).toBe('a')
      expect(await refused).toMatch(/^500 {"error_code":50004/)
      expect(await nameOf(node, id)).toBe('a')
    })
  },
)

test('a node makes nothing of the registry before its first request', async () => {
  const world = new RegistryWorld()
  await world.run(async () => {
    const node = await world.start()
    const traces = () => [
      world.leaderOf() >= 0,
      samplesOf(node.metrics, 'highwater_registry_responses_total').length > 0,
    ]
    await world.sleep(2_000)
    expect(traces()).toEqual([false, false])
    await ask(node, 'GET /subjects')
    expect(traces()).toEqual([true, true])
  })
})
