/**
 * `cluster.join` lists the machines of a cluster. Together with `node.id`, it replaces the keys
 * that Kafka needs for a node of a cluster: roles, listeners and the addresses of the quorum. This
 * file derives those keys. `../cluster/join-driver.ts` does the joining.
 */
import { manualPage, withoutSecrets } from '#foundation/base'
import { isLoopback } from '#foundation/io'
import { BrokerSettings, listenerPrefix, planListeners } from '#kafka/metadata'
import type { Listener, ListenerPlan } from '#kafka/metadata'
import { demandsLogin, hasWeakerProtocol } from '#kafka/security/node'
import type { DerivedListener } from '#kafka/security/node'
import type { HostPort } from '#broker/quorum'
import { ConfigError } from './config-error.ts'
import { showAddress } from './host-port.ts'

export const JOIN_KEY = 'cluster.join'
export const growPage = (): string => manualPage('docs/operations/grow.md')

/** One entry of `cluster.join`. */
export interface JoinEntry extends HostPort {
  readonly id: number
}

type Properties = ReadonlyMap<string, string>

const ENTRY = /^(?:(\d{1,9})@)?(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d{1,5}))?$/i
const MAP_KEY = 'listener.security.protocol.map'
const PORT_DEFAULT = 9092
const PORT_MAX = 65_534
const WILDCARDS: readonly string[] = ['', '0.0.0.0', '::']

/** Where the member's controller listens. */
export function controllerOf({ host, port }: JoinEntry): HostPort {
  return { host, port: port + 1 }
}

/** Reads `[id@]host[:port],...`. An entry without an id has its position, from 1. Throws ConfigError. */
export function readMembers(properties: Properties): JoinEntry[] {
  const text = properties.get(JOIN_KEY)?.trim() ?? ''
  const members = (text === '' ? [] : text.split(',')).map((entry, index) => {
    const [, id, ipv6, name, port] = ENTRY.exec(entry.trim()) ?? []
    const host = ipv6 ?? name ?? ''
    const member = { id: Number(id ?? index + 1), host, port: Number(port ?? PORT_DEFAULT) }
    if (!WILDCARDS.includes(host) && member.port > 0 && member.port <= PORT_MAX) return member
    throw refusal(`found '${withoutSecrets(entry)}', wanted a machine as host or host:port`)
  })
  for (const [index, member] of members.entries()) {
    for (const other of members.slice(0, index)) {
      if (other.id === member.id) throw refusal(`two machines have the id ${member.id}`)
      if (other.host !== member.host || Math.abs(other.port - member.port) > 1) continue
      const both = `${showAddress(other)} and ${showAddress(member)}`
      throw refusal(`${both} overlap, because each node also takes the next port`)
    }
  }
  const loopback = members.find(({ host }) => isLoopback(host))
  if (loopback !== undefined && !members.every(({ host }) => isLoopback(host)))
    throw refusal(`the other machines cannot reach ${loopback.host}: use this machine's address`)
  return members
}

/** Adds the keys that `cluster.join` stands for, where the user has not set them. Throws ConfigError. */
export function withJoinSettings(given: Properties): Map<string, string> {
  const members = readMembers(given)
  if (members.length === 0) return new Map(given)
  if (given.get('controller.quorum.voters')?.trim()) {
    throw refusal(
      `controller.quorum.voters is set too. Remove that key; if the node has run with it, first run 'highwater feature upgrade kraft.version=1' (${growPage()})`,
    )
  }
  const own = ownMember(members, given)
  const properties = new Map([
    ['process.roles', 'broker,controller'],
    ['controller.listener.names', 'CONTROLLER'],
    ['controller.quorum.bootstrap.servers', members.map(controllerOf).map(showAddress).join(',')],
    ['listeners', showListener(planOf(given).interBrokerName, own)],
    ...given,
  ])
  const plan = planOf(properties)
  if (!given.get('advertised.listeners')?.trim()) {
    const named = plan.listeners.map((it) =>
      showListener(it.name, WILDCARDS.includes(it.host) ? { ...it, host: own.host } : it),
    )
    properties.set('advertised.listeners', named.join(','))
  }
  addControllerListener(properties, plan, own)
  checkReachable(properties, own)
  return properties
}

function ownMember(members: readonly JoinEntry[], given: Properties): JoinEntry {
  const id = (given.get('node.id') ?? given.get('broker.id'))?.trim()
  const own = members.find((member) => String(member.id) === id)
  if (own !== undefined) return own
  const choices = members.map((it) => `${it.id} on ${showAddress(it)}`).join(', ')
  throw refusal(`node.id (--node-id) must say which machine this is: ${choices}`)
}

/**
 * Unless the user has configured one, the controller listener is secured like the listener between
 * brokers. So a node with TLS or a login never opens a port without them.
 */
