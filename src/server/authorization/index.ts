/** Puts each API's authorization row in front of its handler. Start reading at `row.ts`. */
import { present } from '../../base/index.ts'
import type { Listener } from '../../protocol/index.ts'
import type { Handler } from '../handler.ts'
import type { NodeServices } from '../services.ts'
import { clusterRows, controllerRows } from './cluster.ts'
import { configRows } from './configs.ts'
import { groupRows } from './groups.ts'
import { offsetRows } from './offsets.ts'
import { recordRows } from './records.ts'
import type { Row } from './row.ts'
import { topicRows } from './topics.ts'
import { transactionRows } from './transactions.ts'

const shared = [
  recordRows,
  topicRows,
  configRows,
  groupRows,
  offsetRows,
  transactionRows,
  clusterRows,
].flat()

/** The first row with an API's key counts. */
const rows = { broker: shared, controller: [...controllerRows, ...shared] }

/**
 * Throws if an API has no row. The lists of handlers call this when they are loaded, so no node
 * starts with such an API, not even one without an authorizer.
 */
export function authorized<Services extends NodeServices>(
  listener: Listener,
  handlers: readonly Handler<Services>[],
): Handler<Services>[] {
  return handlers.map((handler) => {
    const { key, name } = handler.api
    const row = rows[listener].find((candidate) => candidate.key === key)
    return behind(present(row, `${name} has no row in server/authorization`), handler)
  })
}

function behind<Services extends NodeServices>(
  row: Row,
  handler: Handler<Services>,
): Handler<Services> {
  const handle: Handler<Services>['handle'] = (services, request, context) => {
    const { authorizer } = services
    if (!authorizer) return handler.handle(services, request, context)
    const { session, apiVersion } = context
    const pending = authorizer.pendingFor(session.listenerName)
    if (pending !== null) return pending.then(() => handle(services, request, context))
    const access = authorizer.accessOf(session, handler.api.name)
    return row.apply(
      request,
      { access, apiVersion, image: () => services.image() },
      (allowed, gates) =>
        handler.handle(services, allowed, gates === undefined ? context : { ...context, ...gates }),
    )
  }
  return { ...handler, handle }
}
