/**
 * Two private APIs of the web console. ActAsUser makes a connection impersonate the console's user,
 * and HttpCall tunnels an HTTP request to this node's HTTP routes. See
 * `../connections/impersonation.ts`.
 */
import { errorCodes } from '#kafka/protocol'
import { ActAsUserApi, HttpCallApi } from '#kafka/protocol/extensions'
import { callNodeRoute, httpCallerOf } from '#broker/http'
import { allowEveryone, requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'

/**
 * Like SASL authentication, ActAsUser changes the connection's principal, so a middleware handles
 * it in front of the dispatcher. This handler is reached only if the listener does not support
 * impersonation, or if the connection already impersonates a user.
 */
export const actAsUser = defineHandler(ActAsUserApi, {
  authorize: allowEveryone,
  handle: (_broker, request) => ActAsUserApi.refuse(request, errorCodes.ILLEGAL_SASL_STATE),
})

export const httpCall = defineHandler(HttpCallApi, {
  authorize: requireClusterAcl('DESCRIBE'),
  async handle({ authorizer }, request, { httpHandler, session }) {
    if (httpHandler === undefined) {
      const message = 'Cannot tunnel an HTTP request: this connection does not impersonate a user'
      return HttpCallApi.refuse(request, errorCodes.ILLEGAL_SASL_STATE, message)
    }
    const response = await callNodeRoute(httpHandler, request, httpCallerOf(session, authorizer))
    return { status: response.status, body: Buffer.from(await response.arrayBuffer()) }
  },
})
