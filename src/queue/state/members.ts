/** Tells the workers that know rows from older ones, and from other clients. */
import { findGroup } from '../../client/admin/index.ts'
import type { GroupDescription } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import type { QueueLayout } from '../storage/layout.ts'

/** Begins the member id of a worker that knows version 2. */
export const MEMBER_ID_PREFIX = 'hwq2-'
/** That of a worker that also obeys the marks of `cancelAll`. */
export const OWN_MEMBER_ID_PREFIX = `${MEMBER_ID_PREFIX}all-`

type Members = GroupDescription['members']

export function knowsMarks({ memberId }: Members[number]): boolean {
  return memberId.startsWith(OWN_MEMBER_ID_PREFIX)
}

/** Throws the client's errors. */
export async function findWorkers(
  client: ClusterClient,
  { name }: QueueLayout,
): Promise<{ current: Members; older: Members }> {
  const { members = [] } = (await findGroup(client, name)) ?? {}
  const current = members.filter(({ memberId }) => memberId.startsWith(MEMBER_ID_PREFIX))
  return { current, older: members.filter((it) => !current.includes(it)) }
}
