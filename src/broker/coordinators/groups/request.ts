/**
 * Helpers that declare an API of the group coordinator: `forOneGroup` routes a request to the shard
 * of its group, and `routed` lets the request find its shards itself. Both take their types from
 * the API.
 */
import { errorCodes } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import type { RequestId } from '../runtime/index.ts'
import type { CallContext, GroupOptions, GroupRequest, GroupStep } from './kind.ts'
import { checkAllPositions } from './offsets/stale-members.ts'

/** A request as a step sees it. */
export interface Asked<Request, Response> {
  /** For `step.answer` and `step.answerWhenCommitted`. */
  readonly id: RequestId<Response>
  readonly call: Request
  readonly context: CallContext
}

interface OneGroup<Request, Response> {
  /** Returns an error code if the request is wrong whatever the group's state, otherwise 0. */
  readonly check: (call: Request, context: CallContext, options: GroupOptions) => number
  readonly decide: (step: GroupStep, asked: Asked<Request, Response>) => void
  /** Adapts every response, also a refusal, to the caller's version. */
  readonly finish?: (response: Response, apiVersion: number) => Response
  /** How long the request may wait for a loading shard. Default: the commit timeout. */
  readonly holdMsMax?: number
}

/** The usual case: the request names one group, and that group's shard decides it. */
export function forOneGroup<Request extends { readonly groupId: string }, Response>(
  api: Api<Request, Response>,
  {
    check,
    decide,
    finish = (response) => response,
    holdMsMax,
  }: NoInfer<OneGroup<Request, Response>>,
): GroupRequest<Request, Response> {
  return async (groups, call, context) => {
    const errorCode = check(call, context, groups.options)
    if (errorCode !== 0) return finish(api.refuse(call, errorCode), context.apiVersion)
    const outcome = await groups.handle<Response>(
      call.groupId,
      (step, id) => decide(step, { id, call, context }),
      holdMsMax,
    )
    const response = outcome.ok ? outcome.response : api.refuse(call, outcome.errorCode)
    return finish(response, context.apiVersion)
  }
}

/** Any other request finds its shards itself, with `handle`, `handleEach` or `list`. */
export function routed<Request, Response>(
  _api: Api<Request, Response>,
  serve: NoInfer<GroupRequest<Request, Response>>,
): GroupRequest<Request, Response> {
  return serve
}

/** For the requests with which a consumer joins or stays: see `offsets/stale-members.ts`. */
export function afterPositionCheck<Request extends { readonly groupId: string }, Response>(
  serve: GroupRequest<Request, Response>,
): GroupRequest<Request, Response> {
  return (groups, call, context) =>
    checkAllPositions(groups, call.groupId)?.then(() => serve(groups, call, context)) ??
    serve(groups, call, context)
}

/** The `check` that most requests need. */
export function checkGroupId({ groupId }: { readonly groupId: string }): number {
  return groupId === '' ? errorCodes.INVALID_GROUP_ID : 0
}
