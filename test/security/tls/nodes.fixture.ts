/** What the tests of this folder share: certificates, and a node with one SSL listener. */
import type { ConnectionOptions } from 'node:tls'
import { expect, onTestFinished } from 'vitest'
import { nodeClock, nodeIo } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import { readClientSecurity } from '#kafka/security'
import type { Settings } from '../../harness/broker.ts'
import { startInProcess } from '../../harness/in-process-node.ts'
import type { InProcessNode } from '../../harness/in-process-node.ts'
import { dial, isAnswered } from '../../harness/tls/ping.ts'
import { issue, makeCa, storeFiles } from '../../harness/tls/pki.ts'
import type { Identity } from '../../harness/tls/pki.ts'

export const ca = makeCa('ca')
export const otherCa = makeCa('other')
export const server = issue(ca, 'CN=node')
export const app = issue(ca, 'CN=app,O=shop')
export const stranger = issue(otherCa, 'CN=app,O=shop')

/** Runs timers of one second, such as the poll of the stores, after 10 ms. */
const quickClock: Clock = {
  ...nodeClock,
  after: (delayMs, callback) => nodeClock.after(delayMs === 1_000 ? 10 : delayMs, callback),
}

export async function startSsl(settings: Settings = {}, clock = quickClock) {
  const listener = { listeners: 'SSL://127.0.0.1:0', 'inter.broker.listener.name': 'SSL' }
  const node = await startInProcess(
    { ...listener, ...storeFiles(server, ca), ...settings },
    { clock },
  )
  onTestFinished(() => node.stop())
  return node
}

export function open(
  node: InProcessNode,
  who: Identity | null = null,
  more: ConnectionOptions = {},
) {
  const identity = who && { key: who.key, cert: who.certificate }
  const socket = dial(node.port('SSL'), { ca: ca.certificate, ...identity, ...more })
  onTestFinished(() => void socket.destroy())
  return socket
}

export const admits = (...args: Parameters<typeof open>) => isAnswered(open(...args))

/** Our own client. */
export async function connectWith(port: number, settings: Settings): Promise<NodeConnection> {
  const all: Settings = { 'security.protocol': 'ssl', ...settings }
  const security = readClientSecurity((key) => all[key], nodeIo())
  const to = { host: '127.0.0.1', port, clientId: 'test', timeoutMs: 30_000 }
  const connection = await NodeConnection.connect({ ...nodeIo(), ...to, security })
  onTestFinished(() => connection.close())
  return connection
}

export const POLL = { interval: 5 }

export async function logs(node: InProcessNode, pattern: RegExp): Promise<void> {
  await expect.poll(() => node.log.join('\n'), POLL).toMatch(pattern)
}
