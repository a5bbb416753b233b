/** Two stories of three nodes with default timeouts, which stall for longer than those timeouts. */
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { Violation } from '../violation.ts'
import type { ClusterNode } from './cluster.ts'
import { FIRST, TOPIC } from './transactions/plan.ts'
import { expectOneOf } from './transactions/requests.ts'
import type { Router } from './transactions/router.ts'
import type { Scene } from './transactions/scene.ts'

const PAUSE_MS = 4_000
const TURN_MS = 300
const ELECTED_MS_MAX = 15_000
/** The nodes are slow for this long before the controller dies, and after its successor is active. */
const SLOW_MS = 10_000

/**
 * Pauses one follower, both, or all nodes for 4 s, while a producer without idempotence writes. The
 * leader must stay, and no record may be stored twice.
 */
export async function playPauses(scene: Scene, count: number): Promise<void> {
  const prng = scene.world.prng('pauses')
  const { nodes } = scene.cluster
  await scene.read(FIRST)
  const leader = scene.leaderOf(FIRST)
  const followers = nodes.filter((node) => node !== leader)
  const pausing = { isOver: false }
  const written = write(scene.newRouter(), pausing)
  for (let done = 0; done < count; done++) {
    await scene.sleep(prng.int(1_000, 8_000))
    const paused = prng.pick([followers, followers, [prng.pick(followers)], nodes])
    for (const { process } of paused) process?.freeze()
    await scene.sleep(PAUSE_MS)
    for (const { process } of paused) process?.thaw()
  }
  pausing.isOver = true
  const sent = await written
  const stored = (await scene.read(FIRST)).length
  if (scene.leaderOf(FIRST) !== leader) {
    throw new Violation('only slow', `node ${leader.id} has lost its partition`)
  }
  if (stored !== sent) throw new Violation('repeated', `${sent} records have become ${stored}`)
}

/** Sends a record again after each retriable error. Resolves with the number of records. */
async function write(router: Router, pausing: { readonly isOver: boolean }): Promise<number> {
  let count = 0
  for (; !pausing.isOver; count++) {
    const timestampMs = router.client.process.io.clock.wallMs()
    const records = buildBatch([{ key: null, value: Buffer.from(String(count)), timestampMs }])
    const topicData = [{ name: TOPIC, partitionData: [{ index: FIRST.partition, records }] }]
    const { errorCode } = await router.send({
      to: FIRST,
      api: [kafka.ProduceRequest, kafka.ProduceResponse],
      version: 12,
      request: { acks: -1, timeoutMs: 30_000, topicData },
      pick: ({ responses }) => responses[0]?.partitionResponses[0],
    })
    expectOneOf('Produce', errorCode)
    await router.client.sleep(400)
  }
  return count
}

/**
 * Each turn of every node's event loop takes 300 ms. Then the controller is killed. Another one
 * must be active within 15 s, and stay. It may fence nobody who lives.
 */
export async function playSlowTurns(scene: Scene): Promise<void> {
  const { world, cluster } = scene
  const prng = world.prng('slow turns')
  const slowness = { isOver: false }
  for (const node of cluster.nodes) {
    world.schedule(prng.int(0, TURN_MS), 'slow turns', () => takeSlowTurns(node, slowness))
  }
  await scene.sleep(SLOW_MS)
  checkNobodyIsFenced(scene, null)
  const old = controllerOf(scene)
  if (old === undefined) throw new Violation('no controller', 'slow turns have deposed it')
  old.kill()
  const killedMs = world.nowMs
  while (controllerOf(scene) === undefined) {
    if (world.nowMs > killedMs + ELECTED_MS_MAX) {
      throw new Violation('no controller', `none is active ${ELECTED_MS_MAX} ms after the last`)
    }
    await scene.sleep(100)
  }
  world.note(`a controller is active after ${Math.round(world.nowMs - killedMs)} ms`)
  const successor = controllerOf(scene)
  await scene.sleep(SLOW_MS)
  if (controllerOf(scene) !== successor) throw new Violation('no controller', 'it has not stayed')
  checkNobodyIsFenced(scene, old)
  slowness.isOver = true
}

/** The node runs the events that are due, and whatever they start waits for its next turn. */
function takeSlowTurns(node: ClusterNode, slowness: { readonly isOver: boolean }): void {
  const { world } = node.machine
  node.process?.thaw()
  if (slowness.isOver) return
  world.schedule(0, 'end of a slow turn', () => node.process?.freeze())
  world.schedule(TURN_MS, 'slow turn', () => takeSlowTurns(node, slowness))
}

function controllerOf({ cluster }: Scene): ClusterNode | undefined {
  return cluster.nodes.find(({ running }) => running?.parts.controller.isActive === true)
}

function checkNobodyIsFenced({ cluster }: Scene, dead: ClusterNode | null): void {
  const living = cluster.nodes.filter((node) => node !== dead)
  const lines = living.flatMap(({ process }) => process?.telemetry.lines ?? [])
  const fenced = living.find(({ id }) =>
    lines.some((it) => it.message === `Broker ${id} is fenced`),
  )
  if (fenced !== undefined) throw new Violation('only slow', `broker ${fenced.id} was fenced`)
}
