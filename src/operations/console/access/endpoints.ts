/**
 * Collects the endpoints for users, ACLs, quotas and transactions into tables for
 * `worker/routes.ts`, and defines the endpoint that previews a change to any of them.
 */
import * as v from 'valibot'
import type { AccessForms, AccessViews, Questions } from '../contract/index.ts'
import { validate } from '../core/endpoint.ts'
import type { Endpoint, Endpoints } from '../core/endpoint.ts'
import { acls, addAcls, removeAcls } from './acls.ts'
import type { PlannedChange } from './change.ts'
import { quotas, removeQuota, setQuota } from './quotas.ts'
import { abortHanging, abortTransaction, hanging, transactions } from './transactions.ts'
import { createUser, deleteUser, grant, setPassword, users } from './users.ts'

type Name = keyof AccessForms

export const accessViews: Endpoints<AccessViews> = { users, acls, quotas, transactions, hanging }

export const accessChanges: { readonly [N in Name]: PlannedChange<N> } = {
  createUser,
  grant,
  setPassword,
  deleteUser,
  addAcls,
  removeAcls,
  setQuota,
  removeQuota,
  abortTransaction,
  abortHanging,
}

export const planAccess: Endpoint<Questions['planAccess']> = {
  query: v.object({ change: v.picklist(Object.keys(accessChanges) as Name[]), form: v.unknown() }),
  run(context, { change, form }) {
    const planned = accessChanges[change] as PlannedChange<Name>
    return planned.plan(context, validate(planned.query, form))
  },
}
