/** A node's HTTP port. Importing this file loads neither the routes nor the web framework. */
import type { HttpHandler } from '#foundation/io'
import type { AuthenticatedHttpHandler } from './access.ts'
import type { GuardOptions } from './guard.ts'
import type { ServedNode } from './route.ts'

export { seesSubject, topicOfSubject } from './access.ts'
export {
  httpCallerOf,
  isFromBrowser,
  whyForeignHost,
  whyNoChanges,
  whyNoMessages,
} from './access.ts'
export type { HostRules, HttpCaller, AuthenticatedHttpHandler } from './access.ts'
export { isPrivate, logIn } from './login.ts'
export type { Users } from './login.ts'
export { callNodeRoute } from './node-routes.ts'
export type { LogCopy, LogFacts, LogSize } from './local-logs.ts'
export { asBroker } from './route.ts'
export type { ConsoleJob, ServedNode, WebConsole } from './route.ts'
export { WATCH_MS } from './stopwatch.ts'
export type { Sightings } from './stopwatch.ts'
export type { TopicLayout } from './topic-layouts.ts'

/** The routes of a node, for a visitor who has been let in. */
export async function loadRoutes(node: ServedNode): Promise<AuthenticatedHttpHandler> {
  const { routerOf } = await import('./router.ts')
  return routerOf(node)
}

/** Puts the login in front of the routes. */
export async function loadGuard(
  options: GuardOptions,
  routes: AuthenticatedHttpHandler,
): Promise<HttpHandler> {
  const { HttpGuard } = await import('./guard.ts')
  return new HttpGuard(options).inFrontOf(routes)
}
