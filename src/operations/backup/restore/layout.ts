/**
 * Assigns the replicas of a restored cluster to brokers, and derives a cluster id that encodes this
 * assignment. Pure: each node computes the layout independently, and all nodes get the same result.
 */
import { assert, crc32c, isUuid, Prng, uuidFromBytes, uuidToBytes } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { MetadataImage, PartitionImage, TopicImage } from '#kafka/metadata'
import { placeReplicas } from '#broker/controller'
import { RestoreError } from './error.ts'
import { isBroker } from './options.ts'
import type { NewBroker, RestoreTarget, VoterFlags } from './options.ts'
import { votingMembers } from './voters.ts'

export interface Layout {
  /** By id. */
  readonly brokers: ReadonlyArray<Required<NewBroker>>
  /** By name. */
  readonly topics: readonly PlacedTopic[]
}

export interface PlacedTopic {
  readonly topic: TopicImage
  /** For each partition, the preferred leader first. */
  readonly replicas: ReadonlyArray<readonly number[]>
  /** There are too few brokers for the replicas that it had. */
  readonly hasFewerReplicas: boolean
}

/** The same brokers in the same racks keep their replicas, and so any plan that was made by hand. */
export function layOut(image: MetadataImage, wanted: readonly NewBroker[]): Layout {
  const rackOf = (id: number): string | null => image.cluster.broker(id)?.rack ?? null
  const brokers = wanted
    .map(({ id, rack = rackOf(id) }) => ({ id, rack }))
    .sort((a, b) => a.id - b.id)
  const ids = brokers.map(({ id }) => id)
  if (ids.length === 0 || new Set(ids).size < ids.length) {
    throw new RestoreError(
      'INVALID',
      `Cannot restore to the brokers '${ids.join()}': name each once`,
    )
  }
  const areSame =
    isSameSet(ids, idsOf(image.cluster.brokers.values())) &&
    brokers.every(({ id, rack }) => rack === rackOf(id))
  const usable = brokers.map((broker) => ({ ...broker, fenced: false }))
  const prng = new Prng(1)

  const place = (topic: TopicImage): PlacedTopic => {
    const before = topic.partitions.map(replicasAfterMove)
    if (areSame && before.every((replicas) => replicas.every((id) => ids.includes(id)))) {
      return { topic, replicas: before, hasFewerReplicas: false }
    }
    const had = before.reduce((most, { length }) => Math.max(most, length), 1)
    const factor = Math.min(had, ids.length)
    const placement = placeReplicas(usable, before.length, factor, () => prng.float())
    assert(placement.ok, 'There are enough brokers')
    return { topic, replicas: placement.assignments, hasFewerReplicas: factor < had }
  }
  return {
    brokers,
    topics: [...image.topics].sort((a, b) => (a.name < b.name ? -1 : 1)).map(place),
  }
}

/** A partition that was being moved arrives at once. */
function replicasAfterMove({ replicas, removingReplicas }: PartitionImage): readonly number[] {
  return replicas.filter((id) => !removingReplicas.includes(id))
}

/**
 * The brokers of the new cluster, as far as one node's configuration tells: the machines of
 * `cluster.join`, else those of the old one if the voters are the same, else the voters if they are
 * brokers too.
 *
 * @throws RestoreError if it cannot tell
 */
export function defaultBrokers(
  image: MetadataImage,
  node: RestoreTarget,
  flags: VoterFlags,
): NewBroker[] {
  if (node.standsAlone) return [{ id: node.nodeId }]
  if (votingMembers(node, flags).length > 0) return node.members.map(({ id }) => ({ id }))
  const brokers = idsOf(image.cluster.brokers.values())
  const controllers = idsOf(image.cluster.controllers.values())
  const listed =
    flags.initialControllers?.split(',') ?? node.settings.get('controller.quorum.voters')
  const voters = listed.map((voter) => Number.parseInt(voter, 10))
  const first = flags.standalone === true ? [node.nodeId] : voters
  // A node that stood alone has not registered as a controller.
  const isAsBefore =
    isSameSet(first, controllers.length > 0 ? controllers : brokers) &&
    brokers.includes(node.nodeId) === isBroker(node)
  if (isAsBefore) return brokers.map((id) => ({ id }))
  if (node.isController && isBroker(node) && voters.length > 0) return voters.map((id) => ({ id }))
  throw new RestoreError(
    'INVALID',
    `Cannot tell which brokers the new cluster has: name them all with --brokers. The old one had ${brokers.join()}`,
  )
}

function idsOf(nodes: Iterable<{ readonly id: number }>): number[] {
  return Array.from(nodes, ({ id }) => id).sort((a, b) => a - b)
}

function isSameSet(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id))
}

/** What all nodes of a restore must agree on. */
export interface Agreement {
  readonly archiveId: string
  readonly pointId: string
  readonly layout: Layout
  readonly suspendsRetention: boolean
  /** Of the extents that are left out. Null if none is. */
  readonly holesChecksum: number | null
  /** Empty unless `cluster.join` decides them. */
  readonly voters: RestoreTarget['members']
}

const CHECKSUM_POSITION = 12

/**
 * Replaces the end of a random id by a checksum of the rest and the agreement. A node joins only
 * a cluster whose id equals the id in its directories, so nodes cannot mix points, layouts or holes.
 */
export function clusterIdFor(random: Uuid, { layout, ...rest }: Agreement): Uuid {
  const bytes = Buffer.from(uuidToBytes(random))
  const text = JSON.stringify([
    bytes.toString('hex', 0, CHECKSUM_POSITION),
    [rest.archiveId, rest.pointId, rest.suspendsRetention],
    idsOf(layout.brokers),
    layout.topics.map(({ replicas }) => replicas),
    ...(rest.holesChecksum === null ? [] : [rest.holesChecksum]),
    ...rest.voters,
  ])
  bytes.writeUInt32BE(crc32c(Buffer.from(text)), CHECKSUM_POSITION)
  return uuidFromBytes(bytes)
}

export function fits(clusterId: string, agreement: Agreement): boolean {
  return isUuid(clusterId) && clusterIdFor(clusterId, agreement) === clusterId
}
