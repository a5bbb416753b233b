/**
 * Handlers for the requests that go to the controller unchanged. Each answers when the resulting
 * records are committed and applied on this node.
 */
import { controllerRequests } from '../../controller/index.ts'
import type { ControllerRequest } from '../../controller/index.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { askWithinQuota } from '../quotas/mutations.ts'
import type { NodeServices } from '../services.ts'

function handlerOf<Request, Response>(
  what: ControllerRequest<Request, Response>,
): Handler<NodeServices> {
  return defineHandler(what.request, what.response, {
    handle: (services: NodeServices, request, context) =>
      askWithinQuota(services, what, request, context),
  })
}

const all = Object.values(controllerRequests) as ReadonlyArray<ControllerRequest<unknown, unknown>>

/** Requests from clients. Brokers accept these too, and forward them. */
export const fromClients = all.filter(({ asker }) => asker === 'client').map(handlerOf)
export const fromNodes = all.filter(({ asker }) => asker !== 'client').map(handlerOf)
