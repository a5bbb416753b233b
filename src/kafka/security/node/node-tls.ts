/**
 * A node's certificates. It reads the stores again every second and after each change of the
 * dynamic configuration. Polling also notices a replaced symbolic link, which file events can miss.
 */
import { isDeepStrictEqual } from 'node:util'
import { assert } from '#foundation/base'
import type { Io, Timer, TlsClientOptions, TlsServerOptions } from '#foundation/io'
import type { BrokerSettings } from '#kafka/metadata'
import type { ListenerTls } from '../index.ts'
import { ANONYMOUS, SecurityConfigError } from '../index.ts'
import {
  certificateFacts,
  principalOfCertificate,
  readPrincipalRules,
  sourceOf,
  StoreReader,
} from '../tls/index.ts'
import type { PrincipalRules } from '../tls/index.ts'
import { withInherited } from './derived-listener.ts'
import type { DerivedListener } from './derived-listener.ts'
import { checkReplacement, checkUsable, ownCertificate, readSides } from './tls-sides.ts'
import type { TlsSides, TlsUse } from './tls-sides.ts'

const POLL_MS = 1_000

/** A certificate that the node uses now. */
export interface CertificateInUse {
  readonly listener: string
  readonly store: 'keystore' | 'truststore'
  /** The configuration key that holds or names it, without the listener's prefix. */
  readonly key: string
  readonly subject: string
  readonly serialNumber: string
  readonly notAfterMs: number
}

interface Entry {
  readonly use: TlsUse
  readonly rules: PrincipalRules
  sides: TlsSides
  certificates: readonly CertificateInUse[]
  /** Why the newest stores are not in use, and how many polls in a row have found that. */
  refusal: { readonly reason: string; readonly count: number } | null
}

export class NodeTls {
  readonly #io: Io
  readonly #stores: StoreReader
  readonly #entries = new Map<string, Entry>()
  readonly #derived: DerivedListener | null
  #settings: BrokerSettings
  #reloading = Promise.resolve()
  #timer: Timer | null = null
  #isServing = false
  #isClosed = false

  constructor(io: Io, settings: BrokerSettings, derived: DerivedListener | null) {
    this.#io = io
    this.#derived = derived
    this.#settings = settings
    this.#stores = new StoreReader(io.disk)
  }

  get isUsed(): boolean {
    return this.#entries.size > 0
  }

