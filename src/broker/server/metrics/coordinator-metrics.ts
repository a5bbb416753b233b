/**
 * Metrics of the group coordinator: Kafka's `group-coordinator-metrics` (GroupCoordinatorMetrics).
 */
import type { Samples } from '#foundation/io'
import { groupSummaries } from '#broker/coordinators/groups'
import type { Broker } from '../services.ts'
import { singleSample } from './collecting.ts'
import { CachedScan } from './stateful-values.ts'

/** The states of each group type. Each state has a sample even if no group is in it. */
const STATES = {
  classic: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable'],
  consumer: ['Empty', 'Assigning', 'Reconciling', 'Stable'],
  share: ['Empty', 'Stable'],
  streams: ['Empty', 'NotReady', 'Assigning', 'Reconciling', 'Stable'],
} as const

/** With more groups than this, the counts are cached for a minute. */
const UNCACHED_GROUPS_MAX = 10_000

/** The number of groups, by group type and then by state. */
type GroupCounts = Map<string, Map<string, number>>

export function registerCoordinatorMetrics(broker: Broker): void {
  registerGroups(broker)
  registerRebalancesAndCommits(broker)
}

function registerGroups(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const scan = new CachedScan(
    broker.io.clock,
    () => countGroups(broker),
    (groupCounts) =>
      sumOf([...groupCounts.values()].flatMap((counts) => [...counts.values()])) >
      UNCACHED_GROUPS_MAX,
  )
  function* byGroupType(): Samples {
    for (const [protocol, counts] of yield* scan.result()) {
      yield { labels: { protocol }, value: sumOf([...counts.values()]) }
    }
  }
  function* byState(groupType: keyof typeof STATES): Samples {
    const groupCounts = yield* scan.result()
    for (const [state, value] of groupCounts.get(groupType) ?? [])
      yield { labels: { state }, value }
  }
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_group_count',
    help: 'Groups that this node coordinates, by group type',
    kind: 'gauge',
    labels: ['protocol'],
    collect: byGroupType,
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
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_streams_group_count',
    help: 'Streams groups, by state',
    kind: 'gauge',
    labels: ['state'],
    collect: () => byState('streams'),
  })
}

function registerRebalancesAndCommits({ io, groups }: Broker): void {
  const { metrics } = io.telemetry
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_group_completed_rebalance_count',
    help: 'Rebalances that classic groups have completed',
    kind: 'counter',
    collect: () => singleSample(groups.totalOf('classic rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_consumer_group_rebalance_count',
    help: 'Rebalances (group epoch bumps) of consumer groups',
    kind: 'counter',
    collect: () => singleSample(groups.totalOf('consumer rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_share_group_rebalance_count',
    help: 'Rebalances (group epoch bumps) of share groups',
    kind: 'counter',
    collect: () => singleSample(groups.totalOf('share rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_streams_group_rebalance_count',
    help: 'Rebalances (group epoch bumps) of streams groups',
    kind: 'counter',
    collect: () => singleSample(groups.totalOf('streams rebalances')),
  })
  metrics.register({
    name: 'kafka_server_group_coordinator_metrics_offset_commit_count',
    help: 'Offset commits, counted per partition, including transactional ones',
    kind: 'counter',
    collect: () => singleSample(groups.totalOf('offset commits')),
  })
}

function* countGroups({ groups }: Broker): Generator<null, GroupCounts> {
  const groupCounts: GroupCounts = new Map()
  for (const [groupType, states] of Object.entries(STATES)) {
    groupCounts.set(groupType, new Map(states.map((state) => [state, 0])))
  }
  for (const { type, state } of groupSummaries(groups)) {
    const counts = groupCounts.get(type) ?? new Map<string, number>()
    groupCounts.set(type, counts.set(state, (counts.get(state) ?? 0) + 1))
    yield null
  }
  return groupCounts
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0)
}
