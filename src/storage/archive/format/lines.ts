/**
 * Names the *lines* of a cluster or an embedded log. A source has one archive, called a line, for
 * each history that its disks have had. The first line has the source's id, and later lines add
 * `.2`, `.3` and so on.
 */

/**
 * Why a source has not continued the line before:
 *
 * - `replaced`: it has the id and none of the data, as after the loss of all disks.
 * - `rolled back`: it runs on an earlier state of the disks, such as a snapshot or a clone.
 * - `cut`: one of its logs has lost records that were archived.
 */
export const FORK_CAUSES = ['replaced', 'rolled back', 'cut'] as const
export type ForkCause = (typeof FORK_CAUSES)[number]

const CLAUSES: Record<ForkCause, string> = {
  replaced: 'the data was lost or replaced',
  'rolled back': 'the disks were rolled back or cloned',
  cut: 'a log had lost archived records',
}

const LATER_LINE = /^(.+)\.([2-9]|[1-9]\d{1,8})$/

/** Completes "The line was begun because". */
export function clauseOf(cause: ForkCause): string {
  return CLAUSES[cause]
}

/** @param number counts from 1 */
export function lineId(sourceId: string, number: number): string {
  return number === 1 ? sourceId : `${sourceId}.${number}`
}

/** The id of the cluster or log that has written an archive. */
export function sourceIdOf(archiveId: string): string {
  return LATER_LINE.exec(archiveId)?.[1] ?? archiveId
}

/** The numbers of the source's lines among `archiveIds`, the newest first. */
export function lineNumbersOf(sourceId: string, archiveIds: readonly string[]): number[] {
  const numbers = archiveIds.flatMap((id) => {
    if (id === sourceId) return 1
    const [, source, number] = LATER_LINE.exec(id) ?? []
    return source === sourceId ? Number(number) : []
  })
  return numbers.sort((a, b) => b - a)
}
