/** Three real nodes with default timeouts, each on a volume of its own. */
import { join } from 'node:path'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterOptions } from '../harness/cluster.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { Volume } from '../harness/volume.ts'
import type { VolumeLimits } from '../harness/volume.ts'

export const NODE_IDS = [1, 2, 3]

export interface VolumeCluster {
  readonly cluster: HighwaterCluster
  /** In the order of the nodes. */
  readonly volumes: readonly Volume[]
  readonly client: TestClient
}

export async function withVolumeCluster<T>(
  { limits, ...options }: ClusterOptions & { readonly limits: VolumeLimits },
  use: (scene: VolumeCluster) => Promise<T>,
): Promise<T> {
  const dataDir = temporaryFolder('volumes')
  const volumes: Volume[] = []
  for (const id of NODE_IDS) volumes.push(await Volume.mount(join(dataDir, `node-${id}`)))
  const cluster = await HighwaterCluster.create({ ...options, dataDir })
  const client = new TestClient(cluster.bootstrap)
  try {
    await cluster.start()
    for (const volume of volumes) volume.limit(limits)
    return await use({ cluster, volumes, client })
  } finally {
    for (const volume of volumes) {
      volume.limit({})
      volume.hang(0)
    }
    await client.end()
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    for (const volume of volumes) await volume.close()
  }
}
