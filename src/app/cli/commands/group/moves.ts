/**
 * Helpers of the commands that reset or import a group's offsets: the table of old and new offsets,
 * the warning about their effect, and checks that the group is empty and the user has permission.
 */
import type { ClusterClient } from '#client'
import type { GroupDescription, GroupRef } from '#client/admin'
import { effectOf } from '#client/groups'
import type { Move } from '#client/groups'
import { note } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { onMissingPermission, previewPermissions } from '../../preview.ts'
import type { Column } from '../../text/table.ts'

export const MOVE_COLUMNS: readonly Column<Move>[] = [
  { title: 'topic', cell: ({ topic }) => topic },
  { title: 'partition', align: 'right', cell: ({ partition }) => partition },
  { title: 'current', align: 'right', cell: ({ current }) => current },
  { title: 'new', align: 'right', cell: ({ offset }) => offset },
  { title: 'error', cell: ({ error }) => error },
]

export const QUEUE_NOTE =
  'a queue delivers all records from the new offset on, also those that it had finished'

export function lossOf({ group, kind }: GroupRef, moves: readonly Move[]): string {
  return `Group '${group}' would ${effectOf(moves)}${kind === 'share' ? `; ${QUEUE_NOTE}` : ''}`
}

/** Refuses a group with members, which would overwrite the offsets. One that does not exist has none. */
export function mustBeEmpty(found: GroupDescription | null): void {
  const obstacle = obstacleIn(found)
  if (obstacle !== null) throw new UsageError(obstacle)
}

/** The checks of a preview. Members do not fail it: people look first, and then stop them. */
export async function previewMoves(
  client: ClusterClient,
  group: string,
  found: GroupDescription | null,
  moves: ReadonlyArray<{ readonly topic: string }>,
  options: Parameters<typeof onMissingPermission>[0],
): Promise<void> {
  const obstacle = obstacleIn(found)
  if (obstacle !== null) note(oneLine(obstacle))
  const names = moves.map(({ topic }) => topic)
  const permissions = { group: [group, 'READ'], topics: [names, 'READ'] } as const
  await previewPermissions(client, 'move offsets', permissions, onMissingPermission(options))
}

function obstacleIn(found: GroupDescription | null): string | null {
  if (found === null || found.state === 'Empty') return null
  const { group, state, members, isServed } = found
  const count = isServed ? ` with ${members.length} members` : ''
  return `Cannot reset the offsets of group '${group}': it is ${state}${count}; stop them first`
}
