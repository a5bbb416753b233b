/** A node's authorizer: applies the rules of `authorize.ts` to the newest ACLs, and audits. */
import { LogLimiter } from '#foundation/io'
import type { Clock, Telemetry } from '#foundation/io'
import type { AclsImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { CLUSTER_NAME, formatAcl } from './acl.ts'
import type { Operation, ResourceType } from './acl.ts'
import { authorize, mayWriteSomeTopic } from './authorize.ts'
import type { Caller, Policy, Verdict } from './authorize.ts'
import type { AuthorizerSettings } from './settings.ts'

const REFUSALS = {
  TOPIC: errorCodes.TOPIC_AUTHORIZATION_FAILED,
  GROUP: errorCodes.GROUP_AUTHORIZATION_FAILED,
  CLUSTER: errorCodes.CLUSTER_AUTHORIZATION_FAILED,
  TRANSACTIONAL_ID: errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}

/** An operation on a resource. The cluster needs no name. */
export type Permission =
  | [operation: Operation, type: 'CLUSTER']
  | [operation: Operation, type: keyof typeof REFUSALS, name: string]

/** One caller's permissions. Each check uses the current ACLs. */
export interface Access {
  /** Returns 0 if the caller has the permission, otherwise the error code. Audited. */
  check(...permission: Permission): number
  /** Like {@link check}, as a boolean. */
  isAuthorized(...permission: Permission): boolean
  /** Not audited: for filtering lists, and for the first of two alternative permissions. */
  isAuthorizedUnaudited(...permission: Permission): boolean
  mayWriteSomeTopic(): boolean
}

const NOT_LOADED: Verdict = { isAllowed: false, reason: 'the ACLs are not loaded yet' }

export class Authorizer {
  readonly #settings: AuthorizerSettings
  readonly #acls: () => AclsImage
  readonly #audit: Audit
  readonly #loading = Promise.withResolvers<void>()
  #isLoaded = false

  constructor(settings: AuthorizerSettings, acls: () => AclsImage, audit: Audit) {
    this.#settings = settings
    this.#acls = acls
    this.#audit = audit
  }

  /** Call this when the node has caught up. Until then a DENY may be missing from its image. */
  finishLoading(): void {
    this.#isLoaded = true
    this.#loading.resolve()
  }

  /** What a request on this listener must wait for, or null if it may be decided now. */
  pendingAclLoadFor(listenerName: string): Promise<void> | null {
    const mayStart = this.#isLoaded || this.#settings.earlyListeners.includes(listenerName)
    return mayStart ? null : this.#loading.promise
  }

  isSuperUser(principal: string): boolean {
    return this.#settings.superUsers.has(principal)
  }

  /** @param api names the request in the audit log */
  accessOf(caller: Caller, api: string): Access {
    const canDecide = (): boolean => this.#isLoaded || this.isSuperUser(caller.principal)
    const decide = (...[operation, type, name = CLUSTER_NAME]: Permission): Verdict =>
      canDecide() ? authorize(this.#policy(), caller, operation, type, name) : NOT_LOADED
    const check = (...[operation, type, name = CLUSTER_NAME]: Permission): number => {
      const verdict = decide(operation, type, name)
      this.#audit.record({ caller, api, operation, type, name }, verdict)
      if (verdict.isAllowed) return errorCodes.NONE
      return verdict === NOT_LOADED ? errorCodes.UNKNOWN_SERVER_ERROR : REFUSALS[type]
    }
    return {
      check,
      isAuthorized: (...permission) => check(...permission) === errorCodes.NONE,
      isAuthorizedUnaudited: (...permission) => decide(...permission).isAllowed,
      mayWriteSomeTopic: () => canDecide() && mayWriteSomeTopic(this.#policy(), caller),
    }
  }

  #policy(): Policy {
    const { superUsers, allowsWithoutAcl } = this.#settings
    return { acls: this.#acls(), superUsers, allowsWithoutAcl }
  }
}

interface Question {
  readonly caller: Caller
  readonly api: string
  readonly operation: Operation
  readonly type: ResourceType
  readonly name: string
}

const WINDOW_MS = 60_000
/** Per principal and window, so that one client can neither fill the disk nor hide another. */
const DENIALS_LOGGED_MAX = 100
const NAME_LENGTH_MAX = 256

/** Logs and counts the authorizer's decisions: denials at level info, grants at level debug. */
export class Audit {
  readonly #clock: Clock
  readonly #telemetry: Telemetry
  /** Counts the denials that are not logged. */
  readonly #muted: LogLimiter
  readonly #totals = { allowed: 0, denied: 0 }
  /** Denials in the current window, by principal. */
  readonly #denials = new Map<string, number>()
  #windowEndMs = -Infinity

  constructor(clock: Clock, telemetry: Telemetry) {
    this.#clock = clock
    this.#telemetry = telemetry
    this.#muted = new LogLimiter(telemetry, clock, WINDOW_MS)
    telemetry.metrics.register({
      name: 'highwater_authorizations_total',
      help: 'Decisions of the authorizer, except those that only filter a list',
      kind: 'counter',
      labels: ['result'],
      collect: () =>
        Object.entries(this.#totals).map(([result, value]) => ({ labels: { result }, value })),
    })
  }

  record({ caller, api, operation, type, name }: Question, { isAllowed, reason }: Verdict): void {
    const { principal, clientHost: host } = caller
    const result = isAllowed ? 'allowed' : 'denied'
    this.#totals[result] += 1
    const logsGrants = this.#telemetry.levels?.isEnabled('debug', 'authorizer') ?? true
    if (!(isAllowed ? logsGrants : this.#mayLogDenial(principal))) return
    const resource = name.slice(0, NAME_LENGTH_MAX)
    const why = typeof reason === 'string' ? reason : `the ACL ${quoted(formatAcl(reason))} applies`
    const message = `${quoted(principal)} from ${host} is ${result} ${operation} on ${type} ${quoted(resource)} for ${api}: ${why}`
    const fields = { principal, host, operation, resourceType: type, resource, api }
    this.#telemetry.log(isAllowed ? 'debug' : 'info', `authorizer.${result}`, message, fields)
  }

  #mayLogDenial(principal: string): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS
      this.#denials.clear()
    }
    const count = (this.#denials.get(principal) ?? 0) + 1
    this.#denials.set(principal, count)
    if (count > DENIALS_LOGGED_MAX) {
      const message = `Further denials for ${quoted(principal)} in this minute are counted, but not logged`
      this.#muted.log('warn', 'authorizer.muted', message, { principal }, principal)
    }
    return count <= DENIALS_LOGGED_MAX
  }
}

/** Clients choose these names. A line break in one must not look like a new log line. */
function quoted(text: string): string {
  return JSON.stringify(text)
}
