/** Logs metadata changes for operators: broker states and partition leaders. */
import { partitionName } from '#foundation/base'
import type { Telemetry } from '#foundation/io'
import type { BrokerImage, MetadataDelta } from '#kafka/metadata'

/** If more partitions than this change at once, only their number is logged. */
const NAMED_MAX = 20

/** Logs a live change. Not meant for the records replayed at startup. */
export function reportChange(delta: MetadataDelta, telemetry: Telemetry): void {
  for (const id of delta.cluster.brokers) {
    const before = delta.before.cluster.broker(id)
    const now = delta.image.cluster.broker(id)
    const what = changeOf(before, now)
    if (what === null) continue
    const level = what === 'fenced' && now?.inControlledShutdown === false ? 'warn' : 'info'
    telemetry.log(level, `broker.${what}`, `Broker ${id} is ${what}`, { broker: id })
  }
  reportLeaders(delta, telemetry)
}

export type BrokerChange = 'registered' | 'unfenced' | 'leaving' | 'fenced' | 'unregistered'

function changeOf(
  before: BrokerImage | undefined,
  now: BrokerImage | undefined,
): BrokerChange | null {
  if (now === undefined) return 'unregistered'
  if (before?.incarnationId !== now.incarnationId) return 'registered'
  if (before.fenced !== now.fenced) return now.fenced ? 'fenced' : 'unfenced'
  if (!before.inControlledShutdown && now.inControlledShutdown) return 'leaving'
  return null
}

function reportLeaders({ topics, cluster }: MetadataDelta, telemetry: Telemetry): void {
  // Created and deleted partitions do not count as leader changes.
  const moved = topics.partitions.filter(
    ({ partition, before }) => before !== undefined && before.leader !== partition.leader,
  )
  if (moved.length > NAMED_MAX) {
    const offline = moved.filter(({ partition }) => partition.leader < 0).length
    const why = cluster.brokers.length === 0 ? '' : ` with broker ${cluster.brokers.join(', ')}`
    const message = `${moved.length} partitions changed their leader${why}; ${offline} have none now`
    const level = offline > 0 ? 'warn' : 'info'
    telemetry.log(level, 'partition.leaders', message, { partitions: moved.length, offline })
    return
  }
  for (const { topic, partition, before } of moved) {
    const name = partitionName(topic.name, partition.index)
    const { leader, leaderEpoch } = partition
    const fields = { partition: name, leader, epoch: leaderEpoch, before: before?.leader ?? -1 }
    if (leader >= 0) {
      telemetry.log('info', 'partition.leader', `Broker ${leader} leads ${name} now`, fields)
    } else {
      telemetry.log('warn', 'partition.offline', `${name} has no leader any more`, fields)
    }
  }
}
