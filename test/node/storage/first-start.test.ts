/**
 * Whole nodes in the simulator, configured by their environment alone, as in a compose file.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { fromEnvironment } from '../../../src/app/node/config/environment.ts'
import type { Environment } from '../../../src/app/node/config/server-properties.ts'
import { StartGivenUp } from '../../../src/app/node/start-node.ts'
import { CLUSTER_ID, TestWorld } from '../../harness/test-world.ts'

const ALONE: Environment = {
  KAFKA_PROCESS_ROLES: undefined,
  KAFKA_CONTROLLER_QUORUM_VOTERS: undefined,
  KAFKA_CONTROLLER_LISTENER_NAMES: undefined,
  KAFKA_LISTENERS: 'PLAINTEXT://m1:9092',
}

function compose() {
  const nodes = new TestWorld()
  const { world } = nodes
  // A peer that has not started refuses connections, which takes a machine.
  for (const id of [1, 2, 3]) nodes.node(id)
  const start = (id: number, changes: Environment = {}, givenUp?: Promise<unknown>) => {
    const source = fromEnvironment({
      CLUSTER_ID,
      KAFKA_NODE_ID: String(id),
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_LISTENERS: `PLAINTEXT://m${id}:9092,CONTROLLER://m${id}:9093`,
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@m1:9093,2@m2:9093,3@m3:9093',
      KAFKA_LOG_DIRS: '/data',
      KAFKA_HTTP_LISTENER: '',
      ...changes,
    })
    const started = nodes.node(id).launch(source, givenUp)
    started.catch(() => {})
    const clusterId = async () => (await world.settle(started, { forMs: 60_000 })).clusterId
    return { clusterId, kill: () => nodes.node(id).kill() }
  }
  const startAll = async (...ids: number[]) => {
    const started = ids.map((id) => start(id))
    for (const node of started) expect(await node.clusterId()).toBe(CLUSTER_ID)
    return started
  }
  return { world, start, startAll, diskOf: (id: number) => nodes.node(id).disk }
}

describe('CLUSTER_ID', () => {
  test('formats the voters of a new cluster, one that comes late, and a broker', async () => {
    const { start, startAll } = compose()
    await startAll(1, 2)
    await startAll(3)
    const broker = { KAFKA_PROCESS_ROLES: 'broker', KAFKA_LISTENERS: 'PLAINTEXT://m4:9092' }
    expect(await start(4, broker).clusterId()).toBe(CLUSTER_ID)
  })

  test('never formats a voter that lost its disk, and says how to replace it', async () => {
    const { start, startAll, diskOf } = compose()
    const [first] = await startAll(1, 2, 3)
    first?.kill()
    diskOf(1).removeTree('/data')
    await expect(start(1).clusterId()).rejects.toThrow(/has this node in.*'highwater format'/)
    expect(diskOf(1).exists('/data')).toBe(false)
  })

  test('does not format that voter while its peers are down or have no leader', async () => {
    const { world, start, startAll, diskOf } = compose()
    for (const node of await startAll(1, 2, 3)) node.kill()
    diskOf(1).removeTree('/data')
    const wiped = start(1)
    for (const id of [2, 3]) {
      await world.run({ forMs: 8_000 })
      start(id)
    }
    await expect(wiped.clusterId()).rejects.toThrow('has this node in its metadata log')
    expect(diskOf(1).exists('/data')).toBe(false)
  })

  test('is refused when the peers have another one', async () => {
    const { start, startAll } = compose()
    await startAll(1, 2)
    await expect(start(3, { CLUSTER_ID: 'other' }).clusterId()).rejects.toThrow(
      'another cluster id',
    )
  })

  test('lets a voter be stopped while it waits', async () => {
    const node = compose().start(1, {}, Promise.resolve())
    await expect(node.clusterId()).rejects.toThrow(StartGivenUp)
  })

  test('does not guess the first voters of a dynamic quorum', async () => {
    const node = compose().start(1, {
      KAFKA_CONTROLLER_QUORUM_VOTERS: undefined,
      KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: 'm1:9093',
    })
    await expect(node.clusterId()).rejects.toThrow("run 'highwater format'")
  })

  test.each(['KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'])('may be called %s', async (name) => {
    const sole = { CLUSTER_ID: '', KAFKA_CONTROLLER_QUORUM_VOTERS: '1@m1:9093' }
    const node = compose().start(1, { ...sole, [name]: 'my-cluster-id' })
    expect(await node.clusterId()).toBe('my-cluster-id')
  })

  test('names a single node, and never renames one that has data', async () => {
    const { start } = compose()
    const first = start(1, ALONE)
    expect(await first.clusterId()).toBe(CLUSTER_ID)
    first.kill()
    expect(await start(1, { ...ALONE, CLUSTER_ID: 'other' }).clusterId()).toBe(CLUSTER_ID)
  })
})
