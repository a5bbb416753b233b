/** Asks all nodes how much of each replica is on disk. */
import { partitionName } from '#foundation/base'
import type { Address, ClusterClient } from '#client'
import { findDownBrokers, listBrokers } from '#client/admin'
import { findHttpNodes } from '#client/http'
import type { HttpNodes } from '#client/http'
import { exposureOf } from '../exposure.ts'
import type { PartitionExposure } from '../exposure.ts'
import { gatherReadings } from './gather-readings.ts'

export interface GatheredExposure {
  readonly partitions: readonly PartitionExposure[]
  /** Partitions that no leader reported on. */
  readonly unknown: readonly string[]
  /** Why a node could not be asked, by its id. What it has on its disk does not count. */
  readonly missing: ReadonlyMap<number, string>
  /** The HTTP ports that were found, for further questions. */
  readonly nodes: HttpNodes
}

export interface ExposureQuestion {
  /** Null: all topics. */
  readonly topics: readonly string[] | null
  /** Null: `min.insync.replicas`. */
  readonly disks: number | null
  /** Null: where the brokers' configuration says. */
  readonly http: readonly Address[] | null
}

/** Throws KafkaError, UnreachableError. */
export async function gatherExposure(
  client: ClusterClient,
  { topics, disks, http }: ExposureQuestion,
): Promise<GatheredExposure> {
  const metadata = await client.metadata(topics)
  const brokers = await listBrokers(client, metadata)
  const nodes = await findHttpNodes(client, metadata.clusterId, brokers, http)
  const { first, second, missing } = await gatherReadings(client, nodes, topics)
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
  const down = await findDownBrokers(
    client,
    brokers.filter(({ id }) => missing.has(id)),
  )
  const partitions = exposureOf(first, second, racks, disks, down)
  const known = new Set(partitions.map(partitionName))
  const unknown = metadata.topics
    .flatMap(({ name, partitions: all }) =>
      all.map((it) => partitionName(name ?? '', it.partitionIndex)),
    )
    .filter((name) => !known.has(name))
  return { partitions, unknown, missing, nodes }
}
