import type { SimProcess } from '../index.ts'
import type { Cluster } from './cluster.ts'

/** Restarts dead nodes until `isOver`, as a service manager does. It waits on the clock of `clerk`. */
export async function keepRunning(
  cluster: Cluster,
  clerk: SimProcess,
  isOver: () => boolean,
): Promise<void> {
  const { world } = clerk
  const prng = world.prng('watch')
  const restarting = new Set<number>()
  while (!isOver()) {
    await new Promise<void>((resolve) => clerk.io.clock.after(100, resolve))
    for (const node of cluster.nodes) {
      if (node.isAlive || node.isHeld || restarting.has(node.id)) continue
      restarting.add(node.id)
      const waitMs = prng.float() * prng.pick([200, 4_000])
      world.schedule(waitMs, `start node ${node.id} again`, () => {
        restarting.delete(node.id)
        if (!node.isAlive && !node.isHeld && !isOver()) node.start()
      })
    }
  }
}
