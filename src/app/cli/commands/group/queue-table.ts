/**
 * Gathers and formats what `group describe` shows of a share group: records in flight, waiting,
 * redelivered and dead. Kafka's protocol has only start offsets and lag, so the partition leaders
 * are asked over HTTP.
 */
import { counted, partitionName, topicsOfQueue } from '#foundation/base'
import { findLeaders, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { deadLetterCounts } from '#client/admin'
import type { GroupDescription, PartitionLag } from '#client/admin'
import { gatherQueue } from '#client/http'
import type { HttpAddress, QueueRow } from '#client/http'
import { note } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'

/** Null where the partition's leader has not told. The figures are those of {@link QueueRow}. */
export interface QueueFigures {
  /** How many members are assigned the partition. */
  readonly memberCount: number
  readonly inFlight: number | null
  readonly holders: QueueRow['holders'] | null
  readonly waiting: number | null
  readonly redelivered: number | null
  readonly dead: number | null
  /** Since when `redelivered` and `dead` are counted. */
  readonly sinceMs: number | null
  /** Null too if no dead letter is failing. */
  readonly deadLetterProblem: string | null
}

/** Adds what the leaders say over HTTP, and notes those that cannot be asked. */
export async function queueFigures(
  client: ClusterClient,
  { group, members }: GroupDescription,
  lags: readonly PartitionLag[],
  http: readonly HttpAddress[] | null,
): Promise<Array<PartitionLag & QueueFigures>> {
  if (lags.length === 0) return []
  const unknown = (why: string): void => note(oneLine(`what is in flight is unknown: ${why}`))
  const tell = ({ message }: Error): void => unknown(message)
  const queue = await nullOnError(gatherQueue(client, group, http), tell)
  const topics = lags.flatMap(({ topic, end }) => (end === null ? [] : [topic]))
  const leaders =
    (await nullOnError(findLeaders(client, topics), tell)) ?? new Map<string, number>()
  const leaderIds = new Set(leaders.values())
  for (const [id, why] of queue?.missing ?? []) {
    if (leaderIds.has(id)) note(oneLine(`broker ${id} does not say what is in flight: ${why}`))
  }
  const rows = new Map(queue?.rows.map((row) => [partitionName(row), row]))
  const assigned = Map.groupBy(
    members.flatMap(({ partitions }) => partitions),
    (it) => partitionName(it),
  )
  return lags.map((lag) => {
    const name = partitionName(lag)
    const row = rows.get(name)
    const leaderId = leaders.get(name) ?? -1
    // A leader that has not loaded the partition has locked none of its records.
    const isIdle = leaderId >= 0 && queue?.missing.has(leaderId) === false
    return {
      ...lag,
      memberCount: assigned.get(name)?.length ?? 0,
      inFlight: row?.inFlight ?? (isIdle ? 0 : null),
      holders: row?.holders ?? (isIdle ? [] : null),
      waiting: row?.waiting ?? null,
      redelivered: row?.redelivered ?? null,
      dead: row?.dead ?? null,
      sinceMs: row?.sinceMs ?? null,
      deadLetterProblem: row?.deadLetterProblem ?? null,
    }
  })
}

type Row = PartitionLag & Partial<QueueFigures>

/** One line for each reason why dead letters cannot be written. */
export function deadLetterProblems(rows: readonly Row[]): string[] {
  const byProblem = Map.groupBy(rows, ({ deadLetterProblem }) => deadLetterProblem ?? null)
  return [...byProblem].flatMap(([problem, stuck]) => {
    const names = stuck.map((it) => partitionName(it)).join(', ')
    return problem === null ? [] : [`Dead letters of ${names} cannot be written: ${problem}`]
  })
}

/** Empty unless the group is that of a job queue. The count is null if it is unknown. */
export async function deadLettersOf(
  client: ClusterClient,
  group: string,
): Promise<{ deadLetters?: number | null }> {
  const counts = await nullOnError(deadLetterCounts(client, topicsOfQueue(group)), () => {})
  const deadLetters = counts?.get(group)
  return deadLetters === undefined ? {} : { deadLetters }
}

export function deadLettersText(queue: string, count: number | null): string {
  if (count === null) return 'The dead letters of the job queue are unknown: no leader answers'
  const hint = count > 0 ? `: see 'highwater queue dead ${queue}'` : ''
  return `The job queue has ${counted(count, 'dead letter')}${hint}`
}

/**
 * Leaves out the leaders' figures if none has answered.
 *
 * @param isJobQueue its workers write their own dead letters, which no leader counts
 */
export function queueColumns(rows: readonly Row[], isJobQueue: boolean): Column<Row>[] {
  const figure = (title: string, cell: (row: Row) => number | null | undefined): Column<Row> => ({
    title,
    align: 'right',
    cell: (row) => cell(row) ?? null,
  })
  const ofLeaders = [
    figure('in flight', ({ inFlight }) => inFlight),
    figure('to retry', ({ waiting }) => waiting),
    figure('redelivered', ({ redelivered }) => redelivered),
    ...(isJobQueue ? [] : [figure('dead', ({ dead }) => dead)]),
  ]
  return [
    { title: 'topic', cell: ({ topic }) => topic },
    figure('partition', ({ partition }) => partition),
    figure('start', ({ committed }) => committed),
    figure('end', ({ end }) => end),
    figure('lag', ({ lag }) => lag),
    figure('members', ({ memberCount }) => memberCount),
    ...(rows.some(({ inFlight }) => inFlight !== null) ? ofLeaders : []),
  ]
}
