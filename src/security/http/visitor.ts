import type { Access, Authorizer, Right } from '../acls/authorizer.ts'
import type { Session } from '../session.ts'

/** The user behind an HTTP request. Routes get null instead where the port asks nobody who they are. */
export interface Visitor {
  readonly session: Session
  /** Null on a node without an authorizer. */
  readonly access: Access | null
  /** For long responses: whether the same request would still be let in. */
  readonly isStillAdmitted?: () => Promise<boolean>
}

export type VisitorHandler = (
  request: Request,
  visitor: Visitor | null,
) => Response | Promise<Response>

export function visitorOf(session: Session, authorizer: Authorizer | null): Visitor {
  return { session, access: authorizer?.accessOf(session, 'HTTP') ?? null }
}

/** Names the right that the visitor lacks; null if the visitor has it. Audited. */
export function refusalOf(visitor: Visitor | null, ...right: Right): string | null {
  if (visitor === null || visitor.access?.may(...right) !== false) return null
  const [operation, type, name] = right
  const resource = name === undefined ? 'the cluster' : `${type.toLowerCase()} '${name}'`
  return `${visitor.session.principal} has no right to ${operation} ${resource}`
}

/** For filtering lists. */
export function seesTopic(visitor: Visitor | null, topic: string): boolean {
  return visitor?.access?.has('DESCRIBE', 'TOPIC', topic) !== false
}
