import { nextTurn } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { MetadataRequest, MetadataResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterMetadata, TopicMetadata } from './cluster-client.ts'

const TOPICS_MAX = 1_000

/** The request that each connection sends in the next turn. */
const unsent = new WeakMap<
  NodeConnection,
  { names: Set<string>; answer: Promise<ClusterMetadata> }
>()

/**
 * What one broker knows of a topic, in an answer that is newer than the call. The calls of one turn
 * share a request, because all logs and queues of a process ask at once when a leader fails.
 */
export async function lookUpTopic(
  clock: Clock,
  node: NodeConnection,
  name: string,
): Promise<Pick<ClusterMetadata, 'brokers'> & { topic: TopicMetadata | undefined }> {
  let request = unsent.get(node)
  if (request === undefined || request.names.size >= TOPICS_MAX) {
    const names = new Set<string>()
    const answer = nextTurn(clock).then(() => {
      unsent.delete(node)
      const topics = Array.from(names, (it) => ({ name: it }))
      return node.send(MetadataRequest, MetadataResponse, { topics, allowAutoTopicCreation: false })
    })
    unsent.set(node, (request = { names, answer }))
  }
  request.names.add(name)
  const { brokers, topics } = await request.answer
  return { brokers, topic: topics.find((it) => it.name === name) }
}
