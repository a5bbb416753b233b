/** The option `--group-type`, for commands that may create a group. */
import { Option } from 'commander'
import type { GroupDescription, GroupKind } from '#client/admin'
import { UsageError } from './failure.ts'

export interface GroupTypeOptions {
  readonly groupType?: 'classic' | 'consumer' | 'share'
}

export function groupTypeOption(help: string): Option {
  return new Option(
    '--group-type <type>',
    `${help} (default: the type that the group has; classic for a new one)`,
  ).choices(['classic', 'consumer', 'share'])
}

/**
 * The kind that the user has asked for, or else the group's own. A group can change between classic
 * and consumer, but a queue stays a queue. Throws UsageError.
 */
export function chooseKind(
  found: Pick<GroupDescription, 'group' | 'kind'> | null,
  { groupType }: GroupTypeOptions,
): GroupKind {
  if (found === null) return groupType ?? 'classic'
  if (groupType === undefined) return found.kind
  if ((groupType === 'share') === (found.kind === 'share')) return groupType
  throw new UsageError(
    `Cannot use '${found.group}' as a ${groupType} group: it is a ${found.kind} group. Leave out --group-type, or choose another name`,
  )
}
