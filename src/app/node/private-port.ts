import { ANONYMOUS } from '#kafka/security'
import { withImpersonation } from '#broker/server'
import type { Broker, ListenerGroup } from '#broker/server'
import type { BrokerAccess } from '#operations/backup/service'
import type { NodeCore } from './node-core.ts'

const SECRET_BYTES = 32

/**
 * A part of the node reads its own broker through a port on loopback, which only a secret opens. A single
 * node has no credentials for its own listeners, and may not reach their advertised addresses.
 */
export async function openPrivatePort(
  { io, config, server, teardown }: NodeCore,
  broker: Broker,
  handlers: ListenerGroup<Broker>['handlers'],
): Promise<NonNullable<BrokerAccess['own']>> {
  const { interBrokerName } = config.listeners
  const host = '127.0.0.1'
  const secret = io.entropy.randomBytes(SECRET_BYTES).toString('hex')
  const opened = await server.open(
    {
      listeners: [{ name: interBrokerName, host, port: 0 }],
      handlers,
      services: Object.create(broker, { authorizer: { value: null } }) as Broker,
      middleware: (next) => withImpersonation(next, { secret, authorizer: null, interBrokerName }),
    },
    { deferUntilServing: true },
  )
  teardown.push(() => opened.close())
  const [port = 0] = opened.ports.values()
  return { host, port, user: { principal: ANONYMOUS, clientHost: host, secret } }
}
