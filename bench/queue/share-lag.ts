import { withProcessKeptAlive, nodeClientIo } from '#foundation/io'
import { ClusterClient } from '#client'
import { groupOffsets } from '#client/admin'

/** How many records a share group has not finished, by its stored state. NaN if that is unknown. */
export async function shareLag(port: number, group: string): Promise<number> {
  const client = new ClusterClient(nodeClientIo(), [{ host: '127.0.0.1', port }], 30_000, 'bench')
  try {
    const [only] = await withProcessKeptAlive(() => groupOffsets(client, { group, kind: 'share' }))
    return only?.lag ?? NaN
  } finally {
    await client.end()
  }
}
