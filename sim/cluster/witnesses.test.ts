/**
 * The limits of the failure detector. `silent-node.test.ts` tests the faults that it handles.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { ClusterNode } from './cluster.ts'
import { FIRST, TOPIC } from './transactions/plan.ts'
import { play } from './transactions/scene.ts'
import type { Scene, SceneOptions } from './transactions/scene.ts'

const THREE = { nodes: 3, hasDefaultTimeouts: true }
const VERDICTS = new Set(['broker.fenced', 'isr.shrink', 'isr.handover'])

interface Cast {
  readonly leader: ClusterNode
  readonly followers: readonly [ClusterNode, ClusterNode]
}

/** Runs the script once a first record is committed. */
function withPartition(options: SceneOptions, script: (scene: Scene, cast: Cast) => Promise<void>) {
  return play(options, async (scene) => {
    await scene.read(FIRST)
    const leader = scene.leaderOf(FIRST)
    expect(await produce(scene, leader)).toMatchObject({ errorCode: 0 })
    const followers = scene.cluster.nodes.filter((node) => node !== leader)
    await script(scene, { leader, followers: followers as [ClusterNode, ClusterNode] })
  })
}

/** Writes one record with acks=all, without retries. */
async function produce({ router, world }: Scene, { id }: ClusterNode) {
  const records = buildBatch([{ key: null, value: Buffer.alloc(8192), timestampMs: 0 }])
  const topicData = [{ name: TOPIC, partitionData: [{ index: FIRST.partition, records }] }]
  const startMs = world.nowMs
  const api = [kafka.ProduceRequest, kafka.ProduceResponse] as const
  const request = { acks: -1, timeoutMs: 9_000, topicData }
  const reply = await router.client.send(id, ...api, request, { version: 12, timeoutMs: 10_000 })
  const answer = reply.kind === 'answer' ? reply.answer.responses[0]?.partitionResponses[0] : null
  return { errorCode: answer?.errorCode, isQuick: world.nowMs - startMs <= 7_500 }
}

function logged({ process }: ClusterNode, isWanted: (event: string) => boolean): string[] {
  const lines = process?.telemetry.lines ?? []
  return lines.filter(({ event }) => isWanted(event)).map(({ message }) => message)
}

function verdicts({ cluster }: Scene): string[] {
  return cluster.nodes.flatMap((node) => logged(node, (event) => VERDICTS.has(event)))
}

test('a follower whose disk is full leaves the in-sync set, although it goes on fetching', () =>
  withPartition(THREE, async (scene, { leader, followers }) => {
    const controllers = followers.filter((node) => logged(node, isActivation).length > 0)
    const full = followers.find((node) => !controllers.includes(node)) as ClusterNode
    full.machine.volume.capacityBytes = 0
    expect(await produce(scene, leader)).toEqual({ errorCode: 0, isQuick: true })
  }))

test('a follower stays in sync while its disk stalls for 5 s', () =>
  withPartition(
    { ...THREE, topicConfigs: { 'flush.before.ack': 'true' } },
    async (scene, { leader, followers }) => {
      const slow = followers.find((node) => logged(node, isActivation).length === 0) as ClusterNode
      slow.machine.volume.stall(5_000)
      expect(await produce(scene, leader)).toMatchObject({ errorCode: 0 })
      expect(verdicts(scene)).toEqual([])
    },
  ))

test('a leader does not hand its partition to followers whose disks are full', () =>
  withPartition(THREE, async (scene, { leader, followers }) => {
    const fault = {
      operations: ['write'],
      times: Infinity,
      path: /accounts-0/,
      effect: { kind: 'fail', code: 'NO_SPACE', afterBytes: 0 },
    } as const
    for (const { machine } of followers) machine.volume.inject(fault)
    expect(await produce(scene, leader)).toMatchObject({
      errorCode: kafka.errorCodes.REQUEST_TIMED_OUT,
    })
    expect(verdicts(scene)).toEqual([])
  }))

