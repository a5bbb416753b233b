/**
 * Plans the remaining steps of `cluster grow`, until the quorum and every topic have three
 * replicas. Pure. The plan follows from the cluster's state alone, so an interrupted run needs no
 * saved state.
 */
import { manualPage, partitionName, someOf } from '#foundation/base'
import { BrokerSettings, planListeners } from '#kafka/metadata'
import { METADATA_LOG } from '#broker/quorum'
import { isBrokerCordoned } from '#client/admin'
import type {
  ConfigTarget,
  QuorumEndpoint,
  QuorumReplica,
  QuorumState,
  Reassignment,
} from '#client/admin'
import { tooFull } from '../decommission/leaving-broker.ts'
import { orUsageError, UsageError } from '../failure.ts'
import { replicationSettings } from '../local-cluster/plan.ts'
import { planMoves } from '../reassign/planner.ts'
import type { Move } from '../reassign/planner.ts'
import type { RunningBroker, ClusterState } from './cluster-state.ts'

export const REPLICAS = 3
const MIN_IN_SYNC = 2
const MIN_IN_SYNC_KEY = 'min.insync.replicas'
const FLUSH_KEY = 'log.flush.before.ack'
const page = (): string => manualPage('docs/operations/grow.md')
/** Voters and observers fetch at least twice a second. */
const SILENT_MS = 3_000

export interface SettingChange {
  readonly target: ConfigTarget
  readonly name: string
  readonly value: string
}

export interface NewVoter {
  readonly id: number
  readonly directoryId: string
  readonly endpoints: readonly QuorumEndpoint[]
  /** The directory id of the node's lost disk, whose vote must be removed first. */
  readonly replaces: string | null
}

/** The steps, in the order in which they must be taken. */
export interface GrowthPlan {
  /** These come first, so that topics that are created meanwhile need no move. */
  readonly defaults: readonly SettingChange[]
  readonly voters: readonly NewVoter[]
  readonly moves: readonly Move[]
  readonly underway: readonly Reassignment[]
  /** Partitions with a replica that runs but is not in sync, such as one on a replaced disk. */
  readonly catchingUp: readonly string[]
  /** These come last, because a partition refuses writes while fewer replicas are in sync. */
  readonly minimums: readonly SettingChange[]
}

/** Throws UsageError with the cause if the cluster cannot grow now. */
export function planGrowth(found: ClusterState): GrowthPlan {
  checkBrokers(found)
  const defaults = replicationSettings(REPLICAS)
    .filter(([name]) => name !== MIN_IN_SYNC_KEY)
    .flatMap(([name, value]) => raiseOnBrokers(found, name, Number(value)))
  const ownMinimums = found.topics
    .filter(({ minInsyncReplicas: it }) => it.origin === 'topic' && Number(it.value) < MIN_IN_SYNC)
    .map(({ topic }): SettingChange => {
      const target = { kind: 'topic', name: topic } as const
      return { target, name: MIN_IN_SYNC_KEY, value: String(MIN_IN_SYNC) }
    })
  return {
    defaults: [...keepFlushing(found), ...defaults],
    voters: newVoters(found),
    moves: newReplicas(found),
    underway: found.reassignments.filter(({ adding }) => adding.length > 0),
    catchingUp: [...undecidedVotes(found), ...catchingUp(found)],
    minimums: [...raiseOnBrokers(found, MIN_IN_SYNC_KEY, MIN_IN_SYNC), ...ownMinimums],
  }
}

/** The voters that run, and that no new disk is about to replace. */
export function soundVoters({ voters, observers }: QuorumState): QuorumReplica[] {
  const isReplaced = (id: number): boolean => observers.some((it) => it.id === id && isFetching(it))
  return voters.filter((it) => isFetching(it) && !isReplaced(it.id))
}

function isFetching({ silentMs }: QuorumReplica): boolean {
  return silentMs !== null && silentMs < SILENT_MS
}

function refuse(cause: string): never {
  throw new UsageError(`Cannot grow the cluster: ${cause}`)
}

function checkBrokers({ running, down, quorum }: ClusterState): void {
  const isStatic = quorum.voters.some(({ directoryId }) => directoryId === null)
  if (isStatic && quorum.voters.length < REPLICAS) {
    refuse(
      `its voters are static. Run 'highwater feature upgrade kraft.version=1', and then replace controller.quorum.voters by cluster.join (${page()})`,
    )
  }
  const alone = running.find(({ settings }) => !settings.has('process.roles'))
  if (alone !== undefined) {
    refuse(
      `node ${alone.id} runs alone, and other machines cannot join it. Restart it with '--join HOST-1,HOST-2,HOST-3 --node-id 1', or in a program with the settings cluster.join and node.id. That opens its ports to the network, so give it SASL or client certificates first. Then start the other two with the same list (${page()})`,
    )
  }
  if (running.length >= REPLICAS) return
  const ids = (brokers: ClusterState['down']): string => brokers.map(({ id }) => id).join(', ')
  const stopped = down.length === 0 ? '' : `; down is node ${ids(down)}`
  refuse(
    `it needs ${REPLICAS} running brokers, and has node ${ids(running)}${stopped}. Start each missing machine with --join and its own --node-id (${page()})`,
  )
}

const ALL_BROKERS: ConfigTarget = { kind: 'broker', name: '' }

