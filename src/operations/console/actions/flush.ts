/** The endpoint that makes every node flush the logs of one topic, or of all topics, to disk. */
import * as v from 'valibot'
import { flushNodes } from '#operations/doctor'
import type { Changes } from '../contract/index.ts'
import { missingTexts, topicFacts } from '../core/cluster.ts'
import { topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

const FLUSH_TIMEOUT_MS = 60_000

export const flush: Endpoint<Changes['flush']> = {
  query: v.object({ topic: v.nullable(topicName) }),
  async run({ cluster, client }, { topic }) {
    // This throws for an unknown topic, which must not look flushed.
    if (topic !== null) await topicFacts(client, topic)
    const nodes = await cluster.nodes.get()
    const { flushed, missing } = await flushNodes(
      client.io,
      nodes,
      topic === null ? null : [topic],
      FLUSH_TIMEOUT_MS,
    )
    cluster.readings.forget()
    if (flushed.size === 0) throw new Error(`Cannot flush. ${missingTexts(missing).join('. ')}`)
    const done = `Flushed ${topic ?? 'all topics'} on ${flushed.size} of ${nodes.brokers.length} nodes`
    return { done: [done, ...missingTexts(missing)].join('. ') }
  },
}
