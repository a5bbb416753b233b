/** Puts a node's HTTP port together: the guard, then the console, then the other routes. */
import { WebConsole } from '../console/index.ts'
import { serveHttp } from '../io/index.ts'
import type { HttpHandler, HttpServer } from '../io/index.ts'
import type { VisitorHandler } from '../security/http/index.ts'
import { HttpGuard, loadAdminHttp } from '../server/index.ts'
import { httpAddress } from './config/node-config.ts'
import { consoleHost, hostRules } from './console-host.ts'
import type { NodeCore } from './node-core.ts'
import type { EventLog } from './reports/event-log.ts'
import { nodeReport, replicasOf } from './reports/node-report.ts'
import type { RunningNode } from './running-node.ts'
import type { ConsoleUsers } from './security/console-users.ts'

export interface HttpSources {
  readonly events: EventLog
  /** Null on a node without security. */
  readonly consoleUsers: ConsoleUsers | null
  readonly whyNotReady: () => string | null
  readonly kafka: () => RunningNode['kafka']
}

export async function openHttp(core: NodeCore, sources: HttpSources): Promise<HttpServer | null> {
  const { io, config, security, authorizer } = core
  const { consoleUsers, whyNotReady, kafka } = sources
  const { settings } = config
  const address = httpAddress(settings)
  if (address === null) return null
  const tls = address.isTls ? await security.tls.serve('HTTP') : null
  const webConsole = new WebConsole(() =>
    consoleHost(core, http, consoleUsers, () => whyNotReady() ?? kafka()),
  )
  let admin: Promise<VisitorHandler> | undefined
  const routes = webConsole.inFrontOf(async (...call) =>
    (await (admin ??= adminRoutes(core, sources)))(...call),
  )
  consoleUsers?.serve(routes)
  const load = async (): Promise<HttpHandler> =>
    new HttpGuard({
      ...hostRules(core, await opening),
      io,
      authorizer,
      users: {
        checkPassword: (user, password, host) => security.sasl.checkPassword(user, password, host),
        checkToken: (token) => security.sasl.checkToken(token),
        principalOf: (certificate) => tls?.principalOf(certificate) ?? null,
      },
      checksHost: authorizer !== null || settings.get('http.allowed.hosts').length > 0,
      hasConsoleUsers: consoleUsers !== null,
      get admitsAnonymous() {
        return admitsAnonymous(core)
      },
      failureDelayMs: settings.get('connection.failed.authentication.delay.ms'),
    }).inFrontOf(routes)
  const options = { ...address, tls }
  const opening = (io.serveHttp ?? serveHttp)(options, load, () => webConsole.close())
  const http: HttpServer = await opening
  core.teardown.push(() => webConsole.close().then(() => http.close()))
  return http
}

async function adminRoutes(
  core: NodeCore,
  { events, whyNotReady }: HttpSources,
): Promise<VisitorHandler> {
  const { adminHttp } = await loadAdminHttp()
  return adminHttp({
    clock: core.io.clock,
    metrics: core.io.telemetry.metrics,
    health() {
      // A node without keys still serves its other listeners, the quorum and the console.
      const reason = whyNotReady() ?? core.security.sasl.whyNotReady()
      return { isReady: reason === null, reason }
    },
    node: () => nodeReport(core),
    replicas: (topics) => replicasOf(core, topics),
    events: (after) => events.since(after),
  })
}

function admitsAnonymous({ config, security }: NodeCore): boolean {
  const { listeners, controllerNames } = config.listeners
  return listeners.some(({ name, securityProtocol }) => {
    if (controllerNames.includes(name)) return false
    if (securityProtocol !== 'SSL') return securityProtocol === 'PLAINTEXT'
    return security.tls.server(name).options.clientAuth !== 'required'
  })
}
