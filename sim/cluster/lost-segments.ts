/**
 * Every replica of one partition loses its `*.log` files, as by a careless cleanup. None may lead
 * and give out those offsets again, also after more restarts. Then the operator puts the files back.
 */
import type { Poller } from '../poller.ts'
import { Violation } from '../violation.ts'
import type { ClusterNode } from './cluster.ts'
import type { ClusterProfile } from './profile.ts'
import type { ClusterScene } from './scene.ts'
import type { ClusterShadow } from './shadow.ts'

/** Long enough for an election, and for the elected replica to ask the others. */
const WATCH_MS = 4_000

/** Begins with a whole cluster without clients, whose nodes restart by themselves once they are let go. */
export async function loseAllSegments(
  scene: ClusterScene<ClusterProfile>,
  shadow: ClusterShadow,
  poller: Poller,
): Promise<void> {
  const { cluster, world } = scene
  const prng = world.prng('lost segments')
  const targets = shadow
    .targets()
    .filter(({ topic, partition }) => !topic.mayBeGone && partition.knownEnd > partition.startMax)
  if (targets.length === 0) return
  const { topic, index } = prng.pick(targets)
  const name = `${topic.name}-${index}`
  const replicaOn = ({ running }: ClusterNode) =>
    running?.parts.membership.partitions?.getIfOpen(topic.id, index)
  const holders = cluster.nodes.flatMap((node) => {
    const replica = replicaOn(node)
    return replica === undefined ? [] : { node, dir: replica.log.dir, end: replica.log.logEnd }
  })
  // A node knows what it has lost only from its checkpoints.
  await poller.until('equal high watermarks', () =>
    holders.every(({ node, end }) => replicaOn(node)?.log.highWatermark === end),
  )
  const whileDown = async (stop: 'stop' | 'kill', work: () => void): Promise<void> => {
    for (const node of cluster.nodes) node.isHeld = true
    for (const node of cluster.nodes) await node[stop]()
    work()
    for (const node of cluster.nodes) node.isHeld = false
    cluster.start()
  }

  world.note(`nemesis: all replicas of ${name} lose their segments`)
  const putBack: (() => void)[] = []
  await whileDown('stop', () => {
    for (const { node, dir } of holders) putBack.push(takeSegments(node, dir))
  })
  for (let starts = prng.int(1, 2); starts > 0; starts--) {
    await poller.until('the start', () => cluster.isUp)
    const endMs = world.nowMs + WATCH_MS
    await poller.until('the end of the watch', () => {
      const leading = holders.find(({ node }) => replicaOn(node)?.leader)
      if (leading === undefined) return world.nowMs > endMs
      throw new Violation('offsets again', `node ${leading.node.id} leads ${name} without records`)
    })
    await whileDown(prng.pick(['stop', 'kill'] as const), () => {
      if (starts === 1) for (const one of putBack) one()
    })
  }
  scene.count('partitions without segments')
}

/** Returns the function that puts them back. */
function takeSegments({ machine: { volume } }: ClusterNode, dir: string): () => void {
  const folder = volume.snapshot(dir)
  for (const name of folder.tree.entries.keys())
    if (name.endsWith('.log')) volume.remove(volume.find(`${dir}/${name}`, 'remove'))
  return () => volume.restore(folder)
}
