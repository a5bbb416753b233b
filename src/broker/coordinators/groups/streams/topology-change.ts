/**
 * Decides which topology a streams group has after a member joins. Apache Kafka always keeps the
 * topology of the first member. Under that rule, an application whose internal topics cannot be
 * created could not even lower their replication factor.
 */
import { present, someOf } from '#foundation/base'
import { refusal } from '../epochs/members.ts'
import type { MemberRefusal } from '../epochs/members.ts'
import type { GroupStep } from '../kind.ts'
import type { StreamsGroup } from './group.ts'
import { StoredTopology } from './stored-topology.ts'
import type { Subtopology, TopicInfo, Topology } from './topology.ts'
import type { Heartbeat } from './validation.ts'

const DIFFERENCE_LENGTH_MAX = 1_000

/** A member with an older topology may join, and is told so. */
export function topologyAfterJoin(
  step: GroupStep,
  group: StreamsGroup,
  call: Heartbeat,
): StoredTopology | MemberRefusal {
  const [stored, given] = [group.topology, present(call.topology, 'A join has a topology')]
  if (stored === null) return new StoredTopology(given)
  if (given.epoch < stored.value.epoch || stored.equals(given)) return stored
  const { offsets } = step.state
  const isWithoutTasks =
    group.basis.validatedTopologyEpoch !== stored.value.epoch &&
    [...group.owners.values()].every(({ size }) => size === 0)
  const hasRun = offsets.committed.has(group.groupId) || offsets.hasOpenTransaction(group.groupId)
  // The others would get tasks of a topology that they do not have.
  const isAlone = [...group.members.keys()].every((id) => id === call.memberId)
  const hasSameTasks = new StoredTopology(withoutSettings(stored.value)).equals(
    withoutSettings(given),
  )
  if (isWithoutTasks && (hasSameTasks || (isAlone && !hasRun))) return new StoredTopology(given)
  const way =
    isWithoutTasks && !hasRun
      ? 'Stop its other members first'
      : 'Stop the application and delete the group'
  const difference = differenceOf(stored.value, given).slice(0, DIFFERENCE_LENGTH_MAX)
  return refusal(
    'INVALID_REQUEST',
    `Topology updates are not supported yet. The group has another topology: ${difference}. ${way}, or use another application.id.`,
  )
}

/** The replicas and settings of an internal topic count only when it is created. */
function withoutSettings({ epoch, subtopologies }: Topology): Topology {
  const bare = (topic: TopicInfo) => ({ ...topic, replicationFactor: 0, topicConfigs: [] })
  return {
    epoch,
    subtopologies: subtopologies.map((it) => ({
      ...it,
      repartitionSourceTopics: it.repartitionSourceTopics.map(bare),
      stateChangelogTopics: it.stateChangelogTopics.map(bare),
    })),
  }
}

/** Names the first one. */
function differenceOf(stored: Topology, given: Topology): string {
  const [ofGroup, ofMember] = [new Map(factsOf(stored)), new Map(factsOf(given))]
  for (const fact of new Set([...ofGroup.keys(), ...ofMember.keys()])) {
    const [one = [], other = []] = [ofGroup.get(fact), ofMember.get(fact)]
    const [inOne, inOther] = [new Set(one), new Set(other)]
    const [lost, added] = [
      one.filter((it) => !inOther.has(it)),
      other.filter((it) => !inOne.has(it)),
    ]
    if (lost.length + added.length === 0) continue
    const shown = (values: string[]): string => (values.length === 0 ? 'none' : someOf(values))
    return `they differ in ${fact} (only the group: ${shown(lost)}; only this member: ${shown(added)})`
  }
  return 'they list the same topics in another order'
}

type Fact = [name: string, values: readonly string[]]

function* factsOf({ epoch, subtopologies }: Topology): Generator<Fact> {
  yield ['the subtopologies', subtopologies.map(({ subtopologyId }) => subtopologyId)]
  for (const subtopology of subtopologies) yield* factsOfSubtopology(subtopology)
  yield ['the epoch', [String(epoch)]]
}

function* factsOfSubtopology(subtopology: Subtopology): Generator<Fact> {
  const { sourceTopics, repartitionSourceTopics, stateChangelogTopics } = subtopology
  const where = `of subtopology ${subtopology.subtopologyId}`
  const namesOf = (topics: readonly TopicInfo[]) => topics.map(({ name }) => name)
  yield [`the source topics ${where}`, sourceTopics]
  yield [`the repartition sources ${where}`, namesOf(repartitionSourceTopics)]
  yield [`the repartition sinks ${where}`, subtopology.repartitionSinkTopics]
  yield [`the changelogs ${where}`, namesOf(stateChangelogTopics)]
  const joins = subtopology.copartitionGroups.map((group) =>
    [
      ...group.sourceTopics.map((at) => sourceTopics[at]),
      ...group.repartitionSourceTopics.map((at) => repartitionSourceTopics[at]?.name),
    ].join(' with '),
  )
  yield [`the joins ${where}`, joins]
  for (const topic of [...repartitionSourceTopics, ...stateChangelogTopics]) {
    const count = (value: number): string[] => [value > 0 ? String(value) : 'the default']
    yield [`the partitions of ${topic.name}`, count(topic.partitions)]
    yield [`the replication.factor of ${topic.name}`, count(topic.replicationFactor)]
    yield [`the settings of ${topic.name}`, topic.topicConfigs.map((it) => `${it.key}=${it.value}`)]
  }
}
