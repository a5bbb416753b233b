/**
 * Tells the user when `produce` has caused a topic to be created. A cluster may automatically
 * create any topic that a producer names, even a misspelt topic.
 */
import { errorCodes } from '#kafka/protocol'
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { note } from '../../command-kit.ts'

export async function isUnknown(client: ClusterClient, topic: string): Promise<boolean> {
  const { topics } = await client.metadata([topic])
  return topics[0]?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
}

export async function noteCreation(client: ClusterClient, topic: string): Promise<void> {
  const { nearestName, visibleTopics } = await import('#client/admin')
  const names = (await nullOnError(visibleTopics(client), () => {})) ?? []
  const others = names.filter((name) => name !== topic)
  const nearest = nearestName(topic, others)
  const question = nearest === null ? '' : `. Did you mean '${nearest}'?`
  note(`created the topic '${topic}', which did not exist${question}`)
}
