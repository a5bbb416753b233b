/** Authorizes operations on subjects. Kafka has no ACLs for subjects, so topic ACLs apply. Pure. */
import type { Operation } from '#kafka/security/acls'
import { seesSubject, topicOfSubject } from '#broker/http'
import type { HttpCaller } from '#broker/http'
import { RegistryRefusal } from '../errors.ts'

export class Permissions {
  readonly #visitor: HttpCaller | null

  /** @param visitor null where the port asks nobody who they are */
  constructor(visitor: HttpCaller | null) {
    this.#visitor = visitor
  }

  /** For filtering lists. Not audited. */
  sees(subject: string): boolean {
    return seesSubject(this.#visitor, subject)
  }

  /** Throws Refusal. Audited. Null stands for the whole registry, which goes by the cluster's ACLs. */
  need(operation: Operation, subject: string | null): void {
    const { access = null, session } = this.#visitor ?? {}
    if (access === null) return
    if (
      subject === null
        ? access.isAuthorized(operation, 'CLUSTER')
        : access.isAuthorized(operation, 'TOPIC', topicOfSubject(subject))
    )
      return
    const [what, resource] =
      subject === null
        ? ['the whole registry', 'the cluster']
        : [`subject '${subject}'`, `the topic '${topicOfSubject(subject)}'`]
    const message = `${session?.principal} may not do this with ${what}: it needs ${operation} on ${resource}`
    throw new RegistryRefusal('forbidden', message)
  }
}
