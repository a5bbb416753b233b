/**
 * Tells a group when the connection of a member's last heartbeat has closed. A closed connection
 * reveals a killed process long before the member's session expires. Apache Kafka waits for the
 * session timeout.
 */
import { contain } from '#foundation/io'
import type { CallContext, GroupCoordinator, GroupStep } from '../kind.ts'

/** A member that lives gets at least this long to send a heartbeat on a new connection. */
export const RECONNECT_MS = 2_000
/** Bounds what one connection can make the broker remember. Further members wait for their sessions. */
const MEMBERS_MAX = 10_000

/** The server makes one such function for each connection, so it also tells connections apart. */
export type Connection = NonNullable<CallContext['onDisconnect']>

interface Group {
  readonly members: ReadonlyMap<string, { connection?: Connection | undefined }>
  isFreshlyLoaded: boolean
}

/** Stands for a connection to an earlier coordinator, of which nobody knows whether it has closed. */
const UNKNOWN: Connection = () => {}

type Watched = Map<string, () => void>

const watchedBy = new WeakMap<Connection, Watched>()

/**
 * Call it after each heartbeat that has succeeded.
 *
 * @param onDisconnect runs on the group's shard. The member may have gone, or have a new connection.
 */
export function watchConnection(
  groups: GroupCoordinator,
  connection: Connection | undefined,
  { groupId, memberId, memberEpoch }: { groupId: string; memberId: string; memberEpoch: number },
  onDisconnect: (step: GroupStep, connection: Connection) => void,
): void {
  if (connection === undefined) return
  const key = `${memberId.length}:${memberId}${groupId}`
  const known = watchedBy.get(connection)
  const hasLeft = memberEpoch < 0
  if (hasLeft) return void known?.delete(key)
  const watched: Watched = known ?? new Map()
  if (watched.size >= MEMBERS_MAX) return
  watched.set(key, () =>
    contain(groups.options.telemetry, `a closed connection of the group '${groupId}'`, () =>
      groups.handle<null>(groupId, (step, id) => {
        onDisconnect(step, connection)
        step.answer(id, null)
      }),
    ),
  )
  if (known !== undefined) return
  watchedBy.set(connection, watched)
  connection(() => {
    watchedBy.delete(connection)
    for (const tell of watched.values()) tell()
  })
}

/** Call it for each group that a new coordinator has loaded. */
export function forgetConnections(group: Group): void {
  group.isFreshlyLoaded = true
  for (const member of group.members.values()) member.connection = UNKNOWN
}

/**
 * Call it when a member joins. Members that have sent no heartbeat since the coordinator loaded the
 * group may have died with the previous coordinator, as when one process runs both. The joining
 * member waits for their partitions, so from the first join on they count as disconnected.
 */
export function disconnectUnheard(
  group: Group,
  onDisconnect: (memberId: string, connection: Connection) => void,
): void {
  if (!group.isFreshlyLoaded) return
  group.isFreshlyLoaded = false
  for (const [memberId, { connection }] of group.members) {
    if (connection === UNKNOWN) onDisconnect(memberId, connection)
  }
}
