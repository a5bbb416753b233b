/** Changes one setting, of some topics or of all brokers, and says where the change does not apply. */
import * as v from 'valibot'
import { KafkaError, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { alterConfigs, alterTopicConfigs, checkOwners, plainSetting } from '#client/admin'
import type { ConfigChange } from '#client/admin'
import type { Changes } from '../contract/index.ts'
import { lacksUnit } from '../contract/text.ts'
import { after, BadRequest, namesOf, PartlyDone, topicName } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { forceQuery } from '../core/owners.ts'
import { describeBrokers } from '../views/settings.ts'

export const configure: Endpoint<Changes['configure']> = {
  query: v.object({
    topics: v.array(topicName),
    key: v.string(),
    value: v.nullable(v.string()),
    ...forceQuery,
  }),
  async run(context, { topics, key, value: text, force }) {
    const value = text && plainValue(key, text)
    const change = { name: key, value }
    if (topics.length === 0) return { done: await configureBrokers(context, change) }
    if (!force)
      await checkOwners(
        context.client,
        topics.map((topic) => ({ action: 'configure', topic, changes: [change] })),
      )
    const { refused, warning } = await configureTopics(context.client, topics, change, force)
    context.cluster.topics.forget()
    const changed = topics.filter((topic) => !refused.has(topic))
    const done = `${value === null ? `Reset ${key}` : `Set ${key}=${value}`} on ${namesOf(changed)}`
    const [reason] = refused.values()
    if (reason === undefined) return { done: warning === null ? done : `${done}. ${warning}` }
    throw changed.length === 0 ? new BadRequest(reason) : new PartlyDone(reason, done)
  },
}

/** Turns `7d` or `1GiB` into Kafka's figure. Throws BadRequest. */
export function plainValue(key: string, text: string): string {
  if (lacksUnit(key, text)) {
    const examples = key.endsWith('.ms') ? '7d or 500ms' : '1GiB or 500B'
    throw new BadRequest(
      `Cannot set ${key}: found '${text}', wanted a number with its unit, such as ${examples}`,
    )
  }
  try {
    return plainSetting(key, text)
  } catch (error) {
    throw error instanceof RangeError ? new BadRequest(error.message) : error
  }
}

/** The sentence goes into the log, and a broker's setting can be a secret. So it leaves out the value. */
async function configureBrokers(context: Context, change: ConfigChange): Promise<string> {
  const warning = await alterConfigs(context.client, { kind: 'broker', name: '' }, [change], false)
  const done = `${change.value === null ? 'Reset' : 'Set'} ${change.name} on all brokers`
  const { answers } = await after([done], describeBrokers(context))
  const exceptions = [...answers]
    .filter(([, values]) => values.some((it) => it.name === change.name && it.source === 'broker'))
    .map(([id]) => `Node ${id} keeps the value that is set for it alone`)
  return [done, ...(warning === null ? [] : [warning]), ...exceptions].join('. ')
}

/** Returns the topics that refused the change, with the reason, and the node's warning if it has no effect. */
async function configureTopics(
  client: ClusterClient,
  topics: readonly string[],
  change: ConfigChange,
  force: boolean | undefined,
): Promise<{ refused: Map<string, string>; warning: string | null }> {
  const alter = (names: readonly string[]): Promise<string | null> =>
    alterTopicConfigs(
      client,
      names.map((name) => ({ target: { kind: 'topic', name }, changes: [change] })),
      { force },
    )
  const refused = new Map<string, string>()
  try {
    return { refused, warning: await alter(topics) }
  } catch (error) {
    if (!(error instanceof KafkaError) || topics.length === 1) throw error
    // The error names only the first refusal. Making the same change again does no harm.
    for (const topic of topics)
      await nullOnError(alter([topic]), ({ message }) => refused.set(topic, message))
    return { refused, warning: null }
  }
}
