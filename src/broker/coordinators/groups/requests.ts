/**
 * The table of the group coordinator's APIs. A handler calls
 * `broker.groups.submit(groupRequests.joinGroup, request, context)`.
 */
import { deleteGroups, describeGroups, listGroups } from './admin.ts'
import { groupKinds } from './kinds.ts'
import { offsetCommit, txnOffsetCommit } from './offsets/commit.ts'
import { offsetDelete } from './offsets/delete.ts'
import { offsetFetch } from './offsets/fetch.ts'

/** The requests that work on a group of any kind. */
const shared = {
  describeGroups,
  listGroups,
  deleteGroups,
  offsetCommit,
  txnOffsetCommit,
  offsetFetch,
  offsetDelete,
}

/** The requests of all these kinds, in one object type. */
type RequestsOf<Kinds> = Kinds extends readonly [{ requests: infer Requests }, ...infer Others]
  ? Requests & RequestsOf<Others>
  : unknown

export const groupRequests: typeof shared & RequestsOf<typeof groupKinds> = Object.assign(
  {},
  shared,
  ...groupKinds.map(({ requests }) => requests),
)
