/**
 * Computes whether the partitions of topics can be read and written now. The failure forecast
 * ("Pull the plug") uses the same calculation.
 */
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { outageNow } from '#operations/doctor'
import type { PartitionFacts, TopicFacts } from '#operations/doctor'
import type { PartitionService, Service, StoppedGroups } from '../contract/index.ts'
import { hasSettings } from './cluster.ts'
import type { Cluster, Nodes } from './cluster.ts'

type Failures = Pick<Nodes, 'down' | 'lacksController'>

export function serviceOfPartition(
  topic: TopicFacts,
  partition: PartitionFacts,
  { down, lacksController }: Failures,
): PartitionService {
  const { offline, readOnly } = outageNow(topic, partition, down)
  if (offline) return 'offline'
  // The leader's lease needs either the controller or enough followers: see replication/leader/lease.ts.
  if (readOnly) return lacksController ? 'endUnknown' : 'readOnly'
  const { inSync, replicas } = partition
  if (inSync.length >= replicas.length) return 'whole'
  return hasSettings(topic) ? 'underReplicated' : 'writesUnknown'
}

export function sumServices(partitions: readonly PartitionService[]): Service {
  const sum = {
    offline: 0,
    endUnknown: 0,
    readOnly: 0,
    writesUnknown: 0,
    underReplicated: 0,
    whole: 0,
  }
  for (const it of partitions) sum[it] += 1
  return sum
}

export function serviceOf(topics: readonly TopicFacts[], failures: Failures): Service {
  return sumServices(
    topics.flatMap((topic) =>
      topic.partitions.map((it) => serviceOfPartition(topic, it, failures)),
    ),
  )
}

/** Gives a function for the sum of some topics. It leaves out those that the user may not describe. */
export async function servicesIn(cluster: Cluster): Promise<(names: readonly string[]) => Service> {
  const [nodes, topics] = await Promise.all([cluster.nodes.get(), cluster.topics.recent()])
  const byName = new Map(topics.map((it) => [it.topic, it]))
  return (names) =>
    serviceOf(
      names.flatMap((name) => byName.get(name) ?? []),
      nodes,
    )
}

/** Consumer groups write to the offsets topic when they form and when they commit. */
export function stoppedGroups(topics: readonly TopicFacts[], failures: Failures): StoppedGroups {
  const offsets = topics.find(({ topic }) => topic === OFFSETS_TOPIC)
  // The topic is hidden from the user, or needs a controller to be created.
  if (offsets === undefined) return failures.lacksController ? 'some' : 'none'
  const { offline, endUnknown, readOnly } = serviceOf([offsets], failures)
  const stopped = offline + endUnknown + readOnly
  return stopped === 0 ? 'none' : stopped === offsets.partitions.length ? 'all' : 'some'
}

const WORST_FIRST = [
  'offline',
  'endUnknown',
  'readOnly',
  'writesUnknown',
  'underReplicated',
  'whole',
] as const
const COUNTED_MAX = 2 ** 32

export function worstOf(service: Service): PartitionService {
  return WORST_FIRST.find((it) => service[it] > 0) ?? 'whole'
}

/** Higher is worse: first by the worst state, then by the number of partitions in it. */
export function troubleOf(service: Service): number {
  const worst = worstOf(service)
  return worst === 'whole' ? 0 : service[worst] + COUNTED_MAX * (5 - WORST_FIRST.indexOf(worst))
}
