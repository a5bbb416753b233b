/** The quota of partitions that a client may create and delete (KIP-599). */
import type { ControllerRequest } from '../../controller/index.ts'
import {
  CreatePartitionsRequest,
  CreateTopicsRequest,
  DeleteTopicsRequest,
  errorCodes,
} from '../../protocol/index.ts'
import type { Account } from '../../security/quotas/index.ts'
import { callerOf } from '../admission/caller.ts'
import type { RequestContext } from '../handler.ts'
import type { NodeServices } from '../services.ts'

/** From these versions on, clients understand a refusal. Older ones are served and then delayed. */
const REFUSED_SINCE = new Map([
  [CreateTopicsRequest.key, 6],
  [CreatePartitionsRequest.key, 3],
  [DeleteTopicsRequest.key, 5],
])

/**
 * Asks the controller for a client. Only the active controller calls `admit`, so the node that
 * runs it keeps the accounts for the whole cluster.
 */
export function askWithinQuota<Request, Response>(
  node: NodeServices,
  what: ControllerRequest<Request, Response>,
  request: Request,
  context: RequestContext,
): Promise<Response> {
  const { controller } = node
  const { key } = what
  const refusedSince = REFUSED_SINCE.get(key)
  if (refusedSince === undefined) return controller.ask(what, request, context)
  const account = accountOf(node, context)
  if (account === null || callerOf(node, key, request, context) !== 'client')
    return controller.ask(what, request, context)
  const isStrict = context.apiVersion >= refusedSince
  let mustWait = false
  const admit = (partitionCount: number): boolean => {
    const isRefused = isStrict && account.debtMs > 0
    mustWait ||= isRefused || !isStrict
    if (!isRefused) account.spend(partitionCount)
    return !isRefused
  }
  return controller
    .ask(what, request, { ...context, admit })
    .then((response) => (mustWait ? { ...response, throttleTimeMs: account.throttle() } : response))
}

/**
 * Creates a topic that a client's Metadata request names, and returns an error code. The broker
 * asks the controller in its own name, so it must charge the client itself.
 */
export function ensureTopicWithinQuota(
  node: NodeServices,
  name: string,
  context: RequestContext,
): Promise<number> | number {
  const account = accountOf(node, context)
  if (account === null) return node.controller.ensureTopic(name)
  // Clients ask again after this error.
  if (account.debtMs > 0) return errorCodes.LEADER_NOT_AVAILABLE
  return node.controller.ensureTopic(name).then((errorCode) => {
    if (errorCode === errorCodes.NONE) account.spend(node.brokerSettings().get('num.partitions'))
    return errorCode
  })
}

function accountOf(
  { quotas, io }: NodeServices,
  { session, clientId }: RequestContext,
): Account | null {
  if (!quotas.hasQuotas) return null
  return quotas.ofClient(
    'controller_mutation_rate',
    session.principal,
    clientId,
    io.clock.monotonicMs(),
  )
}
