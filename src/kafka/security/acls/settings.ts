/** Reads and checks the authorizer's configuration. */
import type { BrokerSettings, ListenerPlan } from '#kafka/metadata'
import type { Policy } from './authorize.ts'

export interface AuthorizerSettings extends Omit<Policy, 'acls'> {
  /** `early.start.listeners` */
  readonly earlyListeners: readonly string[]
}

export function hasAuthorizer(settings: BrokerSettings): boolean {
  return (settings.get('authorizer.class.name') ?? '') !== ''
}

export function superUsersOf(settings: BrokerSettings): Set<string> {
  const users = (settings.get('super.users') ?? '').split(';').map((user) => user.trim())
  return new Set(users.filter((user) => user !== ''))
}

export function authorizerSettings(
  settings: BrokerSettings,
  plan: ListenerPlan,
): AuthorizerSettings {
  const early = settings.get('early.start.listeners')?.map((name) => name.toUpperCase())
  return {
    superUsers: superUsersOf(settings),
    allowsWithoutAcl: settings.get('allow.everyone.if.no.acl.found'),
    earlyListeners: early ?? plan.controllerNames,
  }
}

/** Why the node must not start, or null. Without an authorizer its other keys are not checked. */
export function authorizerProblem(settings: BrokerSettings, plan: ListenerPlan): string | null {
  if (!hasAuthorizer(settings)) return null
  const className = settings.get('authorizer.class.name') ?? ''
  if (!/(^|\.)StandardAuthorizer$/.test(className)) {
    return `Cannot set authorizer.class.name: found '${className}', but the only authorizer is org.apache.kafka.metadata.authorizer.StandardAuthorizer`
  }
  const { superUsers, earlyListeners } = authorizerSettings(settings, plan)
  const untyped = [...superUsers].find((user) => !user.includes(':'))
  if (untyped !== undefined) {
    return `Cannot set super.users: found '${untyped}', wanted principals such as User:admin, separated by semicolons`
  }
  const own = plan.listeners.map(({ name }) => name)
  const unknown = earlyListeners.find((name) => ![...own, ...plan.controllerNames].includes(name))
  if (unknown !== undefined) {
    return `Cannot set early.start.listeners: found '${unknown}', but the listeners are ${own.join(', ')}`
  }
  const [ofQuorum = ''] = plan.controllerNames
  if (own.includes(ofQuorum) && !earlyListeners.includes(ofQuorum)) {
    return `Cannot set early.start.listeners without ${ofQuorum}: the controllers need that listener to load the ACLs`
  }
  return null
}
