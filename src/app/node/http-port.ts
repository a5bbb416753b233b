/** Opens a node's HTTP port, and gives the modules `http` and `console` access to the node. */
import { present } from '#foundation/base'
import { serveHttp } from '#foundation/io'
import type { HttpHandler, HttpServer } from '#foundation/io'
import type { SharePartitionReport } from '#kafka/http-reports'
import type { ListenerTls } from '#kafka/security'
import { loadGuard, loadRoutes } from '#broker/http'
import type {
  AuthenticatedHttpHandler,
  HostRules,
  ServedNode,
  Users,
  WebConsole,
} from '#broker/http'
import type { SharePartitionStats } from '#broker/partition-leader'
import type { Registry } from '#broker/registry'
import { loadConsole } from '#operations/console'
import { httpAddress } from './config/node-config.ts'
import type { ConsoleUsers } from './console-users.ts'
import { closesHttpPort, loginDemands } from './login-demands.ts'
import type { NodeCore, RunningNode } from './node-core.ts'
import type { EventLog } from './reports/event-log.ts'

export interface HttpSources {
  readonly events: EventLog
  /** Null on a node without security. */
  readonly consoleUsers: ConsoleUsers | null
  /** Loads the schema registry. Null if this node serves none. */
  readonly openRegistry: (() => Promise<Registry>) | null
  readonly whyNotReady: () => string | null
  readonly kafka: () => RunningNode['kafka']
}

type Address = Pick<HttpServer, 'host' | 'port'>

/** Only binds the port. The guard, the routes and the console each load at their first use. */
export async function openHttp(core: NodeCore, sources: HttpSources): Promise<HttpServer | null> {
  const { io, config, security, authorizer } = core
  const { consoleUsers, openRegistry } = sources
  const { settings, listeners } = config
  const address = httpAddress(settings)
  if (address === null) return null
  const tls = address.isTls ? await security.tls.serve('HTTP') : null

  let webConsole: Promise<WebConsole> | undefined
  const openConsole = (node: ServedNode): Promise<WebConsole> =>
    (webConsole ??= loadConsole({
      node,
      telemetry: io.telemetry,
      http: reachable(http),
      registryUrl: settings.get('console.schema.registry.url') || null,
      registryLogin: {
        userInfo: settings.get('console.schema.registry.basic.auth.user.info'),
        token: settings.get('console.schema.registry.bearer.auth.token'),
      },
      ...(openRegistry && {
        readRegistry: async (visitor, target) => (await openRegistry()).readFor(visitor, target),
      }),
      startAgain: config.startAgain,
      kafka: () =>
        sources
          .kafka()
          .filter(({ name }) => listeners.protocols.get(name) === 'PLAINTEXT')
          .map(reachable),
      ...(consoleUsers && { link: () => consoleUsers.link() }),
    }))
  const closeConsole = async (): Promise<void> => (await webConsole)?.close()

  let router: Promise<AuthenticatedHttpHandler> | undefined
  const routes: AuthenticatedHttpHandler = async (request, visitor) => {
    router ??= opening.then((bound) => loadRoutes(servedNode(core, sources, bound, openConsole)))
    return (await router)(request, visitor)
  }
  consoleUsers?.serve(routes)

  const load = async (): Promise<HttpHandler> =>
    loadGuard(
      {
        ...hostRules(core, await opening),
        io,
        clusterId: core.identity.clusterId,
        authorizer,
        users: usersOf(core, tls),
        checksHost: authorizer !== null || settings.get('http.allowed.hosts').length > 0,
        hasConsoleUsers: consoleUsers !== null,
        get admitsAnonymous() {
          return loginDemands(core).includes(false)
        },
        get clientsLogIn() {
          return closesHttpPort(core)
        },
        failureDelayMs: settings.get('connection.failed.authentication.delay.ms'),
      },
      routes,
    )
  const opening = (io.serveHttp ?? serveHttp)({ ...address, tls }, load, closeConsole)
  const http: HttpServer = await opening
  core.metadata.showBoundPort('http.listener', http.port)
  core.teardown.push(() => closeConsole().then(() => http.close()))
  return http
}

