/** The clients of the programs. */
import type { SimProcess } from '#foundation/simulated'
import { AppendAtEndRequest } from '#kafka/protocol/extensions'
import { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import type { Address } from '#client'
import { KAFKA_PORT } from '../cluster/profile.ts'
import type { ReplicatedProfile } from './profile.ts'

/** That of `openStateMachine`. */
const REQUEST_TIMEOUT_MS = 10_000

/** In the mode `kafka`, its connections deny that the brokers serve AppendAtEnd. */
export function clientOn(
  { io }: SimProcess,
  { nodes, log }: ReplicatedProfile,
  onRequest?: (name: string, draft: unknown) => void,
): ClusterClient {
  class Client extends ClusterClient {
    override async at(address: Address, purpose?: string): Promise<NodeConnection> {
      const node = await super.at(address, purpose)
      if (log.mode === 'kafka') {
        node.versionOf = (request, max) =>
          request.key === AppendAtEndRequest.key
            ? null
            : NodeConnection.prototype.versionOf.call(node, request, max)
      }
      if (onRequest !== undefined) {
        node.send = (request, response, draft, options) => {
          onRequest(request.name, draft)
          return NodeConnection.prototype.send.bind(node)(request, response, draft, options)
        }
      }
      return node
    }
  }
  const addresses = nodes.map(({ host }) => ({ host, port: KAFKA_PORT }))
  const fetchJson = () => Promise.reject(new Error('There is no HTTP'))
  return new Client(
    { ...io, fetchJson },
    addresses,
    Math.min(log.timeoutMs, REQUEST_TIMEOUT_MS),
    'log',
  )
}
