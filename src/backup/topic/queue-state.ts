import type { Point } from '../../archive/index.ts'
import { queueOfTopic, stateTopicOfQueue } from '../../base/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { topicIdIn } from './choose.ts'
import { withRestoreRetries } from './retries.ts'

/** Warns if a job queue's topic goes back to the point while its shared state does not. */
export async function laterStateWarnings(
  client: ClusterClient,
  point: Point,
  topic: string,
): Promise<string[]> {
  const queue = queueOfTopic(topic, (it) => topicIdIn(point, it) !== null)
  if (queue === null) return []
  const state = stateTopicOfQueue(queue)
  const [live] = (await withRestoreRetries(client, () => client.metadata([state]))).topics
  // A restored topic has a new id.
  if (live?.errorCode !== 0 || (topicIdIn(point, state) ?? live.topicId) !== live.topicId) return []
  return [
    `Topic '${state}' remembers the ids of jobs that have ended after the point, so those would not run again. Stop the queue's programs, delete that topic and '${state}.meta', and restore both with --point ${point.id} if it has them. --queue restores all parts of a queue together.`,
  ]
}
