/** Three nodes on real file systems, one for each, which all lose their power at once. */
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterOptions } from '../harness/cluster.ts'
import { PoweredDisks } from '../harness/powered-disks.ts'

export const NODE_IDS = [1, 2, 3]
const DISK_MIB = 256
/** How many rounds are cut again before the cluster is whole, and after how long at most. */
const EARLY_CUTS = 0.2
const EARLY_CUT_MS_MAX = 2_000

export class PoweredCluster {
  readonly cluster: HighwaterCluster
  readonly #disks: PoweredDisks
  readonly #random: () => number

  private constructor(cluster: HighwaterCluster, disks: PoweredDisks, random: () => number) {
    this.cluster = cluster
    this.#disks = disks
    this.#random = random
  }

  static async start(
    random: () => number,
    options: Pick<
      ClusterOptions,
      'hasDefaults' | 'settings' | 'settingsOf' | 'placeOf' | 'program'
    >,
  ): Promise<PoweredCluster> {
    const names = NODE_IDS.map((id) => `node-${id}`)
    const disks = await PoweredDisks.create(names, { sizeMib: DISK_MIB, random })
    const cluster = await HighwaterCluster.create({ ...options, dataDir: disks.root })
    await cluster.start()
    return new PoweredCluster(cluster, disks, random)
  }

  /**
   * The power goes for all, and comes back. The nodes stay down until {@link launch}.
   *
   * @param rightBefore done at the last moment before the cut
   */
  async cut(rightBefore?: () => Promise<void>): Promise<void> {
    await this.#disks.cut(rightBefore)
    await Promise.all(this.cluster.nodes.map((node) => node.kill()))
    await this.#disks.restore()
  }

  async maybeCutDuringStart(): Promise<void> {
    if (this.#random() >= EARLY_CUTS) return
    this.launch()
    await sleep(this.#random() * EARLY_CUT_MS_MAX)
    await this.cut()
  }

  launch(): void {
    for (const node of this.cluster.nodes) node.launch()
  }

  /** After a {@link cut}: one node's disk is gone, and only the others start. */
  launchWithoutDiskOf(id: number): void {
    const { logDir } = this.cluster.node(id)
    for (const name of readdirSync(logDir)) rmSync(join(logDir, name), { recursive: true })
    for (const node of this.cluster.nodes) if (node.id !== id) node.launch()
  }

  async close(): Promise<void> {
    await Promise.all(this.cluster.nodes.map(({ child }) => child.stop(5_000)))
    await this.#disks.close()
  }
}
