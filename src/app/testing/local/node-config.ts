/**
 * Builds the properties of a test cluster's nodes, and assigns their ids, machine names and racks.
 */
import { checkBrokerConfigs } from '#kafka/metadata'
import { ANONYMOUS } from '#kafka/security'
import { formatAddress } from '#client'
import type { Address } from '#client'
import type { ClusterOptions } from '../api/cluster.ts'
import type { Config } from '../api/observing.ts'
import { TestClusterError } from '../errors.ts'
import { readConfig } from '../options.ts'
import { SASL_LISTENER } from './users.ts'
import type { Users } from './users.ts'

export const LOG_DIR = '/data'
/** How often the coordinators look for expired offsets and transactions. `time.skip` waits for that. */
export const EXPIRY_CHECK_MS = 500
/** A member of a consumer or share group learns of a rebalance at its next heartbeat. */
const MEMBER_HEARTBEAT_MS = 100
const CONTROLLER_PORT = 9093
export const FIRST_CONTROLLER_ID = 101

/** These keys connect the nodes to each other and to the library. */
const RESERVED =
  /^((node|broker)\.id|process\.roles|(advertised\.)?listeners|(metadata\.)?log\.dirs?|controller\.(listener\.names|quorum\.(voters|bootstrap\.servers))|inter\.broker\.listener\.name|listener\.security\.protocol\.map|(http|schema\.registry)\.listener|broker\.rack)$/

export interface BrokerPlace extends Address {
  readonly rack: string
  readonly http: Address | null
  readonly registryListener: string
}

export function brokerIds({ brokers = 3 }: ClusterOptions): number[] {
  return Array.from({ length: brokers }, (_, index) => 1 + index)
}

export function controllerIds({ controllers = 1 }: ClusterOptions): number[] {
  return Array.from({ length: controllers }, (_, index) => FIRST_CONTROLLER_ID + index)
}

export function machineName(id: number): string {
  return `${id < FIRST_CONTROLLER_ID ? 'broker' : 'controller'}-${id}`
}

export function rackOf(id: number, { racks }: ClusterOptions): string {
  return racks?.[(id - 1) % racks.length] ?? 'abcdefghijklmnopqrstuvwxyz'.charAt((id - 1) % 26)
}

/** @param place null for a controller */
export function nodeProperties(
  id: number,
  place: BrokerPlace | null,
  options: ClusterOptions,
  users: Users | null,
): Map<string, string> {
  const listener = users === null ? 'PLAINTEXT' : SASL_LISTENER
  const endpointOf = (voter: number): string => `${machineName(voter)}:${CONTROLLER_PORT}`
  const voters = controllerIds(options).map((voter) => `${voter}@${endpointOf(voter)}`)
  const role: Config =
    place === null
      ? { 'process.roles': 'controller', listeners: `CONTROLLER://${endpointOf(id)}` }
      : {
          'process.roles': 'broker',
          listeners: `${listener}://:${place.port}`,
          'advertised.listeners': `${listener}://${formatAddress(place)}`,
          'broker.rack': place.rack,
        }
  const given = givenConfig(id, options, users)
  const own = readConfig({
    // A test that slows a broker's disk wants to see its effect, unless it asks for the failure detector.
    'disk.step.aside.enable': place === null || given.has('failure.detector.timeout.ms'),
    ...defaults(brokerIds(options).length),
    ...role,
    ...users?.nodeConfig,
    'node.id': id,
    'log.dirs': LOG_DIR,
    'http.listener': place?.http ? formatAddress(place.http) : '',
    // No broker binds this address: the cluster has one port for the registries of all brokers.
    'schema.registry.listener': place?.registryListener ?? '',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': voters.join(','),
  })
  return new Map([...own, ...given])
}

