/** Asks a cluster for everything that the plan for growing it depends on. */
import type { ClusterClient } from '#client'
import {
  brokerSettings,
  describeQuorum,
  listBrokers,
  listReassignments,
  logDirsOf,
  readOnlyBrokerKeys,
} from '#client/admin'
import type { Broker, LogDirs, QuorumState, Reassignment, Settings } from '#client/admin'
import { gatherTopics } from '#operations/doctor'
import type { TopicFacts } from '#operations/doctor'
import type { Sizes } from '../reassign/planner.ts'
import { sizesIn } from '../reassign/sizes.ts'

export interface RunningBroker extends Broker {
  readonly settings: Settings
  /** Those of its settings that it reads only at its start. */
  readonly readOnlyKeys: ReadonlySet<string>
}

export interface ClusterState {
  readonly running: readonly RunningBroker[]
  /** The brokers that are registered, but down. */
  readonly down: readonly Broker[]
  readonly quorum: QuorumState
  readonly topics: readonly TopicFacts[]
  readonly reassignments: readonly Reassignment[]
  /** Of the running brokers. */
  readonly logDirs: LogDirs
  readonly sizes: Sizes
}

/** Throws KafkaError, and the errors of a connection. */
export async function fetchClusterState(client: ClusterClient): Promise<ClusterState> {
  const brokers = await listBrokers(client)
  const running = await Promise.all(
    brokers
      .filter(({ isFenced }) => !isFenced)
      .map(async (it) => {
        const node = await client.node(it.id)
        const settings = await brokerSettings(node, it.id, null)
        const readOnlyKeys = await readOnlyBrokerKeys(node, it.id, [...settings.keys()])
        return { ...it, settings, readOnlyKeys }
      }),
  )
  const ids = running.map(({ id }) => id)
  // Before the topics, so that a topic that is created in between does not look like a hidden one.
  const logDirs = await logDirsOf(client, ids, null)
  return {
    running,
    down: brokers.filter(({ isFenced }) => isFenced),
    quorum: await describeQuorum(client),
    topics: await gatherTopics(client, null),
    // After the topics, so that a replica that is being added is never taken for a finished one.
    reassignments: await listReassignments(client),
    logDirs,
    sizes: sizesIn(logDirs),
  }
}
