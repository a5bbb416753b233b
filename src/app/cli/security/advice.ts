/** Adds advice to the errors that a secured cluster causes. */
import { errorCodes, SaslHandshakeRequest, SaslHandshakeResponse } from '#kafka/protocol'
import { NodeConnection, RpcError } from '#kafka/rpc'
import { KafkaError, AuthenticationError, MissingPermissionError } from '#client'
import type { ClusterClient } from '#client'

/** Returns the error to report for a failed command. */
export async function withSecurityAdvice(error: unknown, client: ClusterClient): Promise<unknown> {
  const sasl = client.security?.sasl
  if (error instanceof MissingPermissionError) {
    error.message += "\nAn administrator can grant that with 'highwater acl create'."
  } else if (error instanceof KafkaError && error.code.endsWith('_AUTHORIZATION_FAILED')) {
    const who = sasl?.user ? `User:${sasl.user}` : 'Your user'
    error.message += `\n${who} lacks a permission. The node's log names it, and an administrator can grant it with 'highwater acl create'.`
  }
  return (await missingLogin(error, client)) ?? error
}

/**
 * A SASL listener closes the connection of a client that does not log in, and gives no reason.
 * Returns a better error if that is what happened.
 */
export async function missingLogin(error: unknown, client: ClusterClient): Promise<Error | null> {
  if (client.security?.sasl || !(error instanceof RpcError) || error.code !== 'CLOSED') return null
  const mechanisms = await offeredMechanisms(client).catch(() => [])
  if (mechanisms.length === 0) return null
  const protocol = client.security?.tls ? 'SASL_SSL' : 'SASL_PLAINTEXT'
  return new AuthenticationError(
    `The listener requires a login. Pass --command-config with a file that sets security.protocol=${protocol}, sasl.mechanism (${mechanisms.join(' or ')}) and sasl.jaas.config.`,
  )
}

/** A SASL listener lists its mechanisms when a client asks for one that it does not have. */
async function offeredMechanisms(client: ClusterClient): Promise<readonly string[]> {
  const { io, security, timeoutMs } = client
  // The client's own connections may ask for the cluster's id first, which closes them.
  const { host, port } = await client.any()
  const to = { host, port, security, timeoutMs, clientId: 'highwater-cli' }
  const node = await NodeConnection.connect({ ...io, ...to })
  const answer = await node
    .send(SaslHandshakeRequest, SaslHandshakeResponse, { mechanism: '' })
    .finally(() => node.close())
  return answer.errorCode === errorCodes.UNSUPPORTED_SASL_MECHANISM ? answer.mechanisms : []
}
