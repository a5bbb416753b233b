/**
 * Finds the offset up to which the marks of `cancelAll` (state/emptying.ts) cover each partition's
 * current log. Throws the client's errors.
 */
import { partitionName } from '#foundation/base'
import { OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse } from '#kafka/protocol'
import { askLeaders, checkError } from '#client'
import type { ClusterClient } from '#client'
import { END, offsetsOnNode } from '#client/offsets'
import type { Mark } from '../state/stored.ts'
import type { Backlog } from './backlog.ts'

export interface MarkedBacklog extends Backlog {
  readonly mark: Mark | undefined
  /** The records below it are marked. 0 if the log has none of them. */
  readonly markedEnd: number
}

/** Each partition's high watermark, with the epoch of the leader that has told it. */
export async function readEnds(client: ClusterClient, backlogs: readonly Backlog[]) {
  const answers = await askLeaders(client, backlogs, (node, led) =>
    offsetsOnNode(client, node, led, END),
  )
  for (const it of answers) checkError(it.errorCode, `find the end of ${partitionName(it)}`)
  return new Map(answers.map((it) => [partitionName(it), it]))
}

/** Sends no request once the marked records are deleted. */
export async function withMarkedEnds(
  client: ClusterClient,
  marks: readonly Mark[],
  backlogs: readonly Backlog[],
): Promise<MarkedBacklog[]> {
  const all = backlogs.map((backlog) => {
    const name = partitionName(backlog.topicUuid, backlog.partition)
    return { ...backlog, mark: marks.find(({ partition }) => partition === name), markedEnd: 0 }
  })
  const open = all.filter(({ mark, start }) => (mark?.end ?? 0) > start)
  if (open.length === 0) return all
  const answers = await askLeaders(client, open, async (node, led) => {
    const { topics } = await node.send(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, {
      topics: Array.from(
        Map.groupBy(led, ({ topic }) => topic),
        ([topic, items]) => ({
          topic,
          partitions: items.map((it) => ({
            partition: it.partition,
            leaderEpoch: it.mark?.leaderEpoch ?? 0,
          })),
        }),
      ),
    })
    return topics.flatMap(({ topic, partitions }) => partitions.map((it) => ({ ...it, topic })))
  })
  for (const it of open) {
    const answer = answers.find((other) => partitionName(other) === partitionName(it))
    checkError(answer?.errorCode ?? -1, `find the cancelled jobs of ${partitionName(it)}`)
    it.markedEnd = Math.max(0, Math.min(it.mark?.end ?? 0, answer?.endOffset ?? 0))
  }
  return all
}
