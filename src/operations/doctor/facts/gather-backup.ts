/**
 * Asks the nodes for the state of the backup, and asks the leaders how many records the backup
 * lacks.
 */
import { partitionName } from '#foundation/base'
import type { BackupReport } from '#kafka/http-reports'
import { UnreachableError } from '#client'
import type { Address, ClusterClient } from '#client'
import { describeTopics, listBrokers } from '#client/admin'
import type { PartitionState } from '#client/admin'
import { findHttpNodes, getJson } from '#client/http'
import type { HttpNodes } from '#client/http'
import { END, offsetsOnNode, START } from '#client/offsets'
import { backupOf, unarchivedOf } from '../backup.ts'
import type { Backup, TopicBounds, UnarchivedPartitions } from '../backup.ts'
import { attempt } from './attempt.ts'

export interface GatheredBackup {
  readonly backup: Backup
  /** Of the topics that the caller may describe. Empty unless the backup has a point. */
  readonly unarchived: readonly UnarchivedPartitions[]
}

/**
 * What the cluster refuses or does not answer makes the state `unknown`.
 *
 * @param topics null: all
 * @param http null: where the brokers' configuration says
 */
export async function gatherBackup(
  client: ClusterClient,
  topics: readonly string[] | null,
  http: readonly Address[] | null,
  findTimeoutMs = client.timeoutMs,
): Promise<GatheredBackup> {
  const failures: string[] = []
  const nodes = await attempt('the brokers cannot be asked', failures, async () => {
    const { clusterId } = await client.metadata([])
    return findHttpNodes(client, clusterId, await listBrokers(client), http, findTimeoutMs)
  })
  return nodes === null ? unknown(failures) : measureBackup(client, nodes, topics)
}

/** Like {@link gatherBackup}, for a caller that has found the nodes. Without a backup it opens no log. */
export async function measureBackup(
  client: ClusterClient,
  nodes: HttpNodes,
  topics: readonly string[] | null,
): Promise<GatheredBackup> {
  const backup = await readBackup(client, nodes, '?ends=true')
  const { point = null, gaps = [] } = backup.state === 'on' ? backup.archiver : {}
  if (point === null) return { backup, unarchived: [] }
  const failures: string[] = []
  const bounds = await attempt('the topics cannot be listed', failures, () =>
    readBounds(client, topics),
  )
  if (bounds === null) return unknown(failures)
  return { backup, unarchived: unarchivedOf(point, gaps, bounds) }
}

/** Asks every node. */
export async function readBackup(
  { io, timeoutMs }: Pick<ClusterClient, 'io' | 'timeoutMs'>,
  nodes: HttpNodes,
  query = '',
): Promise<Backup> {
  const missing = new Map(nodes.missing)
  const answers = await Promise.all(
    Array.from(nodes.found, async ([id, { address }]) => {
      try {
        const report = await getJson(io.fetchJson, address, `/api/backup${query}`, timeoutMs)
        return [report as BackupReport]
      } catch (error) {
        if (!(error instanceof UnreachableError)) throw error
        missing.set(id, error.message)
        return []
      }
    }),
  )
  return backupOf(answers.flat(), missing)
}

async function readBounds(
  client: ClusterClient,
  names: readonly string[] | null,
): Promise<TopicBounds[]> {
  const topics = await describeTopics(client, names)
  const led = topics.flatMap(({ partitions }) => partitions).filter(({ leader }) => leader >= 0)
  const starts = await readOffsets(client, led, START)
  const ends = await readOffsets(client, led, END)
  return topics.map(({ name, topicId, partitions }) => ({
    topic: name,
    topicId,
    partitions: partitions.map((it) => {
      const start = starts.get(partitionName(it))
      const end = ends.get(partitionName(it))
      return start === undefined || end === undefined ? null : { start, end }
    }),
  }))
}

/**
 * Asks each leader once, and leaves out what it does not answer: a degraded cluster must not delay
 * the report.
 */
async function readOffsets(
  client: ClusterClient,
  partitions: readonly PartitionState[],
  timestampMs: number,
): Promise<Map<string, number>> {
  const byLeader = Map.groupBy(partitions, ({ leader }) => leader)
  const answers = await Promise.all(
    Array.from(byLeader, ([leader, items]) =>
      attempt('Offsets', [], async () =>
        offsetsOnNode(client, await client.node(leader), items, timestampMs),
      ),
    ),
  )
  const known = answers.flatMap((it) => it ?? []).filter(({ errorCode }) => errorCode === 0)
  return new Map(known.map((it) => [partitionName(it), it.offset]))
}

function unknown(failures: readonly string[]): GatheredBackup {
  return { backup: { state: 'unknown', reason: failures.join('; ') }, unarchived: [] }
}
