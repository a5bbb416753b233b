/** A node's authorizer: applies the rules of `authorize.ts` to the newest ACLs, and audits. */
import type { AclsImage } from '../../metadata/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { CLUSTER_NAME } from './acl.ts'
import type { Operation } from './acl.ts'
import type { Audit } from './audit.ts'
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
export type Right =
  | [operation: Operation, type: 'CLUSTER']
  | [operation: Operation, type: keyof typeof REFUSALS, name: string]

/** One caller's rights. Each question uses the ACLs of the moment in which it is asked. */
export interface Access {
  /** Returns 0 if the caller has the right, otherwise the error code. Audited. */
  check(...right: Right): number
  /** Like {@link check}, as a boolean. */
  may(...right: Right): boolean
  /** Not audited: for filtering lists, and for the first of two alternative rights. */
  has(...right: Right): boolean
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
  pendingFor(listenerName: string): Promise<void> | null {
    const mayStart = this.#isLoaded || this.#settings.earlyListeners.includes(listenerName)
    return mayStart ? null : this.#loading.promise
  }

  isSuperUser(principal: string): boolean {
    return this.#settings.superUsers.has(principal)
  }

  /** @param api names the request in the audit log */
  accessOf(caller: Caller, api: string): Access {
    const canDecide = (): boolean => this.#isLoaded || this.isSuperUser(caller.principal)
    const decide = (...[operation, type, name = CLUSTER_NAME]: Right): Verdict =>
      canDecide() ? authorize(this.#policy(), caller, operation, type, name) : NOT_LOADED
    const check = (...[operation, type, name = CLUSTER_NAME]: Right): number => {
      const verdict = decide(operation, type, name)
      this.#audit.record({ caller, api, operation, type, name }, verdict)
      if (verdict.isAllowed) return errorCodes.NONE
      return verdict === NOT_LOADED ? errorCodes.UNKNOWN_SERVER_ERROR : REFUSALS[type]
    }
    return {
      check,
      may: (...right) => check(...right) === errorCodes.NONE,
      has: (...right) => decide(...right).isAllowed,
      mayWriteSomeTopic: () => canDecide() && mayWriteSomeTopic(this.#policy(), caller),
    }
  }

  #policy(): Policy {
    const { superUsers, allowsWithoutAcl } = this.#settings
    return { acls: this.#acls(), superUsers, allowsWithoutAcl }
  }
}
