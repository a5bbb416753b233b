/**
 * ActAsUser: a node permanently gives its connection the permissions of a console's user. A
 * certificate cannot be passed on, and a password must not be, so the node asserts the user's
 * principal.
 */
import { int16, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ActAsUserRequest = message(
  { name: 'ActAsUserRequest', key: 32_002, versions: [0, 0], flexibleSince: 0 },
  {
    principal: string,
    clientHost: string,
    /** Opens a node's private port. Empty on the inter-broker listener. */
    secret: string,
  },
)

export const ActAsUserResponse = message(
  { name: 'ActAsUserResponse', key: 32_002, versions: [0, 0], flexibleSince: 0 },
  { errorCode: int16 },
)

export const ActAsUserApi = defineApi(ActAsUserRequest, ActAsUserResponse, {
  refuse: (_request, errorCode) => ({ errorCode }),
})