/** src/app/testing/README.md lists these. */
function defaults(brokerCount: number): Config {
  const replicas = Math.min(3, brokerCount)
  const minInSync = Math.max(1, replicas - 1)
  return {
    'default.replication.factor': replicas,
    'min.insync.replicas': minInSync,
    'offsets.topic.replication.factor': replicas,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.replication.factor': replicas,
    'transaction.state.log.min.isr': minInSync,
    'transaction.state.log.num.partitions': 1,
    'share.coordinator.state.topic.replication.factor': replicas,
    'share.coordinator.state.topic.min.isr': minInSync,
    'share.coordinator.state.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
    'group.consumer.heartbeat.interval.ms': MEMBER_HEARTBEAT_MS,
    'group.consumer.assignment.interval.ms': 0,
    'group.share.heartbeat.interval.ms': MEMBER_HEARTBEAT_MS,
    'group.share.assignment.interval.ms': 0,
    'group.streams.heartbeat.interval.ms': MEMBER_HEARTBEAT_MS,
    'group.streams.assignment.interval.ms': 0,
    'group.streams.initial.rebalance.delay.ms': 0,
    // Lower bounds, so that a test may give a group short times.
    'group.consumer.min.heartbeat.interval.ms': 1,
    'group.consumer.min.session.timeout.ms': 1,
    'group.share.min.heartbeat.interval.ms': 1,
    'group.share.min.session.timeout.ms': 1,
    'group.streams.min.heartbeat.interval.ms': 1,
    'group.streams.min.session.timeout.ms': 1,
    'group.share.min.record.lock.duration.ms': 1_000,
    'errors.deadletterqueue.auto.create.topics.enable': true,
    'broker.heartbeat.interval.ms': 500,
    'broker.session.timeout.ms': 2_000,
    'replica.lag.time.max.ms': 2_000,
    'offsets.retention.check.interval.ms': EXPIRY_CHECK_MS,
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': EXPIRY_CHECK_MS,
    'transaction.remove.expired.transaction.cleanup.interval.ms': EXPIRY_CHECK_MS,
    // In memory, the commit journal and the no-op records would only cost space and CPU time.
    'log.flush.journal.bytes': 0,
    'log.dir.reserve.bytes': 0,
    'metadata.max.idle.interval.ms': 0,
  }
}

function givenConfig(
  id: number,
  { config = {} }: ClusterOptions,
  users: Users | null,
): Map<string, string> {
  const given = readConfig(typeof config === 'function' ? config(id) : config)
  const ofUsers = users?.nodeConfig ?? {}
  const reserved = [...given.keys()].find(
    (key) => RESERVED.test(key) || Object.hasOwn(ofUsers, key),
  )
  if (reserved !== undefined) {
    const message = `Cannot set ${reserved}: the test cluster sets it. See the options brokers, controllers, racks, port, sasl, acls, http, schemaRegistry and dir`
    throw new TestClusterError('INVALID_ARGUMENT', message)
  }
  checkSecurityKeys(id, given, users !== null)
  // Nobody reads the nodes' logs, so show a mistyped key here. Once is enough.
  if (id === 1) for (const { message } of checkBrokerConfigs(given).warnings) console.warn(message)
  return given
}

/** Only the options turn on TLS and SASL, because the gateway and the library's client must know of them. */
function checkSecurityKeys(id: number, given: ReadonlyMap<string, string>, hasSasl: boolean): void {
  const reason = "a test cluster gets TLS and SASL only from the options 'tls' and 'sasl'"
  const key = 'security.inter.broker.protocol'
  if (given.has(key) && (hasSasl || given.get(key)?.trim() !== 'PLAINTEXT')) {
    throw new TestClusterError('INVALID_ARGUMENT', `Cannot set ${key}: ${reason}`)
  }
  const admitsNodes =
    given.get('super.users')?.includes(ANONYMOUS) ||
    given.get('allow.everyone.if.no.acl.found')?.toLowerCase() === 'true'
  if (given.get('authorizer.class.name') && !admitsNodes) {
    const message = `Cannot set authorizer.class.name without allow.everyone.if.no.acl.found: the nodes and clients are all ${ANONYMOUS}. Use the option 'acls'`
    throw new TestClusterError('INVALID_ARGUMENT', message)
  }
  const ignored = hasSasl ? /(^|\.)ssl\./ : /(^|\.)(ssl|sasl)\./
  const unused = [...given.keys()].filter((name) => ignored.test(name))
  if (id === 1 && unused.length > 0) console.warn(`Ignoring ${unused.join(', ')}: ${reason}`)
}
