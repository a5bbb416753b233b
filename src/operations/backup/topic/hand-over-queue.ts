/**
 * Tells a restored queue's shared state the new ids of the queue's topics, so that cancelled jobs
 * stay cancelled.
 */
import { present } from '#foundation/base'
import type { Point } from '#storage/archive'
import type { ClusterClient } from '#client'
import { adoptRestoredTopics, layoutOf } from '#libraries/queue'
import { topicIdIn } from './choose.ts'
import { describeTarget } from './target.ts'

/** Both topics of the queue's shared state, if it has one at the point. */
export function stateTopicsOf(queue: string, point: Point): string[] {
  const { state } = layoutOf(queue)
  return topicIdIn(point, state) === null ? [] : [state, `${state}.meta`]
}

/** Call it when clients can use the shared state, and the other topics still have their marks. */
export async function tellNewIds(client: ClusterClient, queue: string, point: Point) {
  const layout = layoutOf(queue)
  const newIds = new Map<string, string>()
  for (const topic of [layout.name, layout.delayed]) {
    const { topicId } = present(await describeTarget(client, topic), 'It is being restored')
    newIds.set(present(topicIdIn(point, topic), 'The point has each topic of a queue'), topicId)
  }
  await adoptRestoredTopics(client, layout, newIds)
}
