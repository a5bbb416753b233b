import type { SimProcess } from '#foundation/simulated'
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
      // A node goes on while one of its log dirs works. The operator restarts it some time later.
      const hasFailedDir = node.logDirs.length > 1 && node.running?.logs.dirs.some(hasFailed)
      if (hasFailedDir === true && prng.chance(0.03)) node.kill()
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

function hasFailed({ failure }: { readonly failure: unknown }): boolean {
  return failure !== null
}
