/**
 * Validates a node's properties, and turns them into a `NodeConfig`. A mistake stops the start with
 * an error that names the key, the value and what is allowed.
 */
import { isAbsolute, relative, sep } from 'node:path'
import { withoutSecrets, ZERO_UUID } from '#foundation/base'
import { checkBrokerConfigs, nameVariables, planListeners } from '#kafka/metadata'
import type { BrokerSettings, ListenerPlan, Variables } from '#kafka/metadata'
import { authorizerProblem } from '#kafka/security/acls'
import type { DerivedListener } from '#kafka/security/node'
import type { HostPort, Voter, VoterEndpoint, VoterSet } from '#broker/quorum'
import type { ServerSettings } from '#broker/server'
import { settingsOfUsers } from './bitnami-users.ts'
import { findDerivedListener, JOIN_KEY, readMembers } from './join.ts'
import type { JoinEntry } from './join.ts'
import { absolute, cordonProblem } from './log-dirs.ts'
import { allProperties, ConfigError, mergeProperties, variablesOf } from './server-properties.ts'
import type { PropertySource } from './server-properties.ts'

export interface NodeConfig {
  readonly settings: BrokerSettings
  /** The configured values, as text. */
  readonly properties: ReadonlyMap<string, string>
  /** What `KAFKA_OPTS` sets with `-D`. */
  readonly javaProperties: ReadonlyMap<string, string>
  /** By user: the SCRAM passwords in the variables of Bitnami's image. */
  readonly scramPasswords: ReadonlyMap<string, string>
  readonly listeners: ListenerPlan
  /** The controller listener of `cluster.join`, if it has security to inherit. */
  readonly derivedListener: DerivedListener | null
  /** `log.dirs`, absolute. */
  readonly logDirs: readonly string[]
  readonly metadataLogDir: string
  /** Null: not configured; the log dirs know it, or it is 1. */
  readonly nodeId: number | null
  /** `CLUSTER_ID` of the environment; it counts only for a node that is not formatted. */
  readonly clusterId: string | null
  /** Under `start --nodes`: the command that starts a killed node again, without the node's id. */
  readonly startAgain: string | null
  /** In the container image, what stands in for {@link clusterId} on a node of a cluster. */
  readonly defaultClusterId: string | null
  /**
   * True when neither roles nor voters are configured: then the node is a cluster of its own and
   * formats itself. A configured node must be formatted by hand or with {@link clusterId}: a
   * controller that comes back with an empty disk must never vote as if it were new.
   */
  readonly standsAlone: boolean
  /** `cluster.join`; empty without it. */
  readonly members: readonly JoinEntry[]
  /** `process.roles`; a node that stands alone has both. */
  readonly isBroker: boolean
  readonly isController: boolean
  /** `controller.quorum.voters`; counts only while the metadata log has no voters of its own. */
  readonly staticVoters: VoterSet
  /** `controller.quorum.bootstrap.servers` */
  readonly bootstrapServers: readonly HostPort[]
  /** The advertised controller listeners. An empty host means this machine's name. */
  readonly controllerEndpoints: readonly VoterEndpoint[]
  /** For the log, one line each. */
  readonly warnings: readonly string[]
}

const CLUSTER_KEYS = [
  'process.roles',
  'controller.quorum.voters',
  'controller.quorum.bootstrap.servers',
]

/**
 * Throws {@link ConfigError} that names every mistake, and the variable of a value from the
 * environment.
 */
export function readNodeConfig(sources: readonly PropertySource[]): NodeConfig {
  const variables = variablesOf(sources)
  try {
    return readMerged(sources, variables)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ConfigError(nameVariables(error.message, variables))
  }
}