function addControllerListener(
  properties: Map<string, string>,
  { listeners, interBrokerName, controllerNames: [name], protocols }: ListenerPlan,
  own: JoinEntry,
): void {
  const model = listeners.find((it) => it.name === interBrokerName)
  if (name === undefined || model === undefined || listeners.some((it) => it.name === name)) return
  const setDefault = (key: string, value: string): void =>
    void properties.set(key, properties.get(key) ?? value)
  const append = (key: string, item: string): void =>
    void properties.set(key, `${properties.get(key)},${item}`)

  const opensPort = properties.get('process.roles')?.includes('controller')
  const mapped = properties.has(MAP_KEY) ? protocols.get(name) : undefined
  // A broker alone opens no such port. Its map says how the controllers listen.
  if (mapped !== undefined && !opensPort) return
  const prefix = listenerPrefix(model.name)
  for (const [key, value] of Array.from(properties)) {
    if (key.startsWith(prefix)) setDefault(listenerPrefix(name) + key.slice(prefix.length), value)
  }
  const mechanism = properties.get('sasl.mechanism.inter.broker.protocol')
  if (mechanism !== undefined) setDefault('sasl.mechanism.controller.protocol', mechanism)
  const settings = new BrokerSettings(new Map(properties))
  // Kafka's sample files map CONTROLLER to PLAINTEXT, and a single node never used that entry.
  if (
    mapped === undefined ||
    hasWeakerProtocol({ name, securityProtocol: mapped, model }, settings)
  ) {
    const isOther = (pair: string): boolean => pair.split(':')[0]?.trim().toUpperCase() !== name
    const others = settings.get(MAP_KEY).split(',').filter(isOther)
    properties.set(MAP_KEY, [...others, `${name}:${model.securityProtocol}`].join())
  }
  if (!opensPort) return
  append('listeners', showListener(name, { ...controllerOf(own), host: model.host }))
  append('advertised.listeners', showListener(name, controllerOf(own)))
}

/**
 * The listener that {@link addControllerListener} has added, if its model has any security.
 *
 * @param typed the user's own keys
 */
export function findDerivedListener(
  typed: Properties,
  { listeners, controllerNames, interBrokerName }: ListenerPlan,
): { listener: DerivedListener | null; warnings: string[] } {
  const own = listeners.find(({ name }) => name === controllerNames[0])
  const model = listeners.find(({ name }) => name === interBrokerName)
  const none = { listener: null, warnings: [] }
  if (!typed.get(JOIN_KEY)?.trim() || !own || !model || model.securityProtocol === 'PLAINTEXT')
    return none
  const { name, securityProtocol } = own
  const listed = (typed.get('listeners') ?? typed.get('advertised.listeners') ?? '').split(',')
  if (listed.some((it) => it.trim().toUpperCase().startsWith(`${name}://`))) return none
  const mapped = typed.has(MAP_KEY) ? planOf(typed).protocols.get(name) : undefined
  const warning = `Ignoring ${name}:${mapped} in ${MAP_KEY}: the controller port of ${JOIN_KEY} uses ${securityProtocol}, like listener ${model.name}. Remove that entry on every node`
  const warnings = mapped === undefined || mapped === securityProtocol ? [] : [warning]
  return { listener: { name, securityProtocol, model }, warnings }
}

/** A node that ran alone often has listeners that only its own machine can use. */
function checkReachable(properties: Properties, own: JoinEntry): void {
  const plan = planOf(properties)
  const remedyFor = (listener: Listener): string => {
    if (!isLoopback(listener.host) || isLoopback(own.host)) return 'Give it a fixed port'
    if (demandsLogin(listener, new BrokerSettings(properties)))
      return `Give it the host ${own.host} and a fixed port`
    if (listener.name !== plan.interBrokerName)
      return `Remove that listener: the node then opens one with the security of ${plan.interBrokerName}`
    return `It asks for no login, so on the network anybody could read and delete everything. Set inter.broker.listener.name to a listener on ${own.host} with SASL or client certificates, or see ${growPage()}`
  }
  const isForNodes = ({ name }: Listener): boolean =>
    name === plan.interBrokerName || name === plan.controllerNames[0]
  const lists = { listeners: plan.listeners, 'advertised.listeners': plan.advertised }
  for (const [key, listeners] of Object.entries(lists)) {
    for (const it of listeners.filter(isForNodes)) {
      if (it.port !== 0 && (!isLoopback(it.host) || isLoopback(own.host))) continue
      throw refusal(
        `${key} has ${showListener(it.name, it)}, which the other machines cannot reach. ${remedyFor(it)}`,
      )
    }
  }
  const [controller] = plan.controllers
  if (controller === undefined || controller.port === controllerOf(own).port) return
  throw refusal(
    `the other machines will look for this controller on port ${controllerOf(own).port}, but found is ${showListener(controller.name, controller)}. Change that port, or list this machine as ${showAddress({ ...own, port: controller.port - 1 })}`,
  )
}

/** Mistakes in the listeners are left out here. The check of the whole configuration names them. */
function planOf(properties: Properties): ListenerPlan {
  return planListeners(new BrokerSettings(new Map(properties))).plan
}

function showListener(name: string, address: HostPort): string {
  return `${name}://${showAddress(address)}`
}

function refusal(reason: string): ConfigError {
  return new ConfigError(`Cannot set ${JOIN_KEY}: ${reason}`)
}
