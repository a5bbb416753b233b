/** A naive authorizer: loops over a list of ACLs. It shares no code or constant with the product. */

export const TOPIC = 2
export const GROUP = 3
export const LITERAL = 3
export const PREFIXED = 4
export const DENY = 2
export const ALLOW = 3
export const OPERATIONS = { ALL: 2, READ: 3, WRITE: 4, ALTER: 7, DESCRIBE: 8 }

export interface Rule {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly operation: number
  readonly permissionType: number
}

export interface Action {
  readonly user: string
  readonly operation: keyof typeof OPERATIONS
  readonly resourceType: number
  readonly name: string
}

export function allows(rules: readonly Rule[], action: Action, allowsWithoutAcl: boolean): boolean {
  const ofResource = rules.filter(({ resourceType, resourceName, patternType }) => {
    if (resourceType !== action.resourceType) return false
    if (patternType === PREFIXED) return action.name.startsWith(resourceName)
    return resourceName === action.name || resourceName === '*'
  })
  if (ofResource.length === 0) return allowsWithoutAcl
  const ofUser = ofResource.filter((it) => ['User:*', `User:${action.user}`].includes(it.principal))
  const isExact = (it: Rule): boolean =>
    [OPERATIONS.ALL, OPERATIONS[action.operation]].includes(it.operation)
  if (ofUser.some((it) => it.permissionType === DENY && isExact(it))) return false
  // An ALLOW of any operation in this model implies DESCRIBE.
  return ofUser.some(
    (it) => it.permissionType === ALLOW && (isExact(it) || action.operation === 'DESCRIBE'),
  )
}
