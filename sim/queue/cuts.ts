/** Power cuts of all nodes, aimed at the steps by which a queue copies a job and gives up its original. */
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import { Power } from '../cluster/cuts/power.ts'
import { LAYOUT } from './scene.ts'
import type { Scene } from './scene.ts'

/** Each step moves an end of a topic's logs. */
const STEPS = [
  ['a retry or a delay', LAYOUT.delayed, 'logEnd'],
  ['a job that is added or due or copied forward', LAYOUT.name, 'logEnd'],
  ['a dead letter', LAYOUT.dead, 'logEnd'],
  ['an acceptance', SHARE_STATE_TOPIC, 'logEnd'],
  ['a commit', OFFSETS_TOPIC, 'logEnd'],
  ['a deletion of records', LAYOUT.name, 'logStart'],
] as const
/** If the step does not come in this time, the power goes all the same. */
const WAIT_MS = 6_000

export async function cutAtSteps(scene: Scene): Promise<void> {
  const { cluster, profile, world } = scene
  const power = new Power(scene)
  const prng = world.prng('queue cuts')
  for (let cuts = 0; cuts < profile.faults; cuts++) {
    const [step, topic, end] = prng.pick(STEPS)
    const progress = (): number =>
      cluster.nodes
        .flatMap(({ running }) => [...(running?.parts.logs.list() ?? [])])
        .flatMap(({ openedLog }) => openedLog ?? [])
        .filter((log) => log.topic === topic && log.isUsable)
        .reduce((sum, log) => sum + log[end], 0)
    const [before, endMs] = [progress(), world.nowMs + WAIT_MS]
    power.slowSomeDisks()
    await power.aim(prng.int(1, end === 'logEnd' ? 8 : 2), progress, () => world.nowMs > endMs)
    if (progress() !== before) scene.count(`cuts after ${step}`)
    power.cut()
    await scene.until(() => (cluster.isUp ? null : 'a node is down'))
  }
}
