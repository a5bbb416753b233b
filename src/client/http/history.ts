/**
 * Asks the nodes of a Highwater cluster for their metrics of the last hour. `join-history.ts`
 * merges the responses into one time series.
 */
import type {
  CommittedOffsetsReport,
  HighWatermarksReport,
  TrafficReport,
} from '#kafka/http-reports'
import type { ClusterClient } from '../cluster-client.ts'
import { UnreachableError } from '../errors.ts'
import { joinLag, joinTraffic } from './join-history.ts'
import type { Answers, LagHistory, TrafficHistory } from './join-history.ts'
import { getJson } from './node-http.ts'
import type { HttpNodes } from './node-http.ts'

type Asker = Pick<ClusterClient, 'io' | 'timeoutMs'>

const ROUTE = '/console/node/history'
/** Keeps the URL short. */
const TOPICS_PER_REQUEST = 25

/**
 * Records and bytes per second, added up over the nodes.
 *
 * @param topic null for all topics that the caller may describe
 * @param holders the nodes without which a sum is incomplete; null for all
 */
export async function readTrafficHistory(
  client: Asker,
  nodes: HttpNodes,
  topic: string | null,
  holders: ReadonlySet<number> | null,
): Promise<TrafficHistory> {
  const query = topic === null ? '' : `?topic=${encodeURIComponent(topic)}`
  return joinTraffic(await askAll<TrafficReport>(client, nodes, `traffic${query}`), holders)
}

/** A consumer group's lag, in the topics that the caller may describe. */
export async function readLagHistory(
  client: Asker,
  nodes: HttpNodes,
  groupId: string,
): Promise<LagHistory> {
  const query = `commits?group=${encodeURIComponent(groupId)}`
  const commits = await askAll<CommittedOffsetsReport>(client, nodes, query)
  const reports = [...commits.reports.values()]
  const topics = [...new Set(reports.flatMap((it) => it.topics.map(({ topic }) => topic)))]
  const ends: HighWatermarksReport[] = []
  const missing = new Map(commits.missing)
  while (topics.length > 0) {
    const some = topics.splice(0, TOPICS_PER_REQUEST).join('&topic=')
    const answers = await askAll<HighWatermarksReport>(client, nodes, `ends?topic=${some}`)
    ends.push(...answers.reports.values())
    for (const [id, reason] of answers.missing) missing.set(id, reason)
  }
  return joinLag({ ...commits, missing }, ends)
}

async function askAll<Report>(
  { io, timeoutMs }: Asker,
  nodes: HttpNodes,
  path: string,
): Promise<Answers<Report>> {
  const reports = new Map<number, Report>()
  const missing = new Map(nodes.missing)
  const asked = Array.from(nodes.found, async ([id, { address }]) => {
    try {
      reports.set(
        id,
        (await getJson(io.fetchJson, address, `${ROUTE}/${path}`, timeoutMs)) as Report,
      )
    } catch (error) {
      if (!(error instanceof UnreachableError)) throw error
      missing.set(id, error.message)
    }
  })
  await Promise.all(asked)
  return { reports, missing }
}
