/**
 * Asks the nodes over HTTP which records a share group has in flight. Only each partition's leader
 * knows that.
 */
import { comparePartitions, partitionName } from '#foundation/base'
import type { ShareGroupReport, SharePartitionReport } from '#kafka/http-reports'
import { listBrokers } from '../admin/brokers.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { UnreachableError } from '../errors.ts'
import type { HttpAddress } from './address.ts'
import { findHttpNodes, getJson } from './node-http.ts'
import type { HttpNodes } from './node-http.ts'

export interface QueueRow extends SharePartitionReport {
  readonly broker: number
}

export interface GatheredQueue {
  /**
   * One for each partition that its leader has loaded for the group, sorted by topic and partition.
   * In any other partition nothing is in flight, unless its leader is in `missing`.
   */
  readonly rows: readonly QueueRow[]
  /** Why a broker could not be asked, by its id. */
  readonly missing: ReadonlyMap<number, string>
}

/** @param http the nodes' HTTP addresses, or null to read them from the brokers' configuration */
export async function gatherQueue(
  client: ClusterClient,
  groupId: string,
  http: readonly HttpAddress[] | null,
  findTimeoutMs = client.timeoutMs,
): Promise<GatheredQueue> {
  const { clusterId } = await client.metadata([])
  const brokers = await listBrokers(client)
  const nodes = await findHttpNodes(client, clusterId, brokers, http, findTimeoutMs)
  return readQueue(client, groupId, nodes)
}

/** Like {@link gatherQueue}, for a caller that has found the nodes. */
export async function readQueue(
  { io, timeoutMs }: Pick<ClusterClient, 'io' | 'timeoutMs'>,
  groupId: string,
  nodes: HttpNodes,
): Promise<GatheredQueue> {
  const path = `/api/share-group?group=${encodeURIComponent(groupId)}`
  const missing = new Map(nodes.missing)
  const newest = new Map<string, QueueRow>()
  const asked = Array.from(nodes.found, async ([broker, { address }]) => {
    try {
      const report = (await getJson(io.fetchJson, address, path, timeoutMs)) as ShareGroupReport
      for (const partition of report.partitions) {
        // A leader that was replaced may not know it yet.
        const name = partitionName(partition)
        if (partition.leaderEpoch > (newest.get(name)?.leaderEpoch ?? -1))
          newest.set(name, { ...partition, broker })
      }
    } catch (error) {
      if (!(error instanceof UnreachableError)) throw error
      missing.set(broker, error.message)
    }
  })
  await Promise.all(asked)
  return { rows: [...newest.values()].sort(comparePartitions), missing }
}