function readMerged(sources: readonly PropertySource[], variables: Variables): NodeConfig {
  const given = allProperties(sources)
  const standsAlone = isAlone(given)
  const javaProperties = new Map(sources.flatMap((source) => [...(source.javaProperties ?? [])]))
  const members = readMembers(given)
  const users = settingsOfUsers(
    sources.find((it) => it.bitnamiUsers)?.bitnamiUsers,
    given,
    javaProperties,
  )
  const properties = new Map([...users.defaults, ...given])
  const { settings, errors, refusals, warnings } = checkBrokerConfigs(properties, variables)
  refuse([...errors, ...refusals].map(({ message }) => message))
  const roles = settings.get('process.roles') ?? ['broker', 'controller']
  const [isBroker, isController] = [roles.includes('broker'), roles.includes('controller')]
  const { plan } = planListeners(settings)
  const problem = authorizerProblem(settings, plan)
  if (problem !== null) throw new ConfigError(problem)
  // HTTP opens later, but a mistake in it must be known before anything is written.
  httpAddress(settings)
  httpAddress(settings, 'schema.registry.listener')
  const { logDirs, metadataLogDir } = directoriesOf(settings)
  refuse([...checkDrives(settings), ...(isBroker ? checkCordon(settings, logDirs) : [])])
  const nodeId = settings.get('node.id') ?? settings.get('broker.id')
  const staticVoters = settings.get('controller.quorum.voters').map((text) => readVoter(text, plan))
  const bootstrapServers = settings.get('controller.quorum.bootstrap.servers').map(readServer)
  const ownVoter = staticVoters.find(({ id }) => id === nodeId)
  if (!standsAlone) checkQuorum({ nodeId, isController, staticVoters, bootstrapServers, plan })
  const derived = findDerivedListener(mergeProperties(sources), plan)
  return {
    settings,
    properties,
    javaProperties,
    scramPasswords: users.scramPasswords,
    listeners: plan,
    derivedListener: derived.listener,
    logDirs,
    metadataLogDir,
    nodeId: nodeId < 0 ? null : nodeId,
    clusterId: sources.findLast(({ clusterId }) => clusterId !== undefined)?.clusterId ?? null,
    startAgain: sources.find((it) => it.startAgain)?.startAgain ?? null,
    defaultClusterId: sources.find((it) => it.defaultClusterId)?.defaultClusterId ?? null,
    standsAlone,
    members,
    isBroker,
    isController,
    staticVoters,
    bootstrapServers,
    controllerEndpoints: standsAlone
      ? []
      : controllerEndpoints(plan, ownVoter?.endpoints[0]?.host ?? ''),
    warnings: [
      ...sources.flatMap((source) => source.warnings ?? []),
      ...users.warnings,
      ...derived.warnings,
      ...warnings.map(({ message }) => message),
    ],
  }
}

function refuse(reasons: readonly string[]): void {
  if (reasons.length > 0) throw new ConfigError(reasons.join('\n'))
}

/** True when the properties say nothing of roles and voters. */
export function isAlone(properties: ReadonlyMap<string, string>): boolean {
  return !CLUSTER_KEYS.some((key) => properties.has(key)) && !properties.get(JOIN_KEY)?.trim()
}

export function directoriesOf(
  settings: BrokerSettings,
): Pick<NodeConfig, 'logDirs' | 'metadataLogDir'> {
  const logDirs = [...new Set((settings.get('log.dirs') ?? settings.get('log.dir')).map(absolute))]
  const metadataDir = settings.get('metadata.log.dir')
  const metadataLogDir = metadataDir === null ? (logDirs[0] as string) : absolute(metadataDir)
  return { logDirs, metadataLogDir }
}

/**
 * In a properties file a backslash begins an escape, so `C:\kafka\logs` arrives as `C:kafkalogs`.
 * Windows would look for that below the working directory.
 */
function checkDrives(settings: BrokerSettings): string[] {
  if (sep === '/') return []
  return (['log.dirs', 'log.dir', 'metadata.log.dir'] as const).flatMap((key) =>
    [settings.get(key) ?? []]
      .flat()
      .filter((dir) => /^[a-z]:(?![/\\])/i.test(dir))
      .map(
        (dir) =>
          `Cannot set ${key}: found ${JSON.stringify(dir)}, wanted a slash after the drive. In a properties file, write C:/data or C:\\\\data`,
      ),
  )
}

function checkCordon(settings: BrokerSettings, logDirs: readonly string[]): string[] {
  const problem = cordonProblem(settings, logDirs)
  return problem === null ? [] : [`Cannot set cordoned.log.dirs: ${problem}`]
}

export function liesIn(inner: string, outer: string): boolean {
  const way = relative(outer, inner)
  return way !== '' && !isAbsolute(way) && way.split(sep)[0] !== '..'
}

/** Reads `id@host:port`. Throws {@link ConfigError}. */
function readVoter(text: string, { controllerNames }: ListenerPlan): Voter {
  const match = /^(\d+)@(?:[\w.%-]+:\/\/)?(\[[^\]]+\]|[^:]+):(\d+)$/.exec(text.trim())
  if (match === null) {
    throw new ConfigError(
      `Cannot set controller.quorum.voters: found '${withoutSecrets(text)}', wanted id@host:port`,
    )
  }
  const [, id, host = '', port] = match
  return {
    id: Number(id),
    directoryId: ZERO_UUID, // A static voter is known by its id alone.
    endpoints: [
      {
        name: controllerNames[0] ?? 'CONTROLLER',
        host: host.replace(/^\[|\]$/g, ''),
        port: Number(port),
      },
    ],
    kraftVersionMin: 0,
    kraftVersionMax: 0,
  }
}

/** Reads `host:port`, and passes over a scheme as Kafka's `Utils.getHost` does. Throws {@link ConfigError}. */
function readServer(text: string): HostPort {
  const match = /^(?:[\w.%-]+:\/\/)?(\[[^\]]+\]|[^:]+):(\d+)$/.exec(text.trim())
  if (match === null) {
    throw new ConfigError(
      `Cannot set controller.quorum.bootstrap.servers: found '${withoutSecrets(text)}', wanted host:port`,
    )
  }
  return { host: (match[1] ?? '').replace(/^\[|\]$/g, ''), port: Number(match[2]) }
}

