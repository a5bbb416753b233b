/** Checks the options of `secure --init`, and gives each node its host and ports. */
import { isIP, isIPv6 } from 'node:net'
import { isLoopback } from '#foundation/io'
import { UsageError } from '../failure.ts'

export interface Ports {
  /** For clients with a password. */
  readonly kafkaPort: number
  /** For other brokers, and for clients with a certificate. */
  readonly sslPort: number
  readonly controllerPort: number
  readonly httpPort: number
}

export interface SecureOptions extends Ports {
  readonly nodes: number
  /** One host per node, separated by commas. It replaces `nodes`. */
  readonly hosts?: string
  /** The names of further client certificates. */
  readonly client?: readonly string[]
  readonly days: number
}

export interface SecureNode extends Ports {
  readonly id: number
  /** The name of the node's directory and of its certificate. */
  readonly name: string
  readonly host: string
}

export interface SecurePlan {
  /** An absolute path. */
  readonly directory: string
  readonly nodes: readonly SecureNode[]
  /** The names of all client certificates. */
  readonly clients: readonly string[]
  readonly days: number
}

export const ADMIN = 'admin'
export const CA_DAYS = 3650
export const NODE_NAME = /^node-\d+$/
const NODES_MAX = 9
const PORT_MAX = 65_535

/** Throws {@link UsageError}. */
export function planSecureCluster(directory: string, options: SecureOptions): SecurePlan {
  const { days, client = [] } = options
  checkDirectory(directory)
  if (days > CA_DAYS) {
    throw new UsageError(`Cannot use --days ${days}: the CA lasts only ${CA_DAYS} days`)
  }
  const nodes = readHosts(options).map((host, index, hosts) => {
    const shift = hosts.slice(0, index).filter((it) => machineOf(it) === machineOf(host)).length
    return {
      id: index + 1,
      name: `node-${index + 1}`,
      host,
      kafkaPort: options.kafkaPort + shift,
      sslPort: options.sslPort + shift,
      controllerPort: options.controllerPort + shift,
      httpPort: options.httpPort + shift,
    }
  })
  checkPorts(nodes)
  client.forEach(checkClientName)
  return { directory, nodes, clients: [...new Set([ADMIN, ...client])], days }
}

export function addressOf({ host, ...ports }: SecureNode, port: keyof Ports): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${ports[port]}`
}

function machineOf(host: string): string {
  return isLoopback(host) ? 'localhost' : host
}

function readHosts(options: SecureOptions): string[] {
  const hosts = options.hosts?.split(',').map((host) => host.trim().toLowerCase())
  const count = hosts?.length ?? options.nodes
  if (count > NODES_MAX) {
    throw new UsageError(`Cannot set up ${count} nodes: wanted 1 to ${NODES_MAX}`)
  }
  if (hosts === undefined) return Array.from({ length: count }, () => '127.0.0.1')
  const wrong = hosts.find((host) => !isHost(host))
  if (wrong !== undefined) {
    throw new UsageError(
      `Cannot use '${wrong}' in --hosts: wanted the DNS name or IP address that clients connect to, without a port`,
    )
  }
  if (hosts.some(isLoopback) && !hosts.every(isLoopback)) {
    throw new UsageError('Cannot use --hosts: other machines cannot reach a node on loopback')
  }
  return hosts
}

function isHost(text: string): boolean {
  if (/^[0.:]*$/.test(text)) return false
  if (/^[\d.]+$|^[\da-f]*:[\da-f:]+$/.test(text)) return isIP(text) !== 0
  return text.split('.').every((label) => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(label))
}

function checkPorts(nodes: readonly SecureNode[]): void {
  const used = new Set<string>()
  for (const { host, kafkaPort, sslPort, controllerPort, httpPort } of nodes) {
    for (const port of [kafkaPort, sslPort, controllerPort, httpPort]) {
      if (port > PORT_MAX) throw new UsageError(`Cannot use port ${port}: wanted 1 to ${PORT_MAX}`)
      const key = `${machineOf(host)} ${port}`
      if (used.has(key)) {
        throw new UsageError(
          `Cannot use port ${port} twice on ${host}: each further node of a host takes the next port`,
        )
      }
      used.add(key)
    }
  }
}

export function checkDirectory(directory: string): void {
  // A comma would split log.dirs, and kcat's file has no escape for a line break.
  if (/[,\p{Cc}]/u.test(directory)) {
    throw new UsageError(`Cannot use ${directory}: wanted no comma or control character in a path`)
  }
}

export function checkClientName(name: string): void {
  if (NODE_NAME.test(name)) {
    throw new UsageError(`Cannot use --client ${name}: that is a node's name, and so a super user`)
  }
  if (!/^[a-z\d][a-z\d.-]{0,63}$/.test(name)) {
    throw new UsageError(
      `Cannot use --client ${name}: wanted up to 64 lower-case letters, digits, dots and hyphens`,
    )
  }
}
