/**
 * Grows whole clusters in simulated time. test/soak/grow.ts has real processes.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import { present, ZERO_UUID } from '#foundation/base'
import { coordinatorTopics } from '#kafka/metadata'
import { FindCoordinatorRequest, FindCoordinatorResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import { createTopic, describeQuorum, findThrottles, hasThrottles } from '#client/admin'
import { fetchClusterState } from '../../../src/app/cli/grow/cluster-state.ts'
import type { ClusterState } from '../../../src/app/cli/grow/cluster-state.ts'
import { Growth } from '../../../src/app/cli/grow/grow-driver.ts'
import { outlookOf } from '../../../src/app/cli/grow/outlook.ts'
import { JoiningWorld } from '../../node/cluster/join.fixture.ts'

const FEW_PARTITIONS = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

class Killed extends Error {}

/** Ends its command after each request that changes something, as `kill -9` could. */
class MortalClient extends ClusterClient {
  isMortal = false
  readonly #watched = new WeakSet<NodeConnection>()

  override async any(): Promise<NodeConnection> {
    return this.#watch(await super.any())
  }

  override async node(id: number): Promise<NodeConnection> {
    return this.#watch(await super.node(id))
  }

  #watch(node: NodeConnection): NodeConnection {
    if (this.#watched.has(node)) return node
    this.#watched.add(node)
    const send = node.send.bind(node)
    node.send = async (request, ...rest) => {
      const answer = await send(request, ...rest)
      if (this.isMortal && /Alter|RaftVoter/.test(request.name)) throw new Killed()
      return answer
    }
    return node
  }
}

/** Three machines that have joined. The first brings a topic with a minimum of its own. */
async function joined(world: JoiningWorld): Promise<MortalClient> {
  const io = { ...world.io, fetchJson: () => Promise.reject(new Error('no HTTP here')) }
  const servers = ['m1', 'm2', 'm3'].map((host) => ({ host, port: 9092 }))
  const client = new MortalClient(io, servers, 10_000, 'test')
  await world.startAlone(1)
  await createTopic(client, { name: 'old', configs: { 'min.insync.replicas': '1' } })
  await world.stop(1)
  await Promise.all([1, 2, 3].map((id) => world.join(id, FEW_PARTITIONS)))
  return client
}

async function grow(client: ClusterClient, throttle: number | null = null): Promise<ClusterState> {
  const { signal } = new AbortController()
  return present(await new Growth(client, { throttle, say() {}, signal }).run(), 'It has ended')
}

function layoutOf({ topics }: ClusterState): string[] {
  return topics.map(
    ({ topic, partitions, minInsyncReplicas, flushBeforeAck }) =>
      `${topic} ${partitions[0]?.inSync.length} ${minInsyncReplicas.value} ${flushBeforeAck?.value}`,
  )
}

it('a command that is killed after every change still grows the cluster, and its later topics', () => {
  const world = new JoiningWorld()
  return world.run(async () => {
    const client = await joined(world)
    client.isMortal = true
    let kills = 0
    const growOnce = () =>
      grow(client).catch((error: unknown) => {
        if (!(error instanceof Killed) || ++kills > 20) throw error
        return null
      })
    while ((await growOnce()) === null) {
      await world.sleep(500)
      const [old] = (await fetchClusterState(client)).topics
      const inSync = old?.partitions[0]?.inSync.length
      expect(inSync, 'it takes writes').toBeGreaterThanOrEqual(Number(old?.minInsyncReplicas.value))
    }
    expect(kills).toBeGreaterThanOrEqual(6)

    client.isMortal = false
    await createTopic(client, { name: 'new' })
    for (const { keyType } of Object.values(coordinatorTopics)) {
      const key = `group:${ZERO_UUID}:0`
      const request = { key, keyType, coordinatorKeys: [key] }
      await client.send(FindCoordinatorRequest, FindCoordinatorResponse, request)
    }
    await world.sleep(1_000)
    const found = await fetchClusterState(client)
    expect(layoutOf(found)).toEqual([
      '__consumer_offsets 3 2 true',
      '__share_group_state 3 2 true',
      '__transaction_state 3 2 true',
      'new 3 2 true',
      'old 3 2 true',
    ])
    expect(outlookOf(found)).toMatchObject({ survivesMachineLoss: true, missing: [] })
  })
})

it('the first machine loses its disk, and its unchanged command gets replicas and vote back', () => {
  const world = new JoiningWorld()
  return world.run(async () => {
    const client = await joined(world)
    await grow(client, 1_000_000)
    expect(hasThrottles(await findThrottles(client))).toBe(false)
    const voteOfFirst = async () =>
      (await describeQuorum(client)).voters.find(({ id }) => id === 1)?.directoryId
    const lost = await voteOfFirst()

    world.wipe(1)
    await world.join(1)
    await world.sleep(8_000)
    expect([lost, undefined]).not.toContain(await voteOfFirst())
    expect(outlookOf(await fetchClusterState(client)).missing).toEqual([])
  })
})
