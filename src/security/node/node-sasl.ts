/** A node's SASL: who may log in on each listener, and how the node logs in to other nodes. */
import { present } from '../../base/index.ts'
import type { Io, Timer } from '../../io/index.ts'
import type { BrokerSettings } from '../../metadata/index.ts'
import type { ClientSasl } from '../../rpc/index.ts'
import type { ListenerSasl } from '../index.ts'
import { SecurityConfigError } from '../index.ts'
import {
  isPlainPassword,
  JaasFile,
  loginOf,
  LoginReport,
  readSaslSettings,
  refuseCustomClass,
  scramMechanism,
  ScramPasswords,
  ScramUsers,
  tokenWarnings,
  usesSasl,
} from '../sasl/index.ts'
import type { Login, EnabledMechanism, SaslSettings } from '../sasl/index.ts'
import type { FollowedMetadata, SecuredNode } from './secured-node.ts'
import { readNodeLogin } from './node-login.ts'

const KEEP_FRESH_MS = 1_000

export class NodeSasl {
  readonly #io: Io
  readonly #config: SecuredNode
  readonly #jaasFile: JaasFile
  readonly #listeners = new Map<string, SaslSettings>()
  readonly #clients = new Map<string, ClientSasl | null>()
  /** The newest settings, even if they were invalid. */
  #settings: BrokerSettings
  /** Null until the node has caught up with the metadata log. */
  #scramUsers: ScramUsers | null = null
  #scramPasswords: ScramPasswords | null = null
  #report: LoginReport | null = null
  #timer: Timer | null = null
  #isClosed = false

  /** Throws SecurityConfigError. */
  constructor(io: Io, config: SecuredNode) {
    this.#io = io
    this.#config = config
    this.#jaasFile = new JaasFile(io.disk, config.javaProperties)
    this.#settings = config.settings
    const hasAuthorizer = config.settings.get('authorizer.class.name') !== ''
    for (const [name, protocol] of config.listeners.protocols) {
      const listens = config.listeners.listeners.some((listener) => listener.name === name)
      try {
        if (listens && (hasAuthorizer || protocol !== 'PLAINTEXT')) {
          refuseCustomClass(config.settings.lookup(name), 'principal.builder.class')
        }
        if (!usesSasl(protocol)) continue
        if (listens) this.#listeners.set(name, this.#read(name, config.settings))
        this.#clients.set(
          name,
          readNodeLogin(io, config, this.#jaasFile, name, this.#listeners.get(name)),
        )
      } catch (error) {
        if (!(error instanceof SecurityConfigError)) throw error
        throw new SecurityConfigError(`Listener ${name}: ${error.message}`)
      }
    }
    this.#keepFresh()
  }

  get isUsed(): boolean {
    return this.#listeners.size > 0
  }

