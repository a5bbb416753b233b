/** Asks the brokers for hanging or slow disks, and for partitions whose commits have stalled. */
import { counted, diskStateText } from '#foundation/base'
import type { DiskReading, StalledCommits } from '#foundation/base'
import { within } from '#foundation/io'
import { DescribeStallsRequest, DescribeStallsResponse } from '#kafka/protocol/extensions'
import type { ClusterClient } from '../cluster-client.ts'
import type { ClusterView } from './health.ts'

/** Most fenced brokers are down, and some of those are silent. */
const FENCED_MS = 1_000

interface DegradedDisk extends DiskReading {
  readonly broker: number
  readonly path: string
}

interface HandedOverReplicas {
  readonly broker: number
  /** `hanging`, `slow` or `full`. */
  readonly cause: string
  readonly replicas: number
}

export interface Stalls {
  readonly hangingDisks: readonly DegradedDisk[]
  readonly slowDisks: readonly DegradedDisk[]
  readonly steppedAside: readonly HandedOverReplicas[]
  readonly stalledPartitions: readonly StalledCommits[]
}

/**
 * Leaves out a broker that is silent for `waitMs`, lacks the request, or refuses it: it takes
 * DESCRIBE on the cluster.
 */
export async function findStalls(
  client: ClusterClient,
  { brokers, unreachable }: ClusterView,
  waitMs = client.timeoutMs,
): Promise<Stalls> {
  const asked = brokers
    .filter(({ id }) => !unreachable.includes(id))
    .map(async ({ id, host, port, isFenced }) => {
      const asking = client
        .at({ host, port })
        .then((node) =>
          node.versionOf(DescribeStallsRequest) === null
            ? null
            : node.send(DescribeStallsRequest, DescribeStallsResponse, {}),
        )
      const answer = await within(client.io.clock, isFenced ? FENCED_MS : waitMs, asking)
      return answer?.brokerId === id ? [{ ...answer, isFenced }] : []
    })
  const answers = (await Promise.all(asked)).flat()
  // A fenced broker may not know that it leads nothing.
  const current = answers.filter(({ isFenced }) => !isFenced)
  const disksThatAre = (state: DegradedDisk['state']): DegradedDisk[] =>
    answers.flatMap(({ brokerId: broker, dirs }) =>
      dirs
        .filter((dir) => dir.state === state)
        .map(({ path, oldestWaitMs, recentFlushMs: flushMs }) => ({
          broker,
          path,
          state,
          oldestWaitMs,
          recentFlushMs: flushMs < 0 ? null : flushMs,
        })),
    )
  return {
    hangingDisks: disksThatAre('hanging'),
    slowDisks: disksThatAre('slow'),
    steppedAside: current.find(({ aside }) => aside.length > 0)?.aside ?? [],
    stalledPartitions: current.flatMap(({ partitions }) => partitions),
  }
}

export function degradedDiskText(disk: DegradedDisk): string {
  return `${disk.path} of broker ${disk.broker} ${diskStateText(disk)}`
}

export function handedOverText({ broker, cause, replicas }: HandedOverReplicas): string {
  return `${counted(replicas, 'replica')} of broker ${broker}, for a ${cause} disk`
}
