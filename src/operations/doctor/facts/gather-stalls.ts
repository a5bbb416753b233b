/**
 * Observes the lagging groups for a while, because one observation cannot show whether a group
 * makes progress.
 */
import type { ClusterClient } from '#client'
import { totalLag, unknownLags } from '#client/admin'
import type { GroupLag } from '#client/admin'
import { diagnose, findMisassigned, hasMoved, queueDelayedBy, watchGroup } from '#client/groups'
import { attempt } from './attempt.ts'
import type { ClusterFacts, DiagnosedGroup } from './cluster-facts.ts'

/** Of the groups with members, and as many again without. Each costs several requests a second. */
const WATCHED_MAX = 20

/**
 * Adds `diagnosed` to the facts. Returns as soon as every group with members has moved, and
 * otherwise after three commit intervals, or twelve if members come and go.
 */
export async function gatherStalls(
  client: ClusterClient,
  facts: ClusterFacts,
  commitIntervalMs: number,
): Promise<ClusterFacts> {
  const unknown = [...facts.unknown]
  const misassigned = await attempt('Subscriptions of groups', unknown, () =>
    findMisassigned(
      client,
      facts.groups.filter(({ failure }) => failure === undefined),
    ),
  )
  const urgencyOf = (it: GroupLag): number =>
    misassigned?.has(it.group) ? Number.MAX_SAFE_INTEGER : lagOf(it)
  const behind = facts.groups
    .filter((it) => mayBeBehind(it) || misassigned?.has(it.group))
    .sort((a, b) => urgencyOf(b) - urgencyOf(a))
  // A group without members is often just not in use, which no wait would show.
  const idle = behind.filter(({ state }) => state === 'Empty').slice(0, WATCHED_MAX)
  const running = behind.filter(({ state }) => state !== 'Empty').slice(0, WATCHED_MAX)
  const leftOut = behind.length - idle.length - running.length
  if (leftOut > 0) unknown.push(`Whether groups stall: ${leftOut} with less lag were not watched`)
  const lookAt = async ({ group }: GroupLag, intervalMs: number): Promise<DiagnosedGroup[]> => {
    const watch = await attempt(`Whether group ${group} stalls`, unknown, () =>
      watchGroup(client, group, intervalMs, hasMoved),
    )
    return watch ? [{ group, ...diagnose(watch, commitIntervalMs) }] : []
  }
  const diagnosed = await Promise.all([
    ...running.map((it) => lookAt(it, commitIntervalMs)),
    ...idle.map((it) => lookAt(it, 0)),
  ])
  return { ...facts, diagnosed: diagnosed.flat(), unknown }
}

/** A group that has never committed comes first. */
function lagOf({ partitions }: GroupLag): number {
  return totalLag(partitions) ?? Number.MAX_SAFE_INTEGER
}

/** A group without any offset may be one whose consumers fail on their first record. */
function mayBeBehind(group: GroupLag): boolean {
  const { partitions, protocolType, failure, state } = group
  if (failure !== undefined) return false
  // Its offsets wait for the time of their jobs, so a watch would only cost time.
  if (state !== 'Empty' && queueDelayedBy(group, partitions) !== null) return false
  if (partitions.length === 0) return protocolType === 'consumer'
  return totalLag(partitions) !== 0 || unknownLags(partitions) > 0
}