  /** Names a listener on which nobody can log in with a token yet; null if there is none. */
  whyNotReady(): string | null {
    for (const [name, { enabledMechanisms }] of this.#listeners) {
      if (enabledMechanisms.some(({ signingKeys }) => signingKeys?.isLoaded === false))
        return `listener ${name} has got no keys from sasl.oauthbearer.jwks.endpoint.url yet`
    }
    return null
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /**
   * Call it when the node has caught up. From then on, users follow the metadata. Throws SecurityConfigError
   * if the dynamic values are invalid, because the static ones may admit users that were removed.
   */
  startServing(metadata: FollowedMetadata, clusterId: string): void {
    const problem = this.#apply(metadata.settings)
    if (problem !== null) throw new SecurityConfigError(problem)
    this.#warnOfTokenSettings()
    const { scramPasswords } = this.#config
    this.#scramUsers = new ScramUsers(metadata.image.scram, clusterId, scramPasswords)
    metadata.onChange(() => {
      const { scram } = metadata.image
      if (this.#scramUsers?.image !== scram)
        this.#scramUsers = new ScramUsers(scram, clusterId, scramPasswords)
      const refusal = this.#apply(metadata.settings)
      if (refusal === null) return
      this.#io.telemetry.log(
        'error',
        'sasl.settings_refused',
        `${refusal}. The previous settings stay`,
      )
    })
  }

  /** Why the node would refuse these dynamic values (null removes a key), or null. */
  check(changes: ReadonlyMap<string, string | null>): string | null {
    const changed = this.#readChanged(this.#settings.withChanges(changes))
    return typeof changed === 'string' ? changed : null
  }

  /** Null if the listener does not use SASL. */
  server(name: string): ListenerSasl | null {
    if (!this.#listeners.has(name)) return null
    return {
      report: (this.#report ??= new LoginReport(this.#io, [...this.#listeners.keys()])),
      settings: () => present(this.#listeners.get(name), 'A listener lost its SASL settings'),
      // Controllers must log in to each other before there is any metadata.
      hasLoadedCredentials: (mechanism) =>
        this.#scramUsers !== null ||
        (this.#isOfController(name) && scramMechanism(mechanism) === undefined),
    }
  }

  /** How this node logs in on other nodes' listeners of this name; null if it does not. */
  client(name: string): ClientSasl | null {
    return this.#clients.get(name) ?? null
  }

  /** Null if the node does not log in there, or if a token names it. */
  ownPrincipal(name: string): string | null {
    const user = this.client(name)?.user ?? null
    return user === null ? null : `User:${user}`
  }

  /** For the HTTP port: accepts the node's PLAIN users and the cluster's SCRAM users. */
  async checkPassword(
    user: string,
    password: string,
    host: string,
  ): Promise<Login | 'busy' | null> {
    if (
      this.#offers().some((it) => it.plainUsers && isPlainPassword(it.plainUsers, user, password))
    ) {
      return loginOf(user, 'PLAIN')
    }
    if (this.#scramUsers === null) return null
    this.#scramPasswords ??= new ScramPasswords(this.#io)
    return this.#scramPasswords.check(this.#scramUsers, user, password, host)
  }

  /** For the HTTP port: accepts a token that one of the node's listeners would accept. */
  async checkToken(token: string): Promise<Login | 'busy' | null> {
    let lacksKeys = false
    for (const { checkToken } of this.#offers()) {
      const verdict = await checkToken?.(token)
      if (verdict?.kind === 'accepted') return verdict.login
      lacksKeys ||= verdict?.kind === 'unavailable'
    }
    return lacksKeys ? 'busy' : null
  }

  /**
   * Fetches keys and tokens before a login needs them, and goes on doing so. A failover makes new
   * connections, and must not depend on the identity provider at that moment.
   */
  #keepFresh(): void {
    this.#timer?.cancel()
    const enabledMechanisms = [...this.#listeners.values()].flatMap(
      (listener) => listener.enabledMechanisms,
    )
    const keys = enabledMechanisms.flatMap(({ signingKeys }) => signingKeys ?? [])
    const peers = this.#config.standsAlone ? [] : [...this.#clients.values()]
    const logins = peers.flatMap((login) => (login?.keepFresh === undefined ? [] : login))
    if (this.#isClosed || keys.length + logins.length === 0) return
    for (const one of keys) one.keepFresh()
    for (const login of logins)
      login.keepFresh?.().catch((error: Error) => login.onFailure?.(error))
    this.#timer = this.#io.clock.after(KEEP_FRESH_MS, () => this.#keepFresh())
  }

  #warnOfTokenSettings(): void {
    for (const [name, { enabledMechanisms }] of this.#listeners) {
      if (enabledMechanisms.every(({ mechanism }) => mechanism !== 'OAUTHBEARER')) continue
      for (const warning of tokenWarnings(this.#settings.lookup(name, 'OAUTHBEARER'))) {
        const fields = { listener: name }
        this.#io.telemetry.log('warn', 'sasl.token_settings', `Listener ${name} ${warning}`, fields)
      }
    }
  }

  #offers(): EnabledMechanism[] {
    return [...this.#listeners].flatMap(([name, { enabledMechanisms }]) =>
      this.#scramUsers !== null || this.#isOfController(name) ? enabledMechanisms : [],
    )
  }

  #isOfController(name: string): boolean {
    return this.#config.listeners.controllerNames.includes(name)
  }

  #read(name: string, settings: BrokerSettings): SaslSettings {
    const scramUsers = (): ScramUsers =>
      present(this.#scramUsers, 'SCRAM began before the users were loaded')
    return readSaslSettings(
      name,
      settings,
      this.#io,
      this.#jaasFile,
      scramUsers,
      this.#listeners.get(name),
    )
  }

  /** Returns the reason if the settings are invalid. */
  #apply(settings: BrokerSettings): string | null {
    if (settings === this.#settings) return null
    const changed = this.#readChanged(settings)
    this.#settings = settings
    if (typeof changed === 'string') return changed
    for (const [name, listener] of changed) this.#listeners.set(name, listener)
    if (changed.size > 0) this.#keepFresh()
    return null
  }

  /** Leaves out controller listeners: the quorum needs them before dynamic values are known. */
  #readChanged(settings: BrokerSettings): Map<string, SaslSettings> | string {
    const before = this.#settings
    const differs = (key: string): boolean =>
      key.includes('sasl.') && before.textsOf(key)[0]?.text !== settings.textsOf(key)[0]?.text
    if (![...before.names(), ...settings.names()].some(differs)) return new Map()
    const names = [...this.#listeners.keys()].filter((name) => !this.#isOfController(name))
    try {
      return new Map(names.map((name) => [name, this.#read(name, settings)]))
    } catch (error) {
      if (!(error instanceof SecurityConfigError)) throw error
      return `Invalid dynamic SASL settings: ${error.message}`
    }
  }
}
