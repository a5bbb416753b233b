/**
 * Reads the state of a broker that is being decommissioned, and plans the moves of its replicas.
 */
import { formatSize, partitionName, someOf } from '#foundation/base'
import type { ClusterClient } from '#client'
import {
  describeTopics,
  isBrokerCordoned,
  listBrokers,
  listReassignments,
  logDirsOf,
} from '#client/admin'
import type { Broker, LogDirs, PartitionState, Reassignment } from '#client/admin'
import { orUsageError, UsageError } from '../failure.ts'
import { BrokerLoads } from '../reassign/broker-loads.ts'
import { copyBytesOf, planEvacuation, targetsOf } from '../reassign/planner.ts'
import type { Move, Sizes } from '../reassign/planner.ts'
import { sizesIn } from '../reassign/sizes.ts'

export interface LeavingBroker {
  readonly id: number
  /** Undefined if it is not registered. It may have replicas all the same. */
  readonly broker: Broker | undefined
  readonly others: readonly Broker[]
  readonly partitions: readonly PartitionState[]
  readonly reassignments: readonly Reassignment[]
  /** The partitions that have a replica on it. */
  readonly held: readonly PartitionState[]
  /** Of the brokers that are up. */
  readonly logDirs: LogDirs
  readonly sizes: Sizes
  /** Whether the sizes decide where replicas go. */
  readonly balancesBytes: boolean
}

export async function describeLeavingBroker(
  client: ClusterClient,
  id: number,
  balancesBytes: boolean,
): Promise<LeavingBroker> {
  const brokers = await listBrokers(client)
  const reassignments = await listReassignments(client)
  const partitions = (await describeTopics(client, null)).flatMap((topic) => topic.partitions)
  const held = partitions.filter(({ replicas }) => replicas.includes(id))
  const up = brokers.filter(({ isFenced }) => !isFenced).map((broker) => broker.id)
  const logDirs = new Map([
    ...(await logDirsOf(
      client,
      up.filter((it) => it !== id),
      balancesBytes ? partitions : held,
    )),
    // It may have died a moment ago. Only sizes are missing then.
    ...(await logDirsOf(
      client,
      up.filter((it) => it === id),
      held,
      () => {},
    )),
  ])
  return {
    id,
    broker: brokers.find((broker) => broker.id === id),
    others: brokers.filter((broker) => broker.id !== id),
    partitions,
    reassignments,
    held,
    logDirs,
    sizes: sizesIn(logDirs),
    balancesBytes,
  }
}

export function isRunning({ broker }: LeavingBroker): boolean {
  return broker?.isFenced === false
}

export interface Steps {
  /** The reassignments under way of partitions that the broker holds. */
  readonly underway: readonly Reassignment[]
  /** The moves for its other partitions. */
  readonly moves: readonly Move[]
}

/** Pure. Throws UsageError with the cause if the broker cannot be emptied. */
export function nextSteps(found: LeavingBroker): Steps {
  const { id, others, logDirs } = found
  const moving = new Map(found.reassignments.map((it) => [partitionName(it), it]))
  // A partition that is moving counts where it will be.
  const placements = found.partitions.map((it) => {
    const { replicas = it.replicas, removing = [] } = moving.get(partitionName(it)) ?? {}
    return { ...it, replicas: replicas.filter((replica) => !removing.includes(replica)) }
  })
  const underway = found.reassignments.filter(({ replicas }) => replicas.includes(id))
  const staying = placements.filter(({ replicas }) => replicas.includes(id))
  refuse(id, [
    tooFewBrokers(staying, others.length),
    withoutLeader(found.held),
    arriving(underway, id),
  ])
  const brokers = others.map((broker) => {
    const dirs = logDirs.get(broker.id)
    return { ...broker, isClosed: dirs === undefined || isBrokerCordoned(dirs) }
  })
  const sizes = found.balancesBytes ? found.sizes : new Map()
  const moves = orUsageError(() => planEvacuation(placements, id, brokers, sizes)).filter(
    (it) => !moving.has(partitionName(it)),
  )
  refuse(id, [
    ...others.map((broker) => tooFull(found, broker.id, moves)),
    ...others.filter(({ isFenced }) => isFenced).map((down) => rackLost(found, down.id, moves)),
  ])
  return { underway, moves }
}

function refuse(id: number, causes: ReadonlyArray<string | null>): void {
  const found = causes.filter((cause) => cause !== null)
  if (found.length > 0)
    throw new UsageError(`Cannot decommission broker ${id}: ${found.join('; and ')}`)
}

function tooFewBrokers(partitions: readonly PartitionState[], remaining: number): string | null {
  if (remaining === 0) return 'it is the only broker'
  const topics = partitions.filter(({ replicas }) => replicas.length > remaining)
  if (topics.length === 0) return null
  const names = someOf([...new Set(topics.map(({ topic }) => topic))])
  return `${remaining} brokers would remain, too few for the replicas of ${names} (add a broker, or lower their number: highwater reassign plan TOPIC --replicas ${remaining})`
}

function withoutLeader(partitions: readonly PartitionState[]): string | null {
  const names = partitions.filter(({ leader }) => leader < 0).map(partitionName)
  if (names.length === 0) return null
  return `there is no leader to copy from for ${someOf(names)} (start a broker that has the records, or give them up: highwater topic elect-leaders --unclean, or topic delete)`
}

/** Such a move may never end, for example if the broker is dead. */
function arriving(underway: readonly Reassignment[], id: number): string | null {
  const names = underway.filter(({ adding }) => adding.includes(id)).map(partitionName)
  if (names.length === 0) return null
  return `a reassignment is bringing it ${someOf(names)} (wait for that, or: highwater reassign cancel)`
}

/** A broker that is only restarting must not cost partitions a rack for good. */
function rackLost(
  { broker, others }: LeavingBroker,
  downId: number,
  moves: readonly Move[],
): string | null {
  const loads = new BrokerLoads(broker === undefined ? others : [broker, ...others])
  // The rack of an unregistered broker is unknown, and counts as one that no other broker has.
  const racksOf = (ids: readonly number[]): Set<string> =>
    new Set(ids.map((id) => loads.rackOf(id)))
  const names = moves
    .filter(({ from, replicas }) => {
      const racks = racksOf(replicas)
      return racks.size < racksOf(from).size && !racks.has(loads.rackOf(downId))
    })
    .map(partitionName)
  if (names.length === 0) return null
  return `broker ${downId} is down, and without it ${someOf(names)} would span fewer racks (start it, or if it is gone for good: highwater broker unregister ${downId} --force)`
}

/** Says so if the broker has no room for the replicas that the moves bring it. */
export function tooFull(
  { logDirs, sizes }: Pick<LeavingBroker, 'logDirs' | 'sizes'>,
  id: number,
  moves: readonly Move[],
): string | null {
  const dirs = logDirs.get(id)?.filter(({ error, isCordoned }) => error === null && !isCordoned)
  const freeBytes = dirs?.reduce((sum, { usableBytes }) => sum + (usableBytes ?? Infinity), 0) ?? 0
  const arrivals = moves.filter((move) => targetsOf(move).includes(id))
  const neededBytes = copyBytesOf(
    arrivals.map((move) => ({ ...move, replicas: [id] })),
    sizes,
  )
  if (neededBytes <= freeBytes) return null
  return `broker ${id} would get ${formatSize(neededBytes)}, but has only ${formatSize(freeBytes)} free`
}
