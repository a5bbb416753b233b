import { sleep } from '#foundation/io'
import type { NodeServices } from './services.ts'

const POLL_MS = 20
const POLLS_MAX = 100

/**
 * Waits up to two seconds until this node's metadata has the topics that the controller has just
 * created. A broker that is not the controller receives the controller's response before the
 * metadata records. Without the wait it would return UNKNOWN_TOPIC_OR_PARTITION, which kafkajs does
 * not retry.
 */
export async function waitForTopicMetadata(
  node: NodeServices,
  names: readonly string[],
): Promise<void> {
  const isMissing = (name: string): boolean => node.image().topics.byName(name) === undefined
  for (let polls = 0; polls < POLLS_MAX && names.some(isMissing); polls++) {
    await sleep(node.io.clock, POLL_MS)
  }
}
