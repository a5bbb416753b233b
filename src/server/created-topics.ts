import { sleep } from '../io/index.ts'
import type { NodeServices } from './services.ts'

const POLL_MS = 20
const POLLS_MAX = 100

/**
 * Waits, for at most two seconds, until this node's metadata has topics that the controller has just
 * created. A broker that is not the controller gets its answer before the records. It would then
 * say UNKNOWN_TOPIC_OR_PARTITION, after which kafkajs does not ask again.
 */
export async function untilKnown(node: NodeServices, names: readonly string[]): Promise<void> {
  const isMissing = (name: string): boolean => node.image().topics.byName(name) === undefined
  for (let polls = 0; polls < POLLS_MAX && names.some(isMissing); polls++) {
    await sleep(node.io.clock, POLL_MS)
  }
}