export function usersOf({ security: { sasl } }: NodeCore, tls: ListenerTls | null): Users {
  return {
    checkPassword: (user, password, host) => sasl.checkPassword(user, password, host),
    checkToken: (token) => sasl.checkToken(token),
    principalOf: (certificate) => tls?.principalOf(certificate) ?? null,
  }
}

export function localUrlOf(bound: Address, isTls = false): string {
  const { host, port } = reachable(bound)
  return `${isTls ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}`
}

/** Where a program on this machine finds the port. */
export function urlsOf(
  { config }: NodeCore,
  http: RunningNode['http'],
): Pick<RunningNode, 'httpUrl' | 'consoleUrl'> {
  if (http === null) return { httpUrl: null, consoleUrl: null }
  const httpUrl = localUrlOf(http, httpAddress(config.settings)?.isTls)
  const hasConsole = config.isBroker && config.settings.get('console.access') !== 'off'
  return { httpUrl, consoleUrl: hasConsole ? `${httpUrl}/` : null }
}

function servedNode(
  core: NodeCore,
  { events, whyNotReady }: HttpSources,
  http: Address,
  openConsole: (node: ServedNode) => Promise<WebConsole>,
): ServedNode {
  const { io, config, identity, logs, metadata, membership, security } = core
  const node: ServedNode = {
    ...identity,
    advertised: config.listeners.advertised.map(({ host, port }) => ({ host, port })),
    clock: io.clock,
    metrics: io.telemetry.metrics,
    logs,
    rules: { access: config.settings.get('console.access'), ...hostRules(core, http) },
    image: () => metadata.image,
    isMetadataCurrent: () => core.quorum.isCaughtUp,
    brokerEpoch: () => membership.lifecycle?.epoch ?? null,
    partitions: () => membership.partitions,
    *sharePartitions(groupId) {
      for (const share of membership.shares?.partitionStats(groupId) ?? []) yield reportOf(share)
    },
    archiverReport: async (withEnds) => membership.backup?.report(withEnds) ?? null,
    saturation: () => core.server.admission.saturation.ratios(),
    refusedWrites: () => core.server.refusedWrites.recent(),
    certificates: () => security.tls.certificates(),
    events: (after) => events.since(after),
    // A node without keys still serves its other listeners, the quorum and the console.
    whyNotReady: () => whyNotReady() ?? security.sasl.whyNotReady(),
    whyNoBroker() {
      if (!config.isBroker) return "this node is only a controller; open a broker's console"
      const reason = whyNotReady()
      return reason === null ? null : `this node is not ready: ${reason}`
    },
    history: () => present(membership.history, 'A broker with a console has a history')(),
    console: () => openConsole(node),
  }
  return node
}

function reportOf(share: SharePartitionStats): SharePartitionReport {
  const { topic, partition, leaderEpoch, startOffset, waiting, counts, deadLetterProblem } = share
  return {
    topic,
    partition,
    leaderEpoch,
    startOffset,
    inFlight: share.acquired,
    holders: share.members.map(({ memberId, acquired }) => ({ memberId, records: acquired })),
    waiting,
    sinceMs: share.loadedAtMs,
    redelivered: counts.redeliveries,
    dead: counts.dead,
    deadLetterProblem,
  }
}

export function hostRules({ config }: NodeCore, http: Address): HostRules {
  const { settings, listeners, controllerEndpoints } = config
  const names = [
    httpAddress(settings) ?? http,
    ...listeners.advertised,
    ...controllerEndpoints,
  ].map(({ host }) => host)
  return { boundHost: http.host, ownNames: [...names, ...settings.get('http.allowed.hosts')] }
}

/** A port that is bound to all addresses is reached over loopback. */
function reachable({ host, port }: Address): Address {
  return { host: ['', '0.0.0.0', '::'].includes(host) ? 'localhost' : host, port }
}
