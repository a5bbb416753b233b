/**
 * Reads a node's server-side and client-side TLS options for one listener name, and checks them
 * before they are used or replaced.
 */
import { tlsOf } from '#foundation/io'
import type { Io, TlsClientOptions, TlsServerOptions } from '#foundation/io'
import type { BrokerSettings, KeyLookup, SecurityProtocol } from '#kafka/metadata'
import { SecurityConfigError } from '../index.ts'
import {
  certificateFacts,
  readClientTls,
  readServerTls,
  replacementProblem,
  usesTls,
  validityProblem,
} from '../tls/index.ts'
import type { StoreReader } from '../tls/index.ts'
import type { SecuredNode } from './secured-node.ts'

/** What a node does with a listener name. */
export interface TlsUse {
  readonly isHttp?: true
  readonly name: string
  readonly protocol: SecurityProtocol
  readonly listens: boolean
  /** It connects to this listener of other nodes. */
  readonly connects: boolean
}

export interface TlsSides {
  readonly server: TlsServerOptions | null
  readonly client: TlsClientOptions | null
}

/** The listener names for which this node needs certificates. */
export function tlsUses({ listeners: plan, isBroker, standsAlone }: SecuredNode): TlsUse[] {
  const targets = standsAlone ? [] : [plan.controllerNames[0], isBroker && plan.interBrokerName]
  return [...plan.protocols].flatMap(([name, protocol]) => {
    const listens = plan.listeners.some((listener) => listener.name === name)
    const connects = targets.includes(name)
    return usesTls(protocol) && (listens || connects) ? { name, protocol, listens, connects } : []
  })
}

/** Throws SecurityConfigError. */
export function readSides(use: TlsUse, settings: BrokerSettings, stores: StoreReader): TlsSides {
  const ofListener = settings.lookup(use.name)
  const lookup: KeyLookup = (key) =>
    key === 'ssl.client.auth' ? clientAuthOf(use, settings) : ofListener(key)
  return {
    server: use.listens ? readServerTls(lookup, stores) : null,
    client: use.connects ? readClientTls(lookup, stores) : null,
  }
}

function clientAuthOf(use: TlsUse, settings: BrokerSettings): string | undefined {
  const key = 'ssl.client.auth'
  if (ignoresClientAuth(use, settings)) return undefined
  // Health probes have no certificate, so the HTTP port demands one only by its own key.
  const isInherited = use.isHttp && !settings.isSetForListener(use.name, key)
  return isInherited && settings.get(key) === 'required'
    ? 'requested'
    : settings.lookup(use.name)(key)
}

/** On SASL_SSL, `ssl.client.auth` counts only with the listener's prefix (KIP-684). */
export function ignoresClientAuth({ name, protocol }: TlsUse, settings: BrokerSettings): boolean {
  const isAsked = protocol === 'SASL_SSL' && settings.get('ssl.client.auth') !== 'none'
  return isAsked && !settings.isSetForListener(name, 'ssl.client.auth')
}

/** The node's own certificate, in PEM. */
export function ownCertificate({ server, client }: TlsSides): string | undefined {
  return (server ?? client)?.identity?.chain[0]
}

/** Rejects with SecurityConfigError if no handshake can work with these settings. */
export async function checkUsable(io: Io, sides: TlsSides): Promise<void> {
  if (sides.server === null) return
  const alone = await tlsOf(io.network).tryHandshake(sides.server, null)
  refuseIf(alone, 'no handshake works with this key and ssl.cipher.suites: ')
  // An expired certificate is only a warning: the node picks up a new one while it runs.
  if (timeProblem(io, sides) !== null) return
  refuseIf(
    await handshakeProblem(io, sides, sides),
    "the nodes connect to each other here, but this node's trust store refuses its own key store: ",
  )
}

/** Rejects with SecurityConfigError if the change could cut off clients or other nodes. */
export async function checkReplacement(
  io: Io,
  settings: BrokerSettings,
  current: TlsSides,
  next: TlsSides,
): Promise<void> {
  if (storesOf(current) !== storesOf(next)) refuseIf('adding or removing a store needs a restart')
  const [before, after] = [ownCertificate(current), ownCertificate(next)]
  if (before !== undefined && after !== undefined && before !== after) {
    const otherSubject = settings.get('ssl.allow.dn.changes')
    const fewerNames = settings.get('ssl.allow.san.changes')
    const allows = { otherSubject, fewerNames }
    refuseIf(timeProblem(io, next))
    refuseIf(replacementProblem(certificateFacts(before), certificateFacts(after), allows))
  }
  // Settings that no longer work, for example after an expiry, need not match the new ones.
  if ((await handshakeProblem(io, current, current)) !== null) return
  refuseIf(
    (await handshakeProblem(io, current, next)) ?? (await handshakeProblem(io, next, current)),
    'nodes with the old and the new stores could not connect to each other (to change the CA, first trust both): ',
  )
}

function storesOf({ server, client }: TlsSides): string {
  const options = server ?? client
  return [options?.identity === null, options?.trusted === null].join()
}

function timeProblem({ clock }: Io, sides: TlsSides): string | null {
  const own = ownCertificate(sides)
  return own === undefined ? null : validityProblem(certificateFacts(own), clock.wallMs())
}

async function handshakeProblem(io: Io, { server }: TlsSides, { client }: TlsSides) {
  return server === null || client === null ? null : tlsOf(io.network).tryHandshake(server, client)
}

function refuseIf(problem: string | null, introduction = ''): void {
  if (problem !== null) throw new SecurityConfigError(introduction + problem)
}
