/** kafka_exporter's metrics of consumer groups, and the backlog of share groups, which is measured like their lag. */
import { consumedTopics, groupCensus } from '../../../coordinators/groups/index.ts'
import type { Samples } from '../../../io/index.ts'
import type { Broker } from '../../services.ts'
import type { LagMeter } from './lag-meter.ts'
import { positionsIn, queuePositions } from './positions.ts'
import type { Position } from './positions.ts'

/** Null: it is not known. */
type Figure = (position: Position) => number | null

export function registerGroupMetrics(broker: Broker, meter: LagMeter): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_consumergroup_members',
    help: 'Members of a group',
    kind: 'gauge',
    labels: ['consumergroup'],
    collect: () => members(broker),
  })
  metrics.register({
    name: 'kafka_consumergroup_current_offset',
    help: 'Committed offset',
    kind: 'gauge',
    labels: ['consumergroup', 'topic', 'partition'],
    collect: () => byPartition(broker, ({ committed }) => committed),
  })
  metrics.register({
    name: 'kafka_consumergroup_current_offset_sum',
    help: 'Committed offsets, added up by topic',
    kind: 'gauge',
    labels: ['consumergroup', 'topic'],
    collect: () => sumByTopic(broker, ({ committed }) => committed),
  })
  metrics.register({
    name: 'kafka_consumergroup_lag',
    help: 'High watermark minus committed offset; no sample while that is not known',
    kind: 'gauge',
    labels: ['consumergroup', 'topic', 'partition'],
    collect() {
      meter.keepRunning()
      return byPartition(broker, (position) => meter.lagOf(position))
    },
  })
  metrics.register({
    name: 'kafka_consumergroup_lag_sum',
    help: 'Lag, added up by topic; no sample while a part is not known',
    kind: 'gauge',
    labels: ['consumergroup', 'topic'],
    collect: () => sumByTopic(broker, (position) => meter.lagOf(position)),
  })
  metrics.register({
    name: 'highwater_share_backlog',
    help: 'Records that a share group has neither accepted nor given up; no sample while that is not known',
    kind: 'gauge',
    labels: ['group', 'topic', 'partition'],
    collect: () => backlogs(broker, meter),
  })
}

function* backlogs(broker: Broker, meter: LagMeter): Samples {
  for (const position of queuePositions(broker)) {
    const { groupId: group, topic, partition } = position
    const value = meter.lagOf(position)
    const labels = { group, topic: topic.name, partition: String(partition.index) }
    yield value === null ? null : { labels, value }
  }
}

function* members({ groups }: Broker): Samples {
  for (const { groupId, memberCount } of groupCensus(groups)) {
    yield { labels: { consumergroup: groupId }, value: memberCount }
  }
}

function* byPartition(broker: Broker, figure: Figure): Samples {
  for (const consumed of consumedTopics(broker.groups)) {
    const { groupId: consumergroup, topic } = consumed
    for (const position of positionsIn(consumed, broker.image())) {
      const value = figure(position)
      const partition = String(position.partition.index)
      yield value === null ? null : { labels: { consumergroup, topic, partition }, value }
    }
  }
}

function* sumByTopic(broker: Broker, figure: Figure): Samples {
  for (const consumed of consumedTopics(broker.groups)) {
    let sum: number | null = null
    for (const position of positionsIn(consumed, broker.image())) {
      const value = figure(position)
      sum = value === null ? null : (sum ?? 0) + value
      yield null
      if (sum === null) break
    }
    const labels = { consumergroup: consumed.groupId, topic: consumed.topic }
    yield sum === null ? null : { labels, value: sum }
  }
}
