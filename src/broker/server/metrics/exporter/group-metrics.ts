/**
 * kafka_exporter's metrics of consumer groups, and the lag ("backlog") of share groups, which is
 * measured in the same way.
 */
import type { Samples } from '#foundation/io'
import type { Broker } from '../../services.ts'
import type { GroupLimiters } from './group-limiters.ts'
import type { LagMeter } from './lag-meter.ts'
import { committedPositions, shareGroupPosition } from './positions.ts'
import type { GroupPartitionOffset } from './positions.ts'

/**
 * Computes a metric's value for a group's position in one partition, or null if the value is
 * unknown.
 */
type PositionGauge = (position: GroupPartitionOffset) => number | null

/**
 * @param limiters the cardinality limiters, which select the groups to report if there are too many
 * @param lagMeter computes the lag from the high watermarks, which it polls
 */
export function registerGroupMetrics(
  broker: Broker,
  limiters: GroupLimiters,
  lagMeter: LagMeter,
): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_consumergroup_members',
    help: 'Members of a group',
    kind: 'gauge',
    labels: ['consumergroup'],
    collect: () => memberCountSamples(limiters),
  })
  metrics.register({
    name: 'kafka_consumergroup_current_offset',
    help: 'Committed offset',
    kind: 'gauge',
    labels: ['consumergroup', 'topic', 'partition'],
    collect: () => byPartition(broker, limiters, ({ committed }) => committed),
  })
  metrics.register({
    name: 'kafka_consumergroup_current_offset_sum',
    help: 'Sum of the committed offsets, by topic',
    kind: 'gauge',
    labels: ['consumergroup', 'topic'],
    collect: () => sumByTopic(broker, limiters, ({ committed }) => committed),
  })
  metrics.register({
    name: 'kafka_consumergroup_lag',
    help: 'High watermark minus committed offset; no sample while the lag is unknown',
    kind: 'gauge',
    labels: ['consumergroup', 'topic', 'partition'],
    collect() {
      lagMeter.keepPolling()
      return byPartition(broker, limiters, (position) => lagMeter.lagOf(position))
    },
  })
  metrics.register({
    name: 'kafka_consumergroup_lag_sum',
    help: 'Sum of the lag, by topic; no sample while the lag of any partition is unknown',
    kind: 'gauge',
    labels: ['consumergroup', 'topic'],
    collect: () => sumByTopic(broker, limiters, (position) => lagMeter.lagOf(position)),
  })
  metrics.register({
    name: 'highwater_share_backlog',
    help: 'Lag of a share group: records that are neither acknowledged nor archived; no sample while the lag is unknown',
    kind: 'gauge',
    labels: ['group', 'topic', 'partition'],
    collect: () => backlogSamples(broker, limiters, lagMeter),
  })
}

function backlogSamples(broker: Broker, limiters: GroupLimiters, lagMeter: LagMeter): Samples {
  return limiters.backlogs.flatMap((shareState) => {
    const position = shareGroupPosition(shareState, broker.image())
    const value = position && lagMeter.lagOf(position)
    if (position === null || value === null) return [null]
    const { groupId: group, topic, partition } = position
    return [{ labels: { group, topic: topic.name, partition: String(partition.index) }, value }]
  })
}

function memberCountSamples(limiters: GroupLimiters): Samples {
  return limiters.members.flatMap(({ groupId, memberCount }) => [
    { labels: { consumergroup: groupId }, value: memberCount },
  ])
}

function byPartition(broker: Broker, limiters: GroupLimiters, valueOf: PositionGauge): Samples {
  return limiters.offsets.flatMap(function* (groupTopic) {
    const { groupId: consumergroup, topic } = groupTopic
    for (const position of committedPositions(groupTopic, broker.image())) {
      const value = valueOf(position)
      const partition = String(position.partition.index)
      yield value === null ? null : { labels: { consumergroup, topic, partition }, value }
    }
  })
}

function sumByTopic(broker: Broker, limiters: GroupLimiters, valueOf: PositionGauge): Samples {
  return limiters.offsets.flatMap(function* (groupTopic) {
    let sum: number | null = null
    for (const position of committedPositions(groupTopic, broker.image())) {
      const value = valueOf(position)
      sum = value === null ? null : (sum ?? 0) + value
      yield null
      if (sum === null) break
    }
    const labels = { consumergroup: groupTopic.groupId, topic: groupTopic.topic }
    yield sum === null ? null : { labels, value: sum }
  })
}
