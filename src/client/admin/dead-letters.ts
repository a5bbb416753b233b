/** Counts the dead letters of job queues, for tools that know a queue only by its topics. */
import { queueOfDeadLetterTopic } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'
import { logEndsInBulk, partitionsInBulk } from './bulk-offsets.ts'

/**
 * By the name of each queue whose three topics are among these, and exist. It asks each leader once.
 * A count is null if one does not answer.
 */
export async function deadLetterCounts(
  client: ClusterClient,
  topics: readonly string[],
): Promise<Map<string, number | null>> {
  const all = await partitionsInBulk(client, topics)
  const names = new Set(all.map(({ topic }) => topic))
  const places = all.flatMap((place) => {
    const queue = queueOfDeadLetterTopic(place.topic, (name) => names.has(name))
    return queue === null ? [] : { ...place, queue }
  })
  const ends = await logEndsInBulk(client, places)
  const counts = new Map<string, number | null>()
  for (const place of places) {
    const [log, sum] = [ends.get(place), counts.get(place.queue)]
    counts.set(place.queue, log && sum !== null ? (sum ?? 0) + log.end - log.start : null)
  }
  return counts
}
