/** Turns the rules of the option `acls` into Kafka's ACLs. Pure. */
import {
  CLUSTER_NAME,
  operations,
  operationsOf,
  patternTypes,
  permissionTypes,
  resourceTypes,
  WILDCARD,
} from '../../security/acls/index.ts'
import type { Acl } from '../../security/acls/index.ts'
import type { AclRule } from '../api/security.ts'
import { check, checkFields, invalid, oneOf, text } from '../arguments.ts'

const RESOURCES = {
  topic: 'TOPIC',
  group: 'GROUP',
  transactionalId: 'TRANSACTIONAL_ID',
  cluster: 'CLUSTER',
} as const
const FIELDS = Object.keys(RESOURCES) as (keyof typeof RESOURCES)[]
const list = { wanted: "an array of operations, such as ['read']", test: Array.isArray }
const RULES = {
  user: text,
  topic: text,
  group: text,
  transactionalId: text,
  cluster: oneOf(true),
  allow: list,
  deny: list,
}

export function aclsOf(rule: AclRule): Acl[] {
  checkFields('a rule of acls', rule, RULES)
  const { user, allow = [], deny = [] } = rule
  check("'user' in a rule of acls", user, text)
  const [field, second] = FIELDS.filter((it) => rule[it] !== undefined)
  if (field === undefined || second !== undefined)
    throw invalid('a rule of acls', rule, `exactly one of ${FIELDS.join(', ')}`)
  if (allow.length + deny.length === 0)
    throw invalid('a rule of acls', rule, 'an operation in allow or deny')
  const name = field === 'cluster' ? CLUSTER_NAME : (rule[field] ?? '')
  const isPrefix = name !== WILDCARD && name.endsWith(WILDCARD)
  const codes = new Map(
    (['ALL', ...operationsOf[RESOURCES[field]]] as const).map((operation) => [
      operation.toLowerCase().replaceAll('_', '-'),
      operations[operation],
    ]),
  )
  const acl = (word: string, permissionType: number): Acl => {
    const operation = codes.get(word)
    if (operation === undefined)
      throw invalid(`the operation on a ${field}`, word, `one of ${[...codes.keys()].join(', ')}`)
    return {
      resourceType: resourceTypes[RESOURCES[field]],
      resourceName: isPrefix ? name.slice(0, -1) : name,
      patternType: isPrefix ? patternTypes.PREFIXED : patternTypes.LITERAL,
      principal: `User:${user}`,
      host: WILDCARD,
      operation,
      permissionType,
    }
  }
  return [
    ...allow.map((word) => acl(word, permissionTypes.ALLOW)),
    ...deny.map((word) => acl(word, permissionTypes.DENY)),
  ]
}
