/**
 * Impersonation for the web console, which sends requests with the permissions of its logged-in
 * user:
 *
 * 1. The console connects to a broker's inter-broker listener and authenticates as the node.
 * 2. It sends ActAsUser, a private API, with the user's principal. From then on the connection is
 *    authorized as that user. If the broker rejects ActAsUser, the console sends nothing more.
 * 3. It sends ordinary Kafka requests, and HttpCall, a private API that tunnels HTTP requests to
 *    the broker's routes.
 */
import { WireError } from '#kafka/codec'
import type { Decoded } from '#kafka/codec'
import { ApiVersionsApi, decodeRequest, encodeResponse, errorCodes } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { ActAsUserApi, ActAsUserRequest } from '#kafka/protocol/extensions'
import type { Session } from '#kafka/security'
import type { Authorizer } from '#kafka/security/acls'
import { isSameSecret } from '#kafka/security/sasl'
import type { AuthenticatedHttpHandler } from '#broker/http'
import type { Dispatch } from './dispatch.ts'

type ActAsUser = Decoded<typeof ActAsUserRequest>

export interface ImpersonationOptions {
  readonly authorizer: Authorizer | null
  readonly interBrokerName: string
  /** The handler of the HTTP routes that HttpCall serves. */
  readonly httpHandler?: AuthenticatedHttpHandler
  /**
   * Set for a private port that only this node's web console or backup archiver uses. Such a port
   * serves only ApiVersions until it receives an ActAsUser with this secret.
   */
  readonly secret?: string
}

/**
 * Middleware for one connection. Closes the connection if the client sends an ActAsUser that it is
 * not allowed to send.
 */
export function withImpersonation(next: Dispatch, options: ImpersonationOptions): Dispatch {
  const { authorizer, httpHandler, secret } = options
  // With neither an authorizer nor a secret, any client can pose as a node, and could use up
  // another user's quota. The connection then keeps its original session.
  const canTrustCaller = authorizer !== null || secret !== undefined
  /**
   * The impersonated user. Set only once, so the connection never regains the node's permissions.
   */
  let user: Pick<Session, 'principal' | 'clientHost'> | null = null
  return {
    start(frame, origin) {
      if (user !== null) {
        // `authMethod` says how the principal was authenticated. Here a node asserts it, as for
        // a request that is forwarded in an Envelope (KIP-590).
        const session: Session = canTrustCaller
          ? { ...origin.session, ...user, authMethod: 'envelope' }
          : { ...origin.session, claimedUser: user }
        return next.start(frame, { ...origin, session, httpHandler })
      }
      const actAsUser = decodeActAsUser(frame)
      if (actAsUser === null && (secret === undefined || isRequest(frame, ApiVersionsApi))) {
        return next.start(frame, origin)
      }
      if (actAsUser === null || !mayImpersonate(origin.session, actAsUser.user, options)) {
        throw new WireError('Cannot serve a request for another user: only nodes may send one')
      }
      user = { principal: actAsUser.user.principal, clientHost: actAsUser.user.clientHost }
      return { response: actAsUser.successResponse }
    },
  }
}

/**
 * Impersonating a user grants that user's permissions, so only a caller with all permissions may do
 * it.
 */
function mayImpersonate(
  { listenerName, principal }: Session,
  actAsUser: ActAsUser,
  { authorizer, interBrokerName, secret }: ImpersonationOptions,
): boolean {
  if (secret !== undefined) return isSameSecret(actAsUser.secret, secret)
  return listenerName === interBrokerName && (authorizer?.isSuperUser(principal) ?? true)
}

/** Decodes an ActAsUser request, and encodes its success response. Null for any other request. */
function decodeActAsUser(frame: Buffer): { user: ActAsUser; successResponse: Buffer[] } | null {
  const request = isRequest(frame, ActAsUserApi) ? decodeRequest(frame) : null
  if (request?.ok !== true) return null
  const { api, body, version, header } = request
  const user = ActAsUserRequest.decode(body, version)
  const response = { errorCode: errorCodes.NONE }
  return {
    user,
    successResponse: encodeResponse(api.response, version, header.correlationId, response),
  }
}

function isRequest(frame: Buffer, { key }: Api): boolean {
  return frame.length >= 2 && frame.readInt16BE(0) === key
}