  /** Reads and checks the stores of a listener name. Rejects with SecurityConfigError. */
  async add(use: TlsUse): Promise<void> {
    const settings = withInherited(this.#derived, this.#settings)
    try {
      const sides = readSides(use, settings, this.#stores)
      const rulesText = settings.getForListener(use.name, 'ssl.principal.mapping.rules')
      const rules = readPrincipalRules(rulesText)
      await checkUsable(this.#io, sides)
      if (!this.isUsed) this.#begin()
      const certificates = certificatesOf(use.name, sides, settings)
      this.#entries.set(use.name, { use, rules, sides, certificates, refusal: null })
    } catch (error) {
      throw new SecurityConfigError(`TLS of listener ${use.name}: ${reasonOf(error)}`)
    }
  }

  /** Adds a listener that is not one of Kafka's. Rejects with SecurityConfigError. */
  async serve(name: string): Promise<ListenerTls> {
    // Otherwise these settings would replace those of the Kafka listener.
    if (this.#entries.has(name) && !this.#entries.get(name)?.use.isHttp) {
      throw new SecurityConfigError(
        `Cannot serve HTTPS: a Kafka listener has the name ${name}; rename it`,
      )
    }
    // Several ports may share the name. A second entry would keep renewals from the first.
    if (!this.#entries.has(name)) {
      await this.add({ name, protocol: 'SSL', listens: true, connects: false, isHttp: true })
    }
    return this.server(name)
  }

  server(name: string): ListenerTls {
    const entry = this.#entries.get(name)
    assert(entry?.use.listens === true, `listener ${name} has no TLS settings`)
    return {
      get options() {
        return entry.sides.server as TlsServerOptions
      },
      principalOf: (certificate) => principalOfCertificate(certificate, entry.rules),
    }
  }

  /** How this node connects to that listener of other nodes. Null: without TLS. */
  client(name: string): TlsClientOptions | null {
    return this.#entries.get(name)?.sides.client ?? null
  }

  /** Who this node is to a node with the same SSL listener. Null: no mapping rule matches. */
  ownPrincipal(name: string): string | null {
    const entry = this.#entries.get(name)
    const own = entry && ownCertificate(entry.sides)
    if (!entry || !own || entry.sides.server?.clientAuth === 'none') return ANONYMOUS
    const user = entry.rules(certificateFacts(own).subject)
    return user === null ? null : `User:${user}`
  }

  certificates(): CertificateInUse[] {
    return [...this.#entries.values()].flatMap(({ certificates }) => certificates)
  }

  /** Takes the node's current settings, with their dynamic values. */
  update(settings: BrokerSettings): void {
    if (settings === this.#settings) return
    this.#settings = settings
    if (this.isUsed) void this.#reload()
  }

  /**
   * Call this when the node has caught up with the metadata log. Before that, new settings need not
   * match the old ones, because the configuration file may be several changes behind.
   * Rejects with SecurityConfigError if the newest settings do not work: the old ones may admit more.
   */
  async startServing(): Promise<void> {
    const problem = await this.whyOutdated()
    if (problem !== null) throw new SecurityConfigError(problem)
    this.#isServing = true
  }

  /** Resolves with null when all listeners use the newest settings, or with why one cannot. */
  async whyOutdated(): Promise<string | null> {
    await this.#reloading
    for (const [name, { refusal }] of this.#entries) {
      if (refusal) return `TLS of listener ${name}, with its dynamic values: ${refusal.reason}`
    }
    return null
  }

  /** Why the node would refuse this change of its dynamic configuration, or null. */
  async check(changes: ReadonlyMap<string, string | null>): Promise<string | null> {
    for (const [key, value] of changes) {
      if (value === null || !key.startsWith('ssl.')) continue
      return `Cannot set ${key} on a running broker: wanted listener.name.<listener>.${key}`
    }
    if (![...changes.keys()].some((key) => key.includes('ssl.'))) return null
    for (const entry of this.#entries.values()) {
      try {
        await this.#readNext(
          entry,
          withInherited(this.#derived, this.#settings.withChanges(changes)),
        )
      } catch (error) {
        return `Cannot change the TLS of listener ${entry.use.name}: ${reasonOf(error)}`
      }
    }
    return null
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #pollLater(): void {
    if (this.#isClosed) return
    this.#timer = this.#io.clock.after(POLL_MS, () => {
      void this.#reload().then(() => this.#pollLater())
    })
  }

  #begin(): void {
    const { telemetry } = this.#io
    this.#pollLater()
    telemetry.metrics.register({
      name: 'highwater_tls_certificate_expiry_timestamp_seconds',
      help: 'When a certificate in use expires, in seconds since 1970',
      kind: 'gauge',
      labels: ['listener', 'store', 'subject', 'serial'],
      collect: () =>
        this.certificates().map(({ listener, store, subject, serialNumber, notAfterMs }) => ({
          labels: { listener, store, subject, serial: serialNumber },
          value: notAfterMs / 1000,
        })),
    })
    telemetry.metrics.register({
      name: 'highwater_tls_reload_refused',
      help: '1 while a listener keeps its old certificates because the new ones are refused',
      kind: 'gauge',
      labels: ['listener'],
      collect: () =>
        [...this.#entries].map(([listener, { refusal }]) => ({
          labels: { listener },
          value: Number(refusal !== null),
        })),
    })
  }

  #reload(): Promise<void> {
    this.#reloading = this.#reloading.then(async () => {
      const settings = withInherited(this.#derived, this.#settings)
      for (const entry of this.#entries.values()) await this.#reloadOne(entry, settings)
    })
    return this.#reloading
  }

  async #reloadOne(entry: Entry, settings: BrokerSettings): Promise<void> {
    const { telemetry } = this.#io
    const listener = entry.use.name
    try {
      const next = await this.#readNext(entry, settings)
      entry.refusal = null
      if (next === null) return
      entry.sides = next
      entry.certificates = certificatesOf(listener, next, settings)
      const message = `Listener ${listener} uses its new TLS settings for new connections`
      telemetry.log('info', 'tls.reloaded', message, { listener })
    } catch (error) {
      const reason = reasonOf(error)
      const count = entry.refusal?.reason === reason ? entry.refusal.count + 1 : 1
      entry.refusal = { reason, count }
      // Warn once, at the second poll. The first may have read a file that was being written.
      if (count !== 2) return
      const message = `Listener ${listener} keeps its old TLS settings: ${reason}`
      telemetry.log('warn', 'tls.reload.refused', message, { listener })
    }
  }

  /** Resolves with null if nothing has changed. Rejects with SecurityConfigError. */
  async #readNext({ use, sides }: Entry, settings: BrokerSettings): Promise<TlsSides | null> {
    const next = readSides(use, settings, this.#stores)
    if (isDeepStrictEqual(next, sides)) return null
    await checkUsable(this.#io, next)
    if (this.#isServing) await checkReplacement(this.#io, settings, sides, next)
    return next
  }
}

function certificatesOf(listener: string, sides: TlsSides, settings: BrokerSettings) {
  const lookup = settings.lookup(listener)
  const options = sides.server ?? sides.client
  const list = (store: CertificateInUse['store'], pems?: readonly string[] | null, key = '') =>
    [...new Set(pems)].map((pem): CertificateInUse => {
      const { subject, serialNumber, notAfterMs } = certificateFacts(pem)
      return { listener, store, key, subject, serialNumber, notAfterMs }
    })
  const chainSource = sourceOf(lookup, 'chain') ?? sourceOf(lookup, 'key')
  return [
    ...list('keystore', options?.identity?.chain, chainSource?.key),
    ...list('truststore', options?.trusted, sourceOf(lookup, 'trust')?.key),
  ]
}

/** Rethrows any error that is not about the settings. */
function reasonOf(error: unknown): string {
  if (error instanceof SecurityConfigError) return error.message
  throw error
}
