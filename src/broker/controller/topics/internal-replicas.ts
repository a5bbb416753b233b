/**
 * Adds replicas to the internal topics that were created before all brokers had started, so that the
 * order of the first starts does not decide which failures a cluster survives. These are ordinary
 * reassignments, which the leaders throttle.
 */
import {
  ADDING_REPLICAS_KEY,
  configResourceTypes,
  DEFAULT_REPLICAS,
  defaultMinIsr,
  INTERNAL_TOPICS,
  REDUCED_REPLICAS_KEY,
  replicationKeysOf,
  topicsListedIn,
  withReplicaDefaults,
} from '#kafka/metadata'
import type {
  BrokerImage,
  BrokerSettings,
  InternalTopic,
  MetadataImage,
  MetadataRecord,
  TopicImage,
} from '#kafka/metadata'
import { isCordoned } from '../brokers/cordon.ts'
import { MIN_IN_SYNC_REPLICAS } from '../cluster/activation.ts'
import { changeRecords } from '../cluster/configs.ts'
import { changePartition } from '../partitions/partition-change.ts'
import { beginReassignment, isReassigning } from '../partitions/reassignment-progress.ts'
import { rulesByTopic } from '../partitions/topic-rules.ts'
import { layoutOf } from './create-topics.ts'
import { storeTopicList } from './reduced-replicas.ts'

/** The next step, as one batch. Empty if there is nothing to do now. */
export function addInternalReplicas(
  image: MetadataImage,
  settings: BrokerSettings,
): MetadataRecord[] {
  const { cluster, configs, topics } = image
  // A broker that is down or cordoned may be leaving, and the others must be able to take its replicas.
  const brokers = [...cluster.brokers.values()].filter(
    (it) => cluster.isActive(it.id) && !isCordoned(it),
  )
  const wasAdding = topicsListedIn(configs, ADDING_REPLICAS_KEY)
  const reduced = topicsListedIn(configs, REDUCED_REPLICAS_KEY)
  const adding: string[] = []
  const records: MetadataRecord[] = []
  for (const internal of INTERNAL_TOPICS) {
    const topic = topics.byName(internal.name)
    if (topic === undefined || reduced.includes(topic.name)) continue
    const begun = isFactorSet(image, settings, internal)
      ? []
      : [...beginAdditions(image, settings, topic, brokers)]
    records.push(...begun)
    if (begun.length > 0) adding.push(topic.name)
    else if (!wasAdding.includes(topic.name)) continue
    else if (topic.partitions.some((it) => it.addingReplicas.length > 0)) adding.push(topic.name)
    else records.push(...raiseMinIsr(image, settings, topic))
  }
  return [...storeTopicList(image, ADDING_REPLICAS_KEY, adding), ...records]
}

/** The controller knows its own file and what is stored in the cluster, but no broker's file. */
function isFactorSet(
  { cluster, configs }: MetadataImage,
  settings: BrokerSettings,
  topic: InternalTopic,
): boolean {
  return replicationKeysOf(topic).some(
    (key) =>
      settings.isSet(key) ||
      [...cluster.brokers.keys()].some((id) => configs.ofBroker(id).has(key)),
  )
}

/** The present replicas keep their order, so no coordinator moves. */
function* beginAdditions(
  image: MetadataImage,
  settings: BrokerSettings,
  topic: TopicImage,
  brokers: readonly BrokerImage[],
): Generator<MetadataRecord> {
  const count = Math.min(brokers.length, DEFAULT_REPLICAS)
  const short = topic.partitions.filter(
    (it) => it.replicas.length < count && it.leader >= 0 && !isReassigning(it),
  )
  if (short.length === 0) return
  const rules = rulesByTopic(image, settings, { election: 'online' })(topic)
  const loads = new Map<number, number>()
  const loadOf = (id: number): number => loads.get(id) ?? 0
  const assign = (id: number): void => void loads.set(id, loadOf(id) + 1)
  for (const { replicas } of topic.partitions) replicas.forEach(assign)
  for (const partition of short) {
    const replicas = [...partition.replicas]
    while (replicas.length < count) {
      const racks = replicas.map((id) => image.cluster.broker(id)?.rack)
      const free = brokers.filter(({ id }) => !replicas.includes(id))
      // Equal brokers take turns, so that they share the partitions when the leader fails.
      const turn = partition.index % free.length
      const { id } = [...free.slice(turn), ...free.slice(0, turn)].reduce((best, it) => {
        const byRack = Number(racks.includes(it.rack)) - Number(racks.includes(best.rack))
        return (byRack || loadOf(it.id) - loadOf(best.id)) < 0 ? it : best
      })
      replicas.push(id)
      assign(id)
    }
    const target = beginReassignment(partition, replicas)
    const record = changePartition(topic.id, partition, target, rules)
    if (record !== null) yield record
  }
}

/**
 * A topic that was created with few replicas has stored a minimum of 1. It rises only when the last
 * replica is in sync, because a partition rejects writes with fewer.
 */
function raiseMinIsr(
  image: MetadataImage,
  settings: BrokerSettings,
  { name, partitions }: TopicImage,
): Iterable<MetadataRecord> {
  if (partitions.some(({ replicas }) => replicas.length < DEFAULT_REPLICAS)) return []
  const { configs } = layoutOf(name, withReplicaDefaults(settings, DEFAULT_REPLICAS))
  const ofNewTopic = Number(configs[MIN_IN_SYNC_REPLICAS] ?? 1)
  const wanted = Math.min(ofNewTopic, defaultMinIsr(DEFAULT_REPLICAS))
  const current = image.configs.ofTopic(name)
  if (Number(current.get(MIN_IN_SYNC_REPLICAS) ?? wanted) >= wanted) return []
  const changes = new Map([[MIN_IN_SYNC_REPLICAS, String(wanted)]])
  return changeRecords(image, { type: configResourceTypes.TOPIC, name }, current, changes)
}
