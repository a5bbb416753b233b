/**
 * For a dry run of `reassign start`: makes the checks that the cluster would make in a real run.
 */
import { partitionName, someOf } from '#foundation/base'
import { DescribeClusterRequest, errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '#client'
import { isBrokerCordoned, listBrokers, logDirsOf } from '#client/admin'
import { noteRefusal, previewPermissions } from '../../preview.ts'
import { dirsToAsk, logDirMovesOf } from '../../reassign/log-dir-plan.ts'
import type { Move } from '../../reassign/planner.ts'

/** From this version on, DescribeCluster also lists the brokers that are down (KIP-1073). */
const LISTS_ALL_BROKERS_SINCE = 2

/** Throws KafkaError for a log dir that cannot be used. */
export async function previewStart(
  client: ClusterClient,
  moves: readonly Move[],
  { throttle, logDirThrottle }: { readonly throttle?: number; readonly logDirThrottle?: number },
): Promise<void> {
  const isThrottled = (throttle ?? logDirThrottle) !== undefined
  await previewPermissions(client, 'start the plan', {
    cluster: isThrottled ? ['ALTER', 'ALTER_CONFIGS'] : ['ALTER'],
    topics: [throttle === undefined ? [] : moves.map(({ topic }) => topic), 'ALTER_CONFIGS'],
  })
  const brokers = await listBrokers(client)
  const upIds = brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id)
  const version = (await client.any()).versionOf(DescribeClusterRequest) ?? 0
  const added = moves.flatMap((move) =>
    move.replicas.filter((id) => !move.from.includes(id)).map((id) => ({ id, move })),
  )
  const { asked } = dirsToAsk(moves, upIds)
  const ids = upIds.filter(
    (id) => added.some((it) => it.id === id) || asked.some((it) => it.broker === id),
  )
  const logDirs = await logDirsOf(client, ids, moves, () => {})
  for (const [id, some] of Map.groupBy(added, (it) => it.id)) {
    const refuse = (problem: string): void => {
      const action = `move ${someOf(some.map(({ move }) => partitionName(move)))}`
      noteRefusal(errorCodes.INVALID_REPLICA_ASSIGNMENT, action, `broker ${id} ${problem}`)
    }
    if (isBrokerCordoned(logDirs.get(id) ?? [])) refuse('is cordoned')
    else if (version >= LISTS_ALL_BROKERS_SINCE && !brokers.some((it) => it.id === id))
      refuse('is not registered')
  }
  logDirMovesOf(asked, logDirs)
}
