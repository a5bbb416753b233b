/**
 * Suggests the name that a user probably meant by a misspelt name. The candidates are only the
 * names that the user has permission to see.
 */
import { closestKey } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'

/** Swapping two letters counts as two mistakes, so all but the shortest names allow two. */
function wrongLettersMax({ length }: string): number {
  return length < 5 ? Math.floor(length / 3) : Math.max(2, Math.floor(length / 4))
}

/** The known name that `name` is a misspelling of. Null if none is near, or if `name` is known. */
export function nearestName(name: string, known: readonly string[]): string | null {
  if (known.includes(name)) return null
  const byLowerCase = new Map(known.toSorted().map((it) => [it.toLowerCase(), it]))
  const near = closestKey(name, byLowerCase.keys(), wrongLettersMax(name))
  return near === undefined ? null : (byLowerCase.get(near) ?? null)
}

/** The names of all topics that the user may describe. */
export async function visibleTopics(client: ClusterClient): Promise<string[]> {
  const { topics } = await client.metadata(null)
  return topics.flatMap(({ name }) => name ?? [])
}

/** {@link nearestName} among the topics that the user may describe. */
export async function nearestTopic(client: ClusterClient, name: string): Promise<string | null> {
  return nearestName(name, await visibleTopics(client))
}
