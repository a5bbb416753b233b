/** A node's SASL: who may log in on each listener, and how the node logs in to other nodes. */
import { present } from '#foundation/base'
import type { Io, Timer } from '#foundation/io'
import type { BrokerSettings } from '#kafka/metadata'
import type { ClientSasl } from '#kafka/rpc'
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
import { withInherited } from './derived-listener.ts'
import { acceptsLogin, inTurns, readNodeLogin } from './node-login.ts'
import type { FollowedMetadata, SecuredNode } from './secured-node.ts'

const KEEP_FRESH_MS = 1_000

export class NodeSasl {
  readonly #io: Io
  readonly #config: SecuredNode
  readonly #jaasFile: JaasFile
  readonly #listeners = new Map<string, SaslSettings>()
  readonly #clients = new Map<string, ClientSasl | null>()
  /** With a derived listener: the node's logins that dynamic settings have changed. */
  readonly #changedClients = new Map<string, () => ClientSasl>()
  /** What the derived listener uses. Null while it knows only the file. */
  #derivedFrom: BrokerSettings | null = null
  /** The newest settings, even if they were invalid. */
  #settings: BrokerSettings
  /** Null until the node has caught up with the metadata log. */
  #scramUsers: ScramUsers | null = null
  #scramPasswords: ScramPasswords | null = null
  #hasPeers = (): boolean => false
  #report: LoginReport | null = null
  #timer: Timer | null = null
  #isClosed = false

  /** Throws SecurityConfigError. */
  constructor(io: Io, config: SecuredNode) {
    this.#io = io
    this.#config = config
    const derived = config.derivedListener
    const models = new Map(derived && [[derived.name, derived.model.name]])
    this.#jaasFile = new JaasFile(io.disk, config.javaProperties, models)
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
    const problem = this.#apply(metadata.settings) ?? this.updateDerived(metadata.settings)
    if (problem !== null) throw new SecurityConfigError(problem)
    this.#warnOfTokenSettings()
    this.#hasPeers = () => metadata.image.cluster.brokers.size > 1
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
    const settings = this.#settings.withChanges(changes)
    const changed = this.#readChanged(settings)
    if (typeof changed === 'string') return changed
    const derived = this.#readDerived(settings)
    if (typeof derived === 'string') return derived
    for (const { name, listener, login } of derived) {
      const [before, inFile] = [this.#listeners.get(name), this.#clients.get(name)]
      if (!before || !inFile) continue
      const current = withInherited(this.#config.derivedListener, this.#settings)
      const used = this.#plainLogin(name, current, before) ?? inFile
      // The other nodes go on with the present login, and need it to get their own change through.
      const needed = [login ?? inFile, ...(this.#hasPeers() ? [used] : [])]
      if (acceptsLogin(before, used) && !needed.every((it) => acceptsLogin(listener, it)))
        return `The nodes could no longer log in to each other on listener ${name}. To replace their login, take each step on all brokers: add a new user, make it the username and password of the JAAS entry, remove the old user`
    }
    return null
  }

  /**
   * Applies dynamic values to a derived listener, and to the node's own PLAIN logins, because the
   * quorum must outlive a change of the nodes' password. Returns the reason if they are invalid.
   */
  updateDerived(settings: BrokerSettings): string | null {
    if (settings === this.#derivedFrom) return null
    const derived = this.#readDerived(settings)
    if (typeof derived === 'string') return derived
    this.#derivedFrom = settings
    for (const { name, listener, login } of derived) {
      if (this.#isOfController(name)) this.#listeners.set(name, listener)
      const inFile = this.#clients.get(name)
      if (login && inFile) this.#changedClients.set(name, inTurns(login, inFile))
      else this.#changedClients.delete(name)
    }
    if (derived.length > 0) this.#keepFresh()
    return null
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
        (this.#servesEarly(name) && scramMechanism(mechanism) === undefined),
    }
  }

  /** How this node logs in on other nodes' listeners of this name; null if it does not. */
  client(name: string): ClientSasl | null {
    return this.#changedClients.get(name)?.() ?? this.#clients.get(name) ?? null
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
      this.#scramUsers !== null || this.#servesEarly(name) ? enabledMechanisms : [],
    )
  }

  #servesEarly(name: string): boolean {
    const isDerived = name === this.#config.derivedListener?.name
    return isDerived ? this.#derivedFrom !== null : this.#isOfController(name)
  }

  /** The derived listener and its model, or why the settings are invalid. */
  #readDerived(given: BrokerSettings) {
    const derived = this.#config.derivedListener
    const settings = withInherited(derived, given)
    const names = derived === null ? [] : [derived.model.name, derived.name]
    return orReason(() =>
      names
        .filter((name) => this.#listeners.has(name))
        .map((name) => {
          const listener = this.#read(name, settings)
          return { name, listener, login: this.#plainLogin(name, settings, listener) }
        }),
    )
  }

  /** The node's PLAIN login in these settings. Null if they have none that the listener accepts. */
  #plainLogin(name: string, settings: BrokerSettings, listener: SaslSettings): ClientSasl | null {
    if (this.#clients.get(name)?.settings['sasl.mechanism'] !== 'PLAIN') return null
    const config = { ...this.#config, settings }
    const login = orReason(() => readNodeLogin(this.#io, config, this.#jaasFile, name, listener))
    return login && typeof login !== 'string' && acceptsLogin(listener, login) ? login : null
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
    return orReason(() => new Map(names.map((name) => [name, this.#read(name, settings)])))
  }
}

function orReason<T>(read: () => T): T | string {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof SecurityConfigError)) throw error
    return `Invalid dynamic SASL settings: ${error.message}`
  }
}
