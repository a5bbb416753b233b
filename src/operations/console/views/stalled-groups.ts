/**
 * The view that diagnoses the groups with the most lag, so that the overview page can warn of those
 * that are stalled. A group's own page gives the same diagnosis.
 */
import * as v from 'valibot'
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { lagOfGroups, listGroups, totalLag } from '#client/admin'
import type { GroupSummary } from '#client/admin'
import {
  COMMIT_INTERVAL_MS,
  diagnose,
  isOutboxGroup,
  findMisassigned,
  queueDelayedBy,
} from '#client/groups'
import type { Diagnosis } from '#client/groups'
import type { Listed, Views } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { lookAtGroup } from './group-watches.ts'
import { queuesWithLetters } from './job-queues.ts'

/** The overview is often left open, so its cost must not grow with the number of groups. */
const COMPARED_MAX = 100
const WATCHED_MAX = 10
const NAMED_MAX = 5
const FRESH_MS = 2_000

type Stalled = Views['stalledGroups']['value']

/** What was watched last. The view stays with a group whose members crash. */
const watchedIn = new WeakMap<Cluster, ReadonlySet<string>>()

export const stalledGroups: Endpoint<Views['stalledGroups']> = {
  query: v.object({}),
  // A page subscribes anew whenever it is sorted or searched. That must not repeat the work.
  run: ({ cluster }) => cluster.share(FRESH_MS, findStalled).recent(),
}

async function findStalled(client: ClusterClient, cluster: Cluster): Promise<Stalled> {
  const unknown: string[] = []
  const onMissing = ({ message }: Error): void => void unknown.push(message)
  const all = (await listGroups(client, onMissing)).filter((it) => !isOutboxGroup(it))
  // Asking for the lag of a group without members would open logs that nobody uses.
  const isIdle = ({ group, state }: GroupSummary): boolean =>
    state === 'Empty' && !watchedIn.get(cluster)?.has(group)
  const running = all.filter((it) => !isIdle(it))
  const lags = await lagOfGroups(client, running.slice(0, COMPARED_MAX), { isHasty: true })
  const compared = lags.filter(({ failure }) => failure === undefined)
  const misassigned = await nullOnError(findMisassigned(client, compared), onMissing)
  const behind = compared
    .filter((it) => queueDelayedBy(it, it.partitions) === null)
    .map(({ group, partitions }) => ({
      group,
      lag: misassigned?.has(group) ? Number.MAX_SAFE_INTEGER : totalLag(partitions),
    }))
    .filter(({ lag }) => lag !== 0)
    .sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0))
  const watched = behind.slice(0, WATCHED_MAX).map(({ group }) => group)
  watchedIn.set(cluster, new Set(watched))
  const diagnosed = await Promise.all(
    watched.map(async (group) => {
      const watch = await nullOnError(lookAtGroup(cluster, client, group), onMissing)
      return watch ? [{ group, ...diagnose(watch, COMMIT_INTERVAL_MS) }] : []
    }),
  )
  const sentencesOf = (isWanted: (it: Diagnosis) => boolean): Stalled['problems'] =>
    diagnosed
      .flat()
      .filter(isWanted)
      .map(({ group, sentence }) => ({ group, sentence }))
  return {
    problems: sentencesOf(({ isProblem }) => isProblem),
    quiet: sentencesOf(
      ({ isProblem, findings }) => !isProblem && findings[0]?.cause === 'rare-commits',
    ),
    deadLetters:
      (await nullOnError(queuesWithLetters(cluster, client, onMissing), onMissing)) ?? [],
    withoutMembers: await namesOf(client, all.filter(isIdle)),
    unwatched: running.length - compared.length + (behind.length - watched.length),
    unknown,
  }
}

/** Names only groups that the user may describe, because each name is a link. Opens no log. */
async function namesOf(client: ClusterClient, groups: GroupSummary[]): Promise<Listed<string>> {
  const first = await lagOfGroups(client, groups.slice(0, NAMED_MAX), { topics: [] })
  const rows = first.flatMap(({ group, failure }) => (failure === undefined ? group : []))
  return { rows, total: groups.length }
}
