/** The endpoints for ACLs. ACLs that differ only in their operation are shown as one row. */
import * as v from 'valibot'
import {
  appliesTo,
  CLUSTER_NAME,
  formatAcl,
  permissionTypes,
  resourceTypes,
  WILDCARD,
} from '#kafka/security/acls'
import type { Acl, ResourceType } from '#kafka/security/acls'
import { checkError } from '#client'
import {
  aclsIfAny,
  aclsOf,
  aclTexts,
  appliesToPrincipal,
  checkCanMatch,
  createAllAcls,
  deleteAcls,
  isRole,
  joinOperations,
  planAclCreation,
  planAclDeletion,
} from '#client/security'
import type { AclForm, Views } from '../contract/index.ts'
import { BadRequest, firstOf, inOrder, listQuery, matches } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { ALTER_CLUSTER, authorOf, listOf, needing } from './change.ts'
import type { PlannedChange } from './change.ts'
import { NO_AUTHORIZER, setupOf } from './setup.ts'

const OPEN = 'A resource without any ACL is open to everybody (allow.everyone.if.no.acl.found)'
const NO_MATCH = 'Cannot remove ACLs: there is no such ACL'

export const acls: Endpoint<Views['acls']> = {
  query: v.object({ ...listQuery, principal: v.string() }),
  everyMs: 1_000,
  async run({ cluster, client }, { search, limit, order, principal }) {
    const [all, setup] = await Promise.all([aclsIfAny(client), setupOf(cluster)])
    if (all === null) return { rows: [], total: 0, hasAuthorizer: false, notes: [NO_AUTHORIZER] }
    const found = all
      .filter((acl) => principal === '' || appliesToPrincipal(acl, principal))
      .filter((acl) => matches(acl.resourceName, search) || appliesTo(acl, search))
    const rows = inOrder(joinOperations(found), order, {
      principal: (it) => it.principal,
      permission: (it) => it.permission,
      type: (it) => it.type,
      resource: (it) => it.resource,
    })
    const superUsers = [...(setup.superUsers ?? [])].join(', ')
    const notes = [
      ...(superUsers ? [`No ACL limits the super users: ${superUsers}`] : []),
      ...(setup.allowsWithoutAcl ? [OPEN] : []),
    ]
    return { ...firstOf(rows, limit), hasAuthorizer: true, notes }
  },
}

const query = v.object({
  principal: v.pipe(v.string(), v.nonEmpty('wanted a user, such as User:shop')),
  permission: v.picklist(Object.keys(permissionTypes)),
  operation: v.string(),
  type: v.picklist(Object.keys(resourceTypes)),
  resource: v.string(),
  pattern: v.picklist(['LITERAL', 'PREFIXED']),
  host: v.string(),
})

export const addAcls: PlannedChange<'addAcls'> = {
  query,
  plan: (context, form) => planAclCreation(context.client, newAclsOf(form), authorOf(context)),
  async run({ client }, form) {
    const added = newAclsOf(form)
    await needing(ALTER_CLUSTER, createAllAcls(client, added))
    return { done: `Added: ${aclTexts(added).join('; ')}` }
  },
}

export const removeAcls: PlannedChange<'removeAcls'> = {
  query,
  async plan(context, form) {
    const plan = await planAclDeletion(context.client, aclsOfForm(form), authorOf(context))
    if (plan.lines.length === 0) throw new BadRequest(NO_MATCH)
    return plan
  },
  async run({ client }, form) {
    const removed = await needing(ALTER_CLUSTER, deleteAcls(client, aclsOfForm(form)))
    if (removed.length === 0) throw new BadRequest(NO_MATCH)
    for (const it of removed) checkError(it.errorCode, `remove ${formatAcl(it)}`, it.errorMessage)
    return { done: `Removed: ${aclTexts(removed).join('; ')}` }
  },
}

function newAclsOf(form: AclForm): Acl[] {
  const wanted = aclsOfForm(form)
  checkCanMatch(wanted)
  return wanted
}

function aclsOfForm({ principal, host, ...form }: AclForm): Acl[] {
  const type = form.type as ResourceType
  const name = type === 'CLUSTER' ? CLUSTER_NAME : form.resource
  if (name === '') throw new BadRequest(`Name the resource. ${WILDCARD} means all of its type`)
  const permission = form.permission as keyof typeof permissionTypes
  const words = listOf(form.operation.toLowerCase())
  return aclsOf({
    grantees: [{ permission, principal, host: host || WILDCARD }],
    resources: [{ type, name, isPrefixed: form.pattern === 'PREFIXED' }],
    roles: words.filter(isRole),
    operations: words.filter((word) => !isRole(word)),
  })
}
