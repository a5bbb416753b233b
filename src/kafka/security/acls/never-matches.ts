/** Finds ACLs that Kafka's rules accept and store, but that no request can match. */
import { patternTypes } from '#kafka/metadata'
import { addressBytes, isMappedIpv4 } from '../ip-address.ts'
import { nameOfCode, operations, operationsOf, resourceTypes, WILDCARD } from './acl.ts'
import type { Acl } from './acl.ts'
import { isRange, rangeProblem } from './address-range.ts'
import { covers } from './authorize.ts'

const TOPIC_NAME = /^[\w.-]{1,249}$/

/** Says why the ACL can never match and how to fix it. Returns null if it can match. */
export function whyAclNeverMatches(acl: Acl): string | null {
  return principalProblem(acl) ?? hostProblem(acl) ?? nameProblem(acl) ?? operationProblem(acl)
}

function principalProblem({ principal }: Acl): string | null {
  if (principal.startsWith('User:')) return null
  return `the principal '${principal}' does not start with 'User:', in exactly this spelling`
}

function hostProblem({ host }: Acl): string | null {
  if (host === WILDCARD) return null
  if (isRange(host)) return rangeProblem(host)
  const address = addressBytes(host)
  if (address === null) {
    return `the host '${host}' is neither * nor an IP address or a range; names are not resolved`
  }
  return isMappedIpv4(address) ? `the host '${host}' must be written as IPv4` : null
}

function nameProblem({ resourceType, resourceName, patternType }: Acl): string | null {
  if (resourceType !== resourceTypes.TOPIC || TOPIC_NAME.test(resourceName)) return null
  const isLiteral = patternType === patternTypes.LITERAL
  if (isLiteral && resourceName === WILDCARD) return null
  const hint = resourceName.includes(WILDCARD)
    ? '; use a PREFIXED pattern without *, or LITERAL * for all topics'
    : ''
  return `no topic name can ${isLiteral ? 'be' : 'start with'} '${resourceName}'${hint}`
}

function operationProblem(acl: Acl): string | null {
  const type = nameOfCode(resourceTypes, acl.resourceType)
  if (type === undefined || operationsOf[type].some((needed) => covers(acl, needed))) return null
  // DeleteTopics asks for this, although Kafka does not list it among the cluster's operations.
  if (type === 'CLUSTER' && covers(acl, 'DELETE')) return null
  const operation = nameOfCode(operations, acl.operation)
  return `no request needs ${operation} on a ${type}; use one of ${operationsOf[type].join(', ')}`
}