interface QuorumFacts {
  readonly nodeId: number
  readonly isController: boolean
  readonly staticVoters: VoterSet
  readonly bootstrapServers: readonly HostPort[]
  readonly plan: ListenerPlan
}

/** Checks the quorum settings of a cluster node. Throws {@link ConfigError}. */
function checkQuorum(facts: QuorumFacts): void {
  const { nodeId, isController, staticVoters, bootstrapServers, plan } = facts
  if (staticVoters.length === 0 && bootstrapServers.length === 0) {
    throw new ConfigError(
      'Cannot start a node of a cluster: wanted controller.quorum.bootstrap.servers or controller.quorum.voters, found neither',
    )
  }
  const isStaticVoter = staticVoters.some(({ id }) => id === nodeId)
  if (staticVoters.length > 0 && isController !== isStaticVoter) {
    const wanted = isController ? `node.id ${nodeId} among` : `no broker (${nodeId}) among`
    throw new ConfigError(
      `Cannot set controller.quorum.voters: found ${staticVoters.map(({ id }) => id).join(', ')}, wanted ${wanted} them`,
    )
  }
  if (plan.controllerNames.length === 0) {
    throw new ConfigError(
      'Cannot start a node of a cluster without controller.listener.names: brokers talk to the controllers through the first of them',
    )
  }
  const own = plan.listeners.filter(({ name }) => plan.controllerNames.includes(name))
  if (isController === own.length > 0) return
  const problem = isController ? 'has none of' : 'has the role broker alone, and must not have'
  throw new ConfigError(
    `Cannot set listeners: this node ${problem} the controller listeners ${plan.controllerNames.join(', ')}`,
  )
}

/** @param ownHost used if neither `advertised.listeners` nor `listeners` names a host */
export function controllerEndpoints(plan: ListenerPlan, ownHost: string): VoterEndpoint[] {
  return plan.controllers.map(({ name, host, port }) => ({
    name,
    host: host === '' ? ownHost : host,
    port,
  }))
}

const knownServerSettings = new WeakMap<BrokerSettings, ServerSettings>()

/** The server's settings. It reads them often, so they are cached per `BrokerSettings`. */
export function serverSettings(settings: BrokerSettings): ServerSettings {
  const known = knownServerSettings.get(settings)
  if (known !== undefined) return known
  const requestMemory = settings.get('queued.max.request.bytes')
  const idleMs = settings.get('connections.max.idle.ms')
  const perHostMax = settings.get('max.connections.per.ip')
  const perHostOverrides = connectionOverrides(settings)
  const made: ServerSettings = {
    autoCreateTopics: settings.get('auto.create.topics.enable'),
    fetchBytesMax: settings.get('fetch.max.bytes'),
    describedPartitionsMax: settings.get('max.request.partition.size.limit'),
    requestBytesMax: settings.get('socket.request.max.bytes'),
    requestMemoryBytesMax: requestMemory <= 0 ? Infinity : requestMemory,
    connectionsMax: settings.get('max.connections'),
    connectionsPerHostMax: (host) => perHostOverrides.get(host) ?? perHostMax,
    connectionsIdleMsMax: idleMs < 0 ? Infinity : idleMs,
  }
  knownServerSettings.set(settings, made)
  return made
}

/**
 * Reads `max.connections.per.ip.overrides`: `address:number` pairs, an IPv6 address in brackets or
 * without. Names of hosts are not looked up.
 */
function connectionOverrides(settings: BrokerSettings): ReadonlyMap<string, number> {
  const pairs = settings.get('max.connections.per.ip.overrides').split(',')
  const overrides = new Map<string, number>()
  for (const pair of pairs) {
    const match = /^\[?(.+?)\]?:(\d+)$/.exec(pair.trim())
    if (match !== null) overrides.set(match[1] ?? '', Number(match[2]))
  }
  return overrides
}

/** Reads `host:port` of `http.listener`; null: switched off. Throws {@link ConfigError}. */
export function httpAddress(
  settings: BrokerSettings,
  key: 'http.listener' | 'schema.registry.listener' = 'http.listener',
): { host: string; port: number; isTls?: true } | null {
  const text = settings.get(key)
  if (text === null || text.trim() === '') return null
  const match = /^(?:https?:\/\/)?(\[[^\]]+\]|[^:]*):(\d+)$/.exec(text.trim())
  const port = Number(match?.[2] ?? -1)
  if (match === null || port > 65_535) {
    throw new ConfigError(
      `Cannot set ${key}: found '${withoutSecrets(text)}', wanted host:port, or nothing to switch it off; https://host:port turns TLS on`,
    )
  }
  return {
    host: (match[1] ?? '').replace(/^\[|\]$/g, ''),
    port,
    ...(match[0].startsWith('https://') && { isTls: true }),
  }
}
