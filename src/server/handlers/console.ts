/** ActAsUser and HttpCall, with which a web console acts for its user: `../connections/delegated.ts`. */
import { callNodeRoute, visitorOf } from '../../http/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { ActAsUserApi, HttpCallApi } from '../../protocol/own/index.ts'
import { defineHandler } from '../handler.ts'
import { allowEveryone, requireClusterAcl } from '../authorization.ts'

/**
 * Like a login, it changes the connection, so it is checked and answered in front of the
 * dispatcher. It gets here only if the listener takes no users, or the connection has one.
 */
export const actAsUser = defineHandler(ActAsUserApi, {
  authorize: allowEveryone,
  handle: (_broker, request) => ActAsUserApi.refuse(request, errorCodes.ILLEGAL_SASL_STATE),
})

export const httpCall = defineHandler(HttpCallApi, {
  authorize: requireClusterAcl('DESCRIBE'),
  async handle({ authorizer }, request, { routes, session }) {
    if (routes === undefined) {
      const message = 'Cannot call a route: this connection acts for no user'
      return HttpCallApi.refuse(request, errorCodes.ILLEGAL_SASL_STATE, message)
    }
    const response = await callNodeRoute(routes, request, visitorOf(session, authorizer))
    return { status: response.status, body: Buffer.from(await response.arrayBuffer()) }
  },
})