/** Gives the key at least this value on every broker, and lowers it on none. */
function raiseOnBrokers({ running }: ClusterState, name: string, wanted: number): SettingChange[] {
  const values = running.flatMap(({ id, settings, readOnlyKeys }) => {
    const { value, origin } = settings.get(name) ?? {}
    // A broker that does not know the key has no such topic either.
    if (value === undefined) return []
    // The cluster would store the new value, but this broker would never report it.
    if (readOnlyKeys.has(name) && Number(value) < wanted) {
      refuse(
        `node ${id} cannot change ${name} while it runs, as Apache Kafka cannot. Set ${name}=${wanted} in its configuration, and restart it`,
      )
    }
    // After a lost disk, nodes rely on a second copy only where the minimum is set.
    const count = name === MIN_IN_SYNC_KEY && origin === 'default' ? 1 : Number(value)
    return { id, count, isOwn: origin === 'broker, dynamic' }
  })
  const shared = values.filter(({ isOwn }) => !isOwn).map(({ count }) => count)
  const forAll = { target: ALL_BROKERS, name, value: String(Math.max(wanted, ...shared)) }
  const forOne = values
    .filter(({ isOwn, count }) => isOwn && count < wanted)
    .map(({ id }): SettingChange => {
      return { target: { kind: 'broker', name: String(id) }, name, value: String(wanted) }
    })
  return shared.some((count) => count < wanted) ? [forAll, ...forOne] : forOne
}

/**
 * By default a single replica is flushed before it acknowledges. With three racks that would end
 * when it has three replicas, although its programs may rely on it. So growing makes the flush explicit.
 */
function keepFlushing({ running, quorum, topics }: ClusterState): SettingChange[] {
  // Apache Kafka's brokers do not know the key.
  const known = running.flatMap(({ settings }) => settings.get(FLUSH_KEY) ?? [])
  const isDefault = known.length > 0 && known.every(({ origin }) => origin === 'default')
  const hasSingleCopy =
    quorum.voters.length === 1 ||
    topics.some(({ partitions }) => partitions.some(({ replicas }) => replicas.length === 1))
  return isDefault && hasSingleCopy ? [{ target: ALL_BROKERS, name: FLUSH_KEY, value: 'true' }] : []
}

/** Two voters are less available than one, so it adds none unless it can reach three. */
function newVoters({ running, quorum }: ClusterState): NewVoter[] {
  const candidates = running.flatMap((broker): NewVoter[] => {
    const { id } = broker
    const observer = quorum.observers.find((it) => it.id === id && isFetching(it))
    const voter = quorum.voters.find((it) => it.id === id)
    const endpoints = controllerEndpointsOf(broker)
    if (!observer?.directoryId || endpoints.length === 0) return []
    if (voter !== undefined && (isFetching(voter) || voter.directoryId === null)) return []
    const replaces = voter?.directoryId ?? null
    return [{ id, directoryId: observer.directoryId, endpoints, replaces }]
  })
  const missing = Math.max(REPLICAS - quorum.voters.length, 0)
  const added = candidates.filter(({ replaces }) => replaces === null).slice(0, missing)
  if (added.length < missing) {
    refuse(
      `it needs ${REPLICAS} voters, and only ${quorum.voters.length + added.length} nodes can vote. Give more brokers process.roles=broker,controller, or add controllers with 'highwater quorum add-voter'`,
    )
  }
  return [...candidates.filter(({ replaces }) => replaces !== null), ...added]
}

/** Empty for a node that is only a broker. */
function controllerEndpointsOf({ host: ownHost, settings }: RunningBroker): QuorumEndpoint[] {
  const properties = new Map(Array.from(settings, ([key, { value }]) => [key, value]))
  if (settings.get('listener.security.protocol.map')?.origin === 'default')
    properties.delete('listener.security.protocol.map')
  const { controllers } = planListeners(new BrokerSettings(properties)).plan
  return controllers.map(({ name, host, port }) => ({ name, host: host || ownHost, port }))
}

function newReplicas(found: ClusterState): Move[] {
  const moving = new Set(found.reassignments.map((it) => partitionName(it)))
  const short = found.topics
    .flatMap(({ topic, partitions }) => partitions.map((it) => ({ ...it, topic })))
    .filter((it) => it.replicas.length < REPLICAS && !moving.has(partitionName(it)))
  const leaderless = short.filter(({ leader }) => leader < 0).map((it) => partitionName(it))
  if (leaderless.length > 0) refuse(`there is no leader to copy from for ${someOf(leaderless)}`)
  const brokers = [...found.running, ...found.down].map((broker) => {
    const dirs = found.logDirs.get(broker.id)
    return { ...broker, isClosed: dirs === undefined || isBrokerCordoned(dirs) }
  })
  const moves = orUsageError(() => planMoves(short, brokers, REPLICAS))
  const full = found.running.flatMap(({ id }) => tooFull(found, id, moves) ?? [])
  if (full.length > 0) refuse(full.join('; and '))
  return moves
}

/** A node that is back at once with a new disk: its lost one has not been silent for long enough. */
function undecidedVotes({ quorum }: ClusterState): string[] {
  const isDecided = quorum.voters.filter(isFetching).length === soundVoters(quorum).length
  return isDecided ? [] : [partitionName(METADATA_LOG)]
}

function catchingUp({ running, topics, reassignments, logDirs }: ClusterState): string[] {
  const moving = new Set(reassignments.map((it) => partitionName(it)))
  // A replica in a failed log dir never catches up. The outlook names its partition instead.
  const canCopy = (id: number): boolean =>
    running.some((it) => it.id === id) && !logDirs.get(id)?.some(({ error }) => error !== null)
  return topics.flatMap(({ topic, partitions }) =>
    partitions
      .filter(({ leader }) => leader >= 0)
      .filter(({ replicas, inSync }) => replicas.some((id) => !inSync.includes(id) && canCopy(id)))
      .map(({ partition }) => partitionName(topic, partition))
      .filter((name) => !moving.has(name)),
  )
}
