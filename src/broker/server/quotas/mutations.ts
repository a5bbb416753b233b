/**
 * The controller mutation quota, which limits the rate at which a client creates and deletes
 * partitions (KIP-599).
 */
import {
  CreatePartitionsRequest,
  CreateTopicsRequest,
  DeleteTopicsRequest,
  errorCodes,
} from '#kafka/protocol'
import type { QuotaBucket } from '#kafka/security/quotas'
import type { ControllerRequest } from '#broker/controller'
import { classifyCaller } from '../admission/caller.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker, NodeServices } from '../services.ts'

/**
 * From these versions on, clients understand THROTTLING_QUOTA_EXCEEDED. Requests of older versions
 * are executed and then throttled.
 */
const STRICT_QUOTA_SINCE = new Map([
  [CreateTopicsRequest.key, 6],
  [CreatePartitionsRequest.key, 3],
  [DeleteTopicsRequest.key, 5],
])

/**
 * Submits a client's request to the controller, subject to the mutation quota. Only the active
 * controller invokes the `admit` callback, so its node tracks the quota for the whole cluster.
 */
export function submitWithMutationQuota<Request, Response>(
  node: NodeServices,
  requestType: ControllerRequest<Request, Response>,
  request: Request,
  context: RequestContext,
): Promise<Response> {
  const { controller } = node
  const { key } = requestType
  const strictSince = STRICT_QUOTA_SINCE.get(key)
  if (strictSince === undefined) return controller.submit(requestType, request, context)
  const bucket = mutationBucketOf(node, context)
  if (bucket === null || classifyCaller(node, key, request, context) !== 'client')
    return controller.submit(requestType, request, context)
  const isStrict = context.apiVersion >= strictSince
  let isThrottled = false
  const admit = (partitionCount: number): boolean => {
    // A positive `requiredDelayMs` means that the quota is exceeded.
    const isRejected = isStrict && bucket.requiredDelayMs > 0
    isThrottled ||= isRejected || !isStrict
    if (!isRejected) bucket.recordUsage(partitionCount)
    return !isRejected
  }
  return controller
    .submit(requestType, request, { ...context, admit })
    .then((response) =>
      isThrottled ? { ...response, throttleTimeMs: bucket.throttle() } : response,
    )
}

/**
 * Auto-creates a topic for a client's Metadata request, and returns an error code. The broker sends
 * the request to the controller with its own principal, so the broker must charge the client's
 * quota itself.
 */
export function ensureTopicWithinQuota(
  node: Broker,
  name: string,
  context: RequestContext,
): Promise<number> | number {
  const bucket = mutationBucketOf(node, context)
  if (bucket === null) return node.controller.ensureTopic(name, { causedBy: context })
  // The quota is exceeded. Clients retry after this error.
  if (bucket.requiredDelayMs > 0) return errorCodes.LEADER_NOT_AVAILABLE
  return node.controller.ensureTopic(name, { causedBy: context }).then((errorCode) => {
    if (errorCode === errorCodes.NONE)
      bucket.recordUsage(node.brokerSettings().get('num.partitions'))
    return errorCode
  })
}

function mutationBucketOf(
  { quotas, io }: NodeServices,
  { session, clientId }: RequestContext,
): QuotaBucket | null {
  if (!quotas.hasQuotas) return null
  return quotas.bucketForClient(
    'controller_mutation_rate',
    session.principal,
    clientId,
    io.clock.monotonicMs(),
  )
}
