/** What one member may ask for. docs/reference/limits.md states the same. */

/** Named by a member, or matched by a regular expression. The list must fit into one record. */
const TOPICS_MAX = 20_000
const TOPIC_CHARACTERS_MAX = 500_000

/** Different regular expressions in one group. */
export const REGEXES_MAX = 1_000

/** Returns null if the list is within the limits, otherwise the end of an error message. */
export function excessOf(names: readonly string[]): string | null {
  const length = names.reduce((sum, name) => sum + name.length, 0)
  if (names.length <= TOPICS_MAX && length <= TOPIC_CHARACTERS_MAX) return null
  return `${names.length} topics whose names have ${length} characters: allowed are ${TOPICS_MAX} topics and ${TOPIC_CHARACTERS_MAX} characters`
}
