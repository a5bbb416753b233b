/** Simulated machines that begin as one node, and join with `cluster.join`. */
import type { RunningNode } from '../../../src/app/node/node-core.ts'
import { sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'

const SMALL = { 'log.flush.journal.bytes': '0', 'log.dir.reserve.bytes': '0' }

export class JoiningWorld extends TestWorld {
  /** The command of a single node. */
  startAlone(id: number, settings: Settings = {}): Promise<RunningNode> {
    const listeners = `PLAINTEXT://m${id}:9092`
    return this.node(id).launch(sourceOf({ ...SMALL, listeners, ...settings }))
  }

  /** The command of machine `id` of three. */
  join(id: number, settings: Settings = {}): Promise<RunningNode> {
    const joining = { 'cluster.join': 'm1,m2,m3', 'node.id': String(id) }
    return this.node(id).launch(sourceOf({ ...SMALL, ...joining, ...settings }))
  }

  async stop(id: number): Promise<void> {
    await this.node(id).running.stop()
    this.node(id).kill()
  }

  /** Kills the node, and empties its disk. */
  wipe(id: number): void {
    this.node(id).kill()
    this.node(id).disk.removeTree('/data')
  }
}
