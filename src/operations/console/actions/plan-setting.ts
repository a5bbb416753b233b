/** Says how many records a new retention or cleanup policy would delete. */
import * as v from 'valibot'
import { counted, partitionName } from '#foundation/base'
import { brokerConfig, parseConfig, topicConfig } from '#kafka/metadata'
import type { LogSize } from '#broker/http'
import { nullOnError } from '#client'
import { describeTopicConfigs } from '#client/admin'
import { listOffsets, listStartAndEndOffsets } from '#client/offsets'
import type { TopicFacts } from '#operations/doctor'
import type { Questions } from '../contract/index.ts'
import { topicFacts } from '../core/cluster.ts'
import { BadRequest, namesOf, topicName } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { plainValue } from './configure.ts'
import { topicDefaults } from './create-topic.ts'

const KEYS = ['retention.ms', 'retention.bytes', 'cleanup.policy']
/** Counting opens their logs. */
const TOPICS_MAX = 50
const UNCOUNTED = 'Changing this setting can delete records for good'

export const planSetting: Endpoint<Questions['planSetting']> = {
  query: v.object({ topic: v.nullable(topicName), key: v.string(), value: v.nullable(v.string()) }),
  async run(context, { topic, key: named, value: text }) {
    const key = topic === null ? named.replace(/^log\./, '') : named
    const value = text === null ? null : checkedValue(topic, named, text)
    // What a broker falls back on is in its file.
    if (!KEYS.includes(key) || (topic === null && value === null)) return { sentence: UNCOUNTED }
    let reason = ''
    const sentence = await nullOnError(
      describeLoss(context, topic, key, value),
      ({ message }) => (reason = message),
    )
    return { sentence: sentence ?? `${UNCOUNTED}. They could not be counted: ${reason}` }
  },
}

/** Returns the value in Kafka's form. Throws BadRequest if the setting cannot have it. */
function checkedValue(topic: string | null, key: string, text: string): string {
  const value = plainValue(key, text)
  const definition = topic === null ? brokerConfig(key) : topicConfig(key)
  // Kafka takes any negative size as "no limit", but whoever types -5 has made a mistake.
  if (/^(log\.)?retention\.(ms|bytes)$/.test(key) && !/^(-1|\+?\d+)$/.test(value.trim())) {
    const found = text.trim() === '' ? 'nothing' : `'${text}'`
    const wanted = key.endsWith('.ms') ? 'a duration such as 7d' : 'a size such as 1GiB'
    throw new BadRequest(`Cannot set ${key}: found ${found}, wanted ${wanted}, or -1 for no limit`)
  }
  const parsed = definition && parseConfig(key, definition, value)
  if (parsed?.ok === false) throw new BadRequest(parsed.problem.message)
  return value
}

async function describeLoss(
  context: Context,
  topic: string | null,
  key: string,
  given: string | null,
): Promise<string> {
  const { cluster, client } = context
  const defaults = given === null ? (await topicDefaults.run(context, {})).settings : []
  const value = given ?? defaults.find((it) => it.key === key && !it.isBuiltIn)?.byDefault
  if (typeof value !== 'string') return UNCOUNTED
  const all = topic === null ? await cluster.topics.get() : [await topicFacts(client, topic)]
  const some = all.slice(0, TOPICS_MAX)
  const names = some.map((it) => it.topic)
  const configs = await describeTopicConfigs(client, names, KEYS)
  const losses = new Map<string, number>()
  for (const facts of some) {
    const own = configs.get(facts.topic) ?? []
    if (topic === null && own.some((it) => it.name === key && it.source === 'topic')) continue
    const settings = new Map(own.map((it) => [it.name, it.value ?? ''])).set(key, value)
    const isCompacted = key === 'cleanup.policy' && value.includes('compact')
    if (isCompacted && !facts.cleanupPolicy.value.includes('compact'))
      return 'Compaction deletes all records but the last of each key, for good'
    const count = await countExpired(context, facts, settings)
    if (count === null) return `${UNCOUNTED}. They could not be counted: a leader does not answer`
    if (count > 0) losses.set(facts.topic, count)
  }
  const total = [...losses.values()].reduce((sum, it) => sum + it, 0)
  const loss =
    total === 0
      ? 'This deletes none of the present records at once'
      : `This deletes up to ${counted(total, 'record')} of ${namesOf([...losses.keys()])}, for good`
  const rest = all.length - some.length
  return rest === 0 ? loss : `${loss}, not counting ${counted(rest, 'more topic')}`
}

/** Brokers delete whole segments, so fewer may go at first. By size, it takes all records as equally large. */
async function countExpired(
  { cluster, client }: Context,
  { topic, partitions }: TopicFacts,
  settings: ReadonlyMap<string, string>,
): Promise<number | null> {
  if (!settings.get('cleanup.policy')?.includes('delete')) return 0
  const [ms = -1, bytes = -1] = KEYS.map((key) => Number(settings.get(key)))
  const places = partitions.map(({ partition }) => ({ topic, partition }))
  const ends = await listStartAndEndOffsets(client, places)
  const keptFromMs = Math.max(0, client.io.clock.wallMs() - ms)
  const firsts = ms >= 0 ? await listOffsets(client, places, Math.floor(keptFromMs)) : null
  const sizes =
    bytes >= 0 && (await cluster.askAll<LogSize[]>(`/console/node/sizes?topic=${topic}`))
  let count = 0
  for (const { partition, leader } of partitions) {
    const name = partitionName(topic, partition)
    const { start = 0, end = 0 } = ends.get(name) ?? {}
    const first = firsts?.get(name) ?? start
    const logs = sizes ? sizes.answers.get(leader) : []
    if (logs === undefined) return null
    const sizeBytes = logs.find((it) => it.partition === partition)?.sizeBytes ?? 0
    const bySize = sizeBytes === 0 ? 0 : Math.ceil((end - start) * (1 - bytes / sizeBytes))
    count += Math.max(0, (first < 0 ? end : first) - start, bySize)
  }
  return count
}
