/** Says what a change of users or ACLs would do, before it is made. The functions throw KafkaError. */
import { formatAcl } from '#kafka/security/acls'
import type { Acl, Caller } from '#kafka/security/acls'
import type { ClusterClient } from '../cluster-client.ts'
import { nullOnError } from '../partial.ts'
import { listQuotas, quotaText } from '../quotas/index.ts'
import { listAcls } from './acls.ts'
import { aclTexts } from './rules.ts'
import { aclsIfAny, readPolicy } from './setup.ts'
import type { Credential } from './users.ts'
import { aclWarnings } from './warnings.ts'

/** Sentences without a full stop. */
export interface Plan {
  readonly lines: readonly string[]
  /** Effects that the author of the change may not expect. */
  readonly warnings: readonly string[]
}

/** Who makes a change. Null: not known. */
type Author = Caller | null

export async function planAclCreation(
  client: ClusterClient,
  added: readonly Acl[],
  author: Author,
): Promise<Plan> {
  const policy = await readPolicy(client, await listAcls(client))
  const known = new Set(policy.acls.map(formatAcl))
  const [old, fresh] = [true, false].map((is) =>
    added.filter((acl) => known.has(formatAcl(acl)) === is),
  ) as [Acl[], Acl[]]
  return {
    lines: [
      ...aclTexts(fresh).map((it) => `Would add: ${it}`),
      ...aclTexts(old).map((it) => `Exists already: ${it}`),
    ],
    warnings: aclWarnings(policy, { added: fresh }, author),
  }
}

/** @param wanted as for `deleteAcls`. The plan has no lines if no ACL matches. */
export async function planAclDeletion(
  client: ClusterClient,
  wanted: readonly Partial<Acl>[],
  author: Author,
): Promise<Plan> {
  const policy = await readPolicy(client, await listAcls(client))
  const removed = policy.acls.filter((acl) =>
    wanted.some((parts) =>
      Object.entries(parts).every(([key, it]) => acl[key as keyof Acl] === it),
    ),
  )
  return {
    lines: aclTexts(removed).map((it) => `Would remove: ${it}`),
    warnings: aclWarnings(policy, { removed }, author),
  }
}

export async function planUserCreation(
  client: ClusterClient,
  name: string,
  acls: readonly Acl[],
  author: Author,
): Promise<Plan> {
  const permissions = acls.length === 0 ? null : await planAclCreation(client, acls, author)
  const all = await aclsIfAny(client)
  const inherited = all?.filter(({ principal }) => principal === `User:${name}`) ?? []
  return {
    lines: [`Would create user '${name}'`, ...(permissions?.lines ?? [])],
    warnings: [
      ...((await isSuperUser(client, name))
        ? [`User:${name} is in super.users: it may do everything`]
        : []),
      ...aclTexts(inherited).map((it) => `The new user also gets this earlier ACL: ${it}`),
      ...(permissions?.warnings ?? []),
    ],
  }
}

export async function planPasswordChange(
  client: ClusterClient,
  name: string,
  author: Author,
): Promise<Plan> {
  return {
    lines: [
      `Would replace the password of user '${name}'. Open connections stay, and new ones need the new password`,
    ],
    warnings: await loginWarnings(client, name, author, 'you need the new password from then on'),
  }
}

export async function planUserDeletion(
  client: ClusterClient,
  name: string,
  credentials: readonly Credential[],
  author: Author,
): Promise<Plan> {
  const mechanisms = credentials.map(({ mechanism }) => mechanism.name).join(', ')
  return {
    lines: [
      `Would delete user '${name}' (${mechanisms}). Its open connections stay`,
      ...(await leftBehind(client, name)),
    ],
    warnings: await loginWarnings(client, name, author, 'you lock yourself out'),
  }
}

/** The ACLs and quotas that name a user. They outlive it, and pass to the next user of that name. */
export async function leftBehind(client: ClusterClient, name: string): Promise<string[]> {
  const unknown: string[] = []
  const note = ({ message }: Error): void => void unknown.push(`Not known what remains. ${message}`)
  const acls = await nullOnError(aclsIfAny(client), note)
  const entity = [{ entityType: 'user', entityName: name }]
  const quotas = await nullOnError(listQuotas(client, entity, false), note)
  return [
    ...aclTexts(acls?.filter(({ principal }) => principal === `User:${name}`) ?? []).map(
      (it) => `This ACL remains: ${it}`,
    ),
    ...(quotas ?? []).map((it) => `This quota remains: ${quotaText(it)}`),
    ...unknown,
  ]
}

async function loginWarnings(
  client: ClusterClient,
  name: string,
  author: Author,
  effect: string,
): Promise<string[]> {
  const warnings = []
  if (author?.principal === `User:${name}`)
    warnings.push(`You are logged in as this user: ${effect}`)
  if (await isSuperUser(client, name))
    warnings.push(`User:${name} is a super user. Nodes that log in as it could no longer connect`)
  return warnings
}

async function isSuperUser(client: ClusterClient, name: string): Promise<boolean> {
  return (await readPolicy(client, [])).superUsers?.has(`User:${name}`) === true
}
