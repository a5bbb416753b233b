/**
 * A warning asks an operator to act, so a planned restart must cause none.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { seeds } from '../../test/harness/depth.ts'
import type { ClusterNode } from './cluster.ts'
import { FIRST } from './transactions/plan.ts'
import { play } from './transactions/scene.ts'
import type { Scene } from './transactions/scene.ts'

/** Keeps the partition's leader and two coordinators waiting for commits. */
async function transact(scene: Scene, id: string, load: { isOver: boolean }): Promise<void> {
  const producer = await scene.producer(id, 'tv1')
  for (let offset = 0; !load.isOver; offset++) {
    await producer.send(FIRST, 'x')
    await producer.sendOffset(id, FIRST, offset)
    await producer.end('commit')
    await scene.sleep(200)
  }
}

/** Stops the node with SIGTERM and starts it. Resolves with all that the stopped process has logged. */
async function restart(scene: Scene, node: ClusterNode) {
  const { process } = node
  await node.stop()
  await scene.sleep(500)
  node.start()
  while (!node.isUp) await scene.sleep(100)
  await scene.sleep(1_000)
  return process?.telemetry.lines ?? []
}

test.for(seeds(1, 1, 20))('a rolling restart under load logs no warning (seed %i)', (seed) =>
  play({ nodes: 3, seed, hasDefaultTimeouts: true }, async (scene) => {
    const { nodes } = scene.cluster
    const load = { isOver: false }
    const running = transact(scene, 'a', load)
    await scene.sleep(500)
    const startMs = scene.world.nowMs
    const lines = []
    // The last restart hits a node that leads nothing.
    for (const node of [...nodes, ...nodes.slice(-1)]) lines.push(...(await restart(scene, node)))
    load.isOver = true
    await running
    lines.push(...nodes.flatMap(({ process }) => process?.telemetry.lines ?? []))
    const alarms = lines
      .filter(({ atMs, level }) => atMs >= startMs && (level === 'warn' || level === 'error'))
      .filter(({ event }) => !/^(config|security)\./.test(event))
      .map(({ level, event, message }) => `${level} ${event}: ${message}`)
    expect(alarms).toEqual([])
  }),
)
