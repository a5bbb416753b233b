/** The calls that read, search and export messages. */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import { findLeaders, KafkaError } from '#client'
import { planReadable } from '#client/consumer'
import type { MessageCalls } from '../contract/index.ts'
import { topicIdOf } from '../core/cluster.ts'
import { BadRequest, int32, natural, position, rowLimit, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { linesOf } from './lines.ts'
import { messageOf, WHOLE } from './message.ts'
import { scanRanges } from './scan.ts'
import { openSource } from './source.ts'

const CONDITIONS_MAX = 20
const OFFSETS_MAX = 5_000
const OUTAGE_WAIT_MS = 500

const text = v.pipe(v.string(), v.maxLength(10_000, 'wanted at most 10,000 characters'))
const few = <T extends v.GenericSchema>(item: T) =>
  v.pipe(v.array(item), v.maxLength(CONDITIONS_MAX, `wanted at most ${CONDITIONS_MAX}`))
const named = few(v.object({ name: text, value: v.optional(text) }))
const filter = v.object({
  key: v.optional(text),
  headers: v.optional(named),
  fields: v.optional(named),
  sinceMs: v.optional(natural),
  untilMs: v.optional(natural),
  ignoresCase: v.optional(v.boolean()),
})
const clue = v.object({ text: v.optional(text), bytes: v.optional(few(natural)) })

/** The committed offsets that `from` means in each partition that can be read. */
export const ranges: Endpoint<MessageCalls['ranges']> = {
  query: v.object({ topic: topicName, partition: v.nullable(int32), from: position }),
  async run({ cluster, client }, { topic, partition: only, from: first }) {
    // First, so that the offsets of an old topic never come with the id of the new one.
    const topicId = await topicIdOf(client, topic)
    const count = (await findLeaders(client, [topic])).size
    if (only !== null && only >= count) {
      throw new BadRequest(
        `Cannot use partition ${only} of topic '${topic}': it has ${count}, from 0 on`,
      )
    }
    const numbers = only === null ? Array.from({ length: count }, (_, index) => index) : [only]
    const options = {
      range: { from: first, to: null },
      stopsAtEnd: true,
      isolation: 'read_uncommitted',
      warn: () => {},
    } as const
    // A new topic's leaders need a moment. While a node is down, waiting is unlikely to help.
    const waitMs = (await cluster.nodes.recent()).down.size > 0 ? OUTAGE_WAIT_MS : client.timeoutMs
    const partitions = numbers.map((partition) => ({ topic, partition }))
    const { plans, unreadable, unconfirmed } = await planReadable(
      client,
      partitions,
      options,
      waitMs,
    )
    const found = plans.map(({ partition, from, to }) => ({ partition, from, to: to ?? from }))
    return {
      topicId,
      ranges: found,
      unreadable: unreadable.map(({ partition, error }) => ({
        partition,
        problem:
          error instanceof KafkaError && error.code === 'LEADER_NOT_AVAILABLE'
            ? 'There is no leader'
            : error.message,
      })),
      unconfirmed: unconfirmed.map(({ partition }) => partition),
    }
  },
}

export const scan: Endpoint<MessageCalls['scan']> = {
  query: v.object({
    topic: topicName,
    ranges: v.array(
      v.object({ partition: int32, from: natural, to: natural, reachedMs: v.optional(v.number()) }),
    ),
    direction: v.picklist(['forward', 'backward']),
    search: v.string(),
    filter: v.optional(filter),
    clues: v.optional(v.record(v.string(), few(clue))),
    format: v.optional(v.string()),
    hasRegistry: v.optional(v.boolean()),
    limit: rowLimit,
  }),
  async run(context, query) {
    return scanRanges(await openSource(context, query.topic), query)
  },
}

export const record: Endpoint<MessageCalls['record']> = {
  query: v.object({ topic: topicName, partition: int32, offset: natural }),
  async run(context, { topic, partition, offset }) {
    const source = await openSource(context, topic)
    const [found] = (await source.read({ partition, from: offset, to: offset + 1 })).records
    if (found !== undefined) return messageOf(partition, found, WHOLE)
    throw new BadRequest(
      `Cannot read ${partitionName(topic, partition)}: it has no record at offset ${offset}. Retention or compaction has removed it, or a transaction marker has that offset`,
    )
  },
}

export const lines: Endpoint<MessageCalls['lines']> = {
  query: v.object({
    topic: topicName,
    partition: int32,
    offsets: v.pipe(
      v.array(natural),
      v.maxLength(OFFSETS_MAX),
      v.check((all) => all.every((it, at) => it > (all[at - 1] ?? -1)), 'wanted ascending offsets'),
    ),
  }),
  async run(context, { topic, partition, offsets }) {
    const source = await openSource(context, topic)
    return linesOf(source, { topic, partition, nodeId: source.leaderOf(partition) }, offsets)
  },
}
