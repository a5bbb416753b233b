/** The part of `topic describe` that shows how far each replica is compacted. */
import { formatSize } from '#foundation/base'
import type { ClusterClient } from '#client'
import type { TopicState } from '#client/admin'
import { gatherReplicas } from '#client/http'
import type { ReplicaRow } from '#client/http'
import type { HttpOptions } from '../../command-kit.ts'
import type { Column } from '../../text/table.ts'

/** The user has not asked for this table, so a firewall in front of HTTP must not delay them long. */
const FIND_TIMEOUT_MS = 2000

export type CompactionRow = Pick<ReplicaRow, 'partition' | 'broker'> &
  NonNullable<ReplicaRow['compaction']>

/** Returns the rows by topic. Brokers without a reachable HTTP port, such as Apache's, have none. */
export async function compactionOf(
  client: ClusterClient,
  topics: readonly TopicState[],
  http: HttpOptions['http'],
): Promise<ReadonlyMap<string, readonly CompactionRow[]>> {
  if (topics.length === 0) return new Map()
  const { rows } = await gatherReplicas(client, topics, http ?? null, FIND_TIMEOUT_MS)
  const rowOf = ({ partition, broker, compaction }: ReplicaRow): CompactionRow[] =>
    compaction === undefined ? [] : [{ partition, broker, ...compaction }]
  return new Map([...rows].map(([topic, replicas]) => [topic, replicas.flatMap(rowOf)]))
}

export const COMPACTION_COLUMNS: readonly Column<CompactionRow>[] = [
  { title: 'partition', align: 'right', cell: ({ partition }) => partition },
  { title: 'broker', align: 'right', cell: ({ broker }) => broker },
  { title: 'compacted', align: 'right', cell: ({ cleanBytes }) => formatSize(cleanBytes) },
  { title: 'dirty', align: 'right', cell: ({ dirtyBytes }) => formatSize(dirtyBytes) },
  {
    title: 'last cleaned',
    cell: ({ cleanedAtMs }) => (cleanedAtMs === null ? null : new Date(cleanedAtMs).toISOString()),
  },
  { title: 'uncleanable', cell: ({ problem }) => problem },
]
