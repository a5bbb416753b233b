/** Distinguishes the queue's workers from other clients in the queue's share group. */
import type { ClusterClient } from '#client'
import { findGroup } from '#client/admin'
import type { GroupDescription } from '#client/admin'
import type { QueueLayout } from '../storage/layout.ts'

/** Begins the member id of a worker. Other programs rely on it to obey the marks of `cancelAll`. */
export const MEMBER_ID_PREFIX = 'hwq2-all-'
/** The same for the worker of an erasure. The jobs that it has acquired still wait. */
export const ERASER_ID_PREFIX = `${MEMBER_ID_PREFIX}erase`

/** How often a worker reads the shared state, or checks whether that has been created. */
export const REFRESH_INTERVAL_MS = 5_000

type Members = GroupDescription['members']

/** Throws the client's errors. */
export async function findMembers(
  client: ClusterClient,
  { name }: QueueLayout,
): Promise<{ workers: Members; others: Members }> {
  const { members = [] } = (await findGroup(client, name)) ?? {}
  const workers = members.filter(({ memberId }) => memberId.startsWith(MEMBER_ID_PREFIX))
  return { workers, others: members.filter((it) => !workers.includes(it)) }
}
