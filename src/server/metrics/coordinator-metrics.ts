/** Metrics of the group coordinator: Kafka's `group-coordinator-metrics` (GroupCoordinatorMetrics). */
import { groupCensus } from '../../coordinators/groups/index.ts'
import type { CountedGroup } from '../../coordinators/groups/index.ts'
import type { Samples } from '../../io/index.ts'
import type { Broker } from '../services.ts'
import { single } from './collecting.ts'

/** The states that each kind has. They have samples even while no group is in them. */
const STATES = {
  classic: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable'],
  consumer: ['Empty', 'Assigning', 'Reconciling', 'Stable'],
  share: ['Empty', 'Stable'],
} as const

export function registerCoordinatorMetrics(broker: Broker): void {
  registerGroups(broker)
  registerWork(broker)
}

function registerGroups(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const byState = (kind: keyof typeof STATES): Samples =>
    countBy(broker, 'state', STATES[kind], ({ type, state }) => (type === kind ? state : null))
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_group_count',
    help: 'Groups that this node coordinates, by kind',
    kind: 'gauge',
    labels: ['protocol'],
    collect: () => countBy(broker, 'protocol', Object.keys(STATES), ({ type }) => type),
  })
  metrics.register({
    name: 'highwater_classic_groups',
    help: 'Classic groups, by state',
    kind: 'gauge',
    labels: ['state'],
    collect: () => byState('classic'),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_consumer_group_count',
    help: 'Consumer groups, by state',
    kind: 'gauge',
    labels: ['state'],
    collect: () => byState('consumer'),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_share_group_count',
    help: 'Share groups, by state',
    kind: 'gauge',
    labels: ['state'],
    collect: () => byState('share'),
  })
}

function registerWork({ io, groups }: Broker): void {
  const { metrics } = io.telemetry
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_group_completed_rebalance_count',
    help: 'Rebalances that classic groups have completed',
    kind: 'counter',
    collect: () => single(groups.totalOf('classic rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_consumer_group_rebalance_count',
    help: 'New epochs of consumer groups',
    kind: 'counter',
    collect: () => single(groups.totalOf('consumer rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_share_group_rebalance_count',
    help: 'New epochs of share groups',
    kind: 'counter',
    collect: () => single(groups.totalOf('share rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_offset_commit_count',
    help: 'Committed offsets, one for each partition, also those in transactions',
    kind: 'counter',
    collect: () => single(groups.totalOf('offset commits')),
  })
}

/** @param valueOf null leaves the group out */
function* countBy(
  { groups }: Broker,
  label: string,
  always: readonly string[],
  valueOf: (group: CountedGroup) => string | null,
): Samples {
  const counts = new Map(always.map((value) => [value, 0]))
  for (const group of groupCensus(groups)) {
    const value = valueOf(group)
    if (value !== null) counts.set(value, (counts.get(value) ?? 0) + 1)
    yield null
  }
  for (const [text, value] of counts) yield { labels: { [label]: text }, value }
}