test('a cut-off leader lets the records in its log wait, and refuses further ones', () =>
  withPartition(THREE, async (scene, { leader, followers }) => {
    scene.world.network.partition(
      [leader.machine],
      followers.map(({ machine }) => machine),
    )
    expect([await produce(scene, leader), await produce(scene, leader)]).toEqual([
      // It closes the connection when the first write times out.
      { errorCode: undefined, isQuick: false },
      { errorCode: kafka.errorCodes.NOT_LEADER_OR_FOLLOWER, isQuick: true },
    ])
  }))

test('a leader keeps its partition when both followers are paused', () =>
  withPartition(THREE, async (scene, { leader, followers }) => {
    for (const { process } of followers) process?.freeze()
    await produce(scene, leader)
    await scene.sleep(3_000)
    for (const { process } of followers) process?.thaw()
    await scene.sleep(3_000)
    expect(verdicts(scene)).toEqual([])
    expect(await produce(scene, leader)).toEqual({ errorCode: 0, isQuick: true })
  }))

test.each([100, 400])(
  'a leader does not hand over to followers that lose power and their records %i ms later',
  (delayMs) =>
    withPartition(THREE, async (scene, { leader, followers }) => {
      await scene.sleep(delayMs)
      for (const follower of followers) follower.powerCut()
      await produce(scene, leader)
      for (const follower of followers) follower.start()
      await scene.sleep(5_000)
      expect(logged(leader, (event) => event === 'isr.handover')).toEqual([])
      expect(logged(leader, (event) => event === 'log.truncated')).toEqual([])
    }),
)

test('no node is treated as silent when all disks stall together', () =>
  withPartition(
    { ...THREE, topicConfigs: { 'flush.before.ack': 'true' } },
    async (scene, { leader }) => {
      for (const { machine } of scene.cluster.nodes) machine.volume.stall(2_900)
      expect(await produce(scene, leader)).toMatchObject({ errorCode: 0 })
      await scene.sleep(3_000)
      expect(verdicts(scene)).toEqual([])
    },
  ))

test('no node is treated as silent when all nodes are paused together', () =>
  withPartition(THREE, async (scene, { leader }) => {
    const written = produce(scene, leader)
    await scene.sleep(1)
    for (const { process } of scene.cluster.nodes) process?.freeze()
    await scene.sleep(5_000)
    for (const { process } of scene.cluster.nodes) {
      process?.thaw()
      await scene.sleep(200)
    }
    await written
    await scene.sleep(3_000)
    expect(verdicts(scene)).toEqual([])
  }))

test('a session timeout that was set keeps a silent follower in sync for that long', () =>
  withPartition(
    {
      nodes: 3,
      properties: { 'broker.session.timeout.ms': '9000', 'replica.lag.time.max.ms': '30000' },
    },
    async (scene, { leader, followers }) => {
      followers[0].process?.freeze()
      void produce(scene, leader)
      await scene.sleep(6_500)
      expect(verdicts(scene)).toEqual([])
      await scene.sleep(7_000)
      expect(verdicts(scene)).toContain(`Broker ${followers[0].id} is fenced`)
    },
  ))

test('brokers that do not vote learn within three seconds that a silent controller is fenced', () =>
  play({ nodes: 6, hasDefaultTimeouts: true }, async (scene) => {
    const { nodes } = scene.cluster
    const silent = nodes.findLast((node) => logged(node, isActivation).length > 0) as ClusterNode
    silent.process?.freeze()
    await scene.sleep(3_000)
    const fenced = nodes
      .filter((node) => node !== silent)
      .map((node) => logged(node, (event) => event === 'broker.fenced'))
    expect(fenced).toEqual(fenced.map(() => [`Broker ${silent.id} is fenced`]))
  }))

function isActivation(event: string): boolean {
  return event === 'controller.active'
}
