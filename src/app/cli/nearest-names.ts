/**
 * Suggests the nearest existing name for a misspelt topic or group. This file is loaded only after
 * a command has failed on such a name.
 */
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { listGroups, nearestName, visibleTopics } from '#client/admin'
import { oneLine } from './output.ts'

type Kind = 'topic' | 'group'

/**
 * A cluster with ACLs does not tell whether a name exists if the user has no permission for that
 * name.
 */
const KIND_OF_CODE: ReadonlyMap<string, Kind> = new Map([
  ['UNKNOWN_TOPIC_OR_PARTITION', 'topic'],
  ['TOPIC_AUTHORIZATION_FAILED', 'topic'],
  ['GROUP_ID_NOT_FOUND', 'group'],
  ['GROUP_AUTHORIZATION_FAILED', 'group'],
])

/** A refusal whose action names its subject as `topic 'name'` or `group 'name'`. */
interface Refusal {
  readonly code: string
  readonly action: string
}

/** Returns a question for each refusal that has a near name among those that the user may see. */
export async function suggestNames(
  client: ClusterClient,
  refusals: readonly Refusal[],
): Promise<string[]> {
  const questions = new Set<string>()
  for (const [kind, some] of Map.groupBy(refusals, ({ code }) => KIND_OF_CODE.get(code))) {
    if (kind === undefined) continue
    const subject = new RegExp(`\\b${kind} '([^']+)'`)
    const names = new Set(some.flatMap(({ action }) => subject.exec(action)?.[1] ?? []))
    const known = names.size === 0 ? [] : await nullOnError(visibleNames(client, kind), () => {})
    for (const name of names) {
      const near = nearestName(name, known ?? [])
      if (near !== null) questions.add(oneLine(`Did you mean ${kind} '${near}', not '${name}'?`))
    }
  }
  return [...questions]
}

async function visibleNames(client: ClusterClient, kind: Kind): Promise<string[]> {
  if (kind === 'topic') return visibleTopics(client)
  return (await listGroups(client, () => {})).map(({ group }) => group)
}
