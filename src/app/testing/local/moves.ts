/** Moves leaders and replicas as an operator does: by reassignments and preferred elections. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { MetadataImage, PartitionImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { checkError } from '#client'
import { alterReassignments, electLeaders } from '#client/admin'
import type { MoveOptions } from '../api/cluster.ts'
import type { Broker } from '../api/faults.ts'
import { anything, check, checkFields, integer, text } from '../arguments.ts'
import type { Administered } from './nodes.ts'

interface Move extends TopicPartition {
  readonly replicas: readonly number[]
}

export async function moveLeader(
  cluster: Administered,
  topic: string,
  options: MoveOptions,
): Promise<Broker> {
  check('the name of a topic', topic, text)
  checkFields('the options of moveLeader', options, { partition: integer(0), to: anything })
  const { nodes } = cluster
  const { partition = 0, to } = options
  const place = { topic, partition }
  const action = `move the leader of ${partitionName(place)}`
  const old = nodes.leaderOf(topic, partition)
  const { replicas = [], isr = [] } = stateOf(nodes.image, place) ?? {}
  const running = nodes.brokers.filter((it) => it !== old && it.state === 'running')
  const followers = replicas.filter((id) => isr.includes(id)).map((id) => nodes.broker(id))
  const target =
    to === undefined
      ? (followers.find((it) => running.includes(it)) ?? running[0])
      : nodes.brokerOf(to)
  if (target === undefined) throw nodes.failure(`Cannot ${action}: no other broker is running`)
  if (target.state !== 'running')
    throw nodes.failure(`Cannot ${action} to broker ${target.id}: it is ${target.state}`)

  if (replicas.includes(target.id) && !isr.includes(target.id)) {
    const isInSync = (image: MetadataImage | null): boolean =>
      stateOf(image, place)?.isr.includes(target.id) === true
    await nodes.waitForMetadata(isInSync)
    if (!isInSync(nodes.image))
      throw nodes.failure(`Cannot ${action} to broker ${target.id}: it is not in sync`)
  }

  // As the first replica it is the preferred leader, so no automatic election takes the lead back.
  const replaced = replicas.includes(target.id) ? target : old
  const others = replicas.filter((id) => id !== replaced.id)
  await reassign(cluster, action, [{ ...place, replicas: [target.id, ...others] }])
  await cluster.administer(async (client) => {
    for (const { errorCode, errorMessage } of await electLeaders(client, 'preferred', [place])) {
      if (errorCode !== errorCodes.ELECTION_NOT_NEEDED) checkError(errorCode, action, errorMessage)
    }
  })
  await nodes.waitForMetadata((image) => stateOf(image, place)?.leader === target.id)
  return target
}

/** Gives each replica of `leaving` to the running broker that has the fewest. */
export async function moveReplicasOff(cluster: Administered, leaving: Broker): Promise<void> {
  const { nodes } = cluster
  const action = `remove broker ${leaving.id}`
  const partitions = [...(nodes.image?.topics ?? [])].flatMap(({ name: topic, partitions }) =>
    partitions.map(({ index, replicas, leader }) => ({
      topic,
      partition: index,
      replicas,
      leader,
    })),
  )
  const loads = nodes.brokers
    .filter((broker) => broker !== leaving && broker.state === 'running')
    .map(({ id }) => ({ id, count: partitions.filter((it) => it.replicas.includes(id)).length }))
  const moves = partitions
    .filter(({ replicas }) => replicas.includes(leaving.id))
    .map(({ replicas, leader, ...place }) => {
      const name = partitionName(place)
      const [heir] = loads
        .filter(({ id }) => !replicas.includes(id))
        .sort((a, b) => a.count - b.count)
      if (heir === undefined) {
        const reason = `${name} has the replicas ${replicas.join(', ')}, and no other broker is running that could take one. Call addBroker() first`
        throw nodes.failure(`Cannot ${action}: ${reason}`)
      }
      if (leader < 0) throw nodes.failure(`Cannot ${action}: ${name} has no leader to copy from`)
      heir.count += 1
      return { ...place, replicas: replicas.map((id) => (id === leaving.id ? heir.id : id)) }
    })
  if (moves.length > 0) await reassign(cluster, action, moves)
}

/** Resolves when the replicas have moved. Cancels the moves that a fault keeps from finishing. */
async function reassign(
  cluster: Administered,
  action: string,
  moves: readonly Move[],
): Promise<void> {
  const { nodes } = cluster
  await cluster.administer(async (client) => {
    for (const { errorCode, errorMessage } of await alterReassignments(client, moves))
      checkError(errorCode, action, errorMessage)
  })
  const unfinishedIn = (image: MetadataImage | null): Move[] =>
    moves.filter((move) => stateOf(image, move)?.replicas.join() !== move.replicas.join())
  await nodes.waitForMetadata((image) => unfinishedIn(image).length === 0)
  const stuck = unfinishedIn(nodes.image)
  if (stuck.length === 0) return
  const cancellations = stuck.map((move) => ({ ...move, replicas: null }))
  await cluster.administer((client) => alterReassignments(client, cancellations))
  const names = stuck.map((move) => partitionName(move)).join(', ')
  throw nodes.failure(`Cannot ${action}: the new replicas of ${names} do not catch up`)
}

function stateOf(image: MetadataImage | null, place: TopicPartition): PartitionImage | undefined {
  return image?.topics.byName(place.topic)?.partitions[place.partition]
}
