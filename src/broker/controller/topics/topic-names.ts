/**
 * Validates the names of new topics, and finds existing topics whose names would collide with them.
 */
import { COORDINATOR_TOPICS } from '#kafka/metadata'
import type { TopicsImage } from '#kafka/metadata'

const LENGTH_MAX = 249
const LEGAL = /^[a-zA-Z0-9._-]+$/

/** The topic of the metadata log itself; nobody may create it. */
export const METADATA_TOPIC = '__cluster_metadata'

/** Why `name` cannot be a topic (org.apache.kafka.common.internals.Topic), or null when it can. */
export function topicNameProblem(name: string): string | null {
  if (name === '') return 'Topic name is invalid: it is empty'
  if (name === '.' || name === '..') return `Topic name is invalid: it is '${name}'`
  if (name.length > LENGTH_MAX) {
    return `Topic name is invalid: it has ${name.length} characters, at most ${LENGTH_MAX} are allowed`
  }
  if (LEGAL.test(name)) return null
  return `Topic name is invalid: '${name}' has other characters than ASCII letters, digits, '.', '_' and '-'`
}

/**
 * Maps each of `names` to an existing topic whose name is the same if '.' counts as '_'. Kafka
 * refuses such pairs, because names of metrics do not tell the two characters apart. Takes all names
 * of a request, so that it visits the existing topics only once.
 */
export function collidingTopics(
  topics: TopicsImage,
  names: readonly string[],
): Map<string, string> {
  const atRisk = names.filter((name) => /[._]/.test(name))
  const spellings = Map.groupBy(atRisk, unify)
  const lengths = new Set(atRisk.map(({ length }) => length))
  const colliding = new Map<string, string>()
  if (atRisk.length === 0) return colliding
  for (const { name: existing } of topics) {
    if (!lengths.has(existing.length)) continue
    for (const name of spellings.get(unify(existing)) ?? []) colliding.set(name, existing)
  }
  return colliding
}

function unify(name: string): string {
  return name.replaceAll('.', '_')
}

/** The names that are taken on a file system which does not tell upper and lower case apart. */
export class CaselessNames {
  readonly #spellings = new Map<string, string>()

  constructor(topics: TopicsImage) {
    for (const { name } of topics) this.add(name)
    // The cluster's own topics must find their names free, whenever they are created.
    for (const name of [METADATA_TOPIC, ...COORDINATOR_TOPICS]) this.add(name)
  }

  add(name: string): void {
    this.#spellings.set(name.toLowerCase(), name)
  }

  /** The other topic whose partitions would share their directories with those of `name`. */
  twinOf(name: string): string | null {
    const spelling = this.#spellings.get(name.toLowerCase()) ?? name
    return spelling === name ? null : spelling
  }
}
