/**
 * Tells the members of a streams group which endpoint serves interactive queries for the state
 * stores of each partition.
 *
 * Rules: org.apache.kafka.coordinator.group.streams.topics.EndpointToPartitionsManager.
 */
import { crc32c } from '#foundation/base'
import type { Draft } from '#kafka/codec'
import type { StreamsGroupHeartbeatResponse } from '#kafka/protocol'
import type { GroupStep } from '../kind.ts'
import type { StreamsGroup } from './group.ts'
import type { Tasks } from './roles.ts'
import type { Configured } from './stored-topology.ts'

type Entries = NonNullable<Draft<typeof StreamsGroupHeartbeatResponse>['partitionsByUserEndpoint']>

interface Endpoints {
  /** One for each member with an endpoint, even if members share it (KAFKA-20782). */
  readonly entries: Entries
  /**
   * A member that sends this number has the entries. It is their checksum, because a count would
   * start anew at the next coordinator, and could reach the same number with other entries.
   */
  readonly epoch: number
}

const known = new WeakMap<StreamsGroup, Endpoints & { changes: number; hash: bigint }>()

/** Cheap enough for each heartbeat: they are computed only after a change. */
export function endpointsOf(
  step: GroupStep,
  group: StreamsGroup,
  configured: Configured,
): Endpoints {
  const { endpointChanges: changes } = group
  const { hash } = configured
  const last = known.get(group)
  if (last?.changes === changes && last.hash === hash) return last
  const entries = entriesOf(step, group, configured)
  // Clients begin with -1, so it must not be negative.
  const epoch = entries.length === 0 ? 0 : crc32c(Buffer.from(JSON.stringify(entries))) >>> 1
  known.set(group, { entries, epoch, changes, hash })
  return { entries, epoch }
}

function entriesOf(step: GroupStep, group: StreamsGroup, { subtopologies }: Configured): Entries {
  if (subtopologies === null) return []
  const partitionsOf = (tasks: Tasks) =>
    [...tasks].flatMap(([subtopologyId, indexes]) => {
      const { sourceTopics = [], repartitionSourceTopics = [] } =
        subtopologies.get(subtopologyId) ?? {}
      return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)].map((topic) => {
        const count = step.topics.byName(topic)?.partitions.length ?? 0
        return { topic, partitions: indexes.filter((index) => index < count) }
      })
    })
  return [...group.members.values()].flatMap(({ profile: { userEndpoint }, current }) => {
    if (userEndpoint === null) return []
    const activePartitions = partitionsOf(current.assigned.active)
    const standbyPartitions = partitionsOf(current.assigned.standby)
    return [{ userEndpoint, activePartitions, standbyPartitions }]
  })
}
