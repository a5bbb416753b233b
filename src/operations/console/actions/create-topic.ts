/** Creates a topic, and tells the form what a new topic gets by default. */
import * as v from 'valibot'
import {
  documentationOf,
  formatConfig,
  RESTORE_KEY,
  topicConfig,
  topicConfigNames,
} from '#kafka/metadata'
import { createTopic as create, createTopics } from '#client/admin'
import type { Changes, Questions } from '../contract/index.ts'
import { int32, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { plainValue } from './configure.ts'

/** It is only checked, never created. The answer has the defaults that the topic would inherit. */
const TRIAL_TOPIC = 'highwater-console-trial'
const REPLICAS_MAX = 2 ** 15 - 1

export const topicDefaults: Endpoint<Questions['topicDefaults']> = {
  query: v.object({}),
  async run({ client }) {
    const [trial] = await createTopics(client, [{ name: TRIAL_TOPIC }], { validateOnly: true })
    const inherited = new Map(trial?.configs?.map(({ name, value }) => [name, value]))
    const isTold = inherited.size > 0
    const settings = topicConfigNames.toSorted().flatMap((key) => {
      const definition = topicConfig(key)
      if (definition === undefined || definition.internal || key === RESTORE_KEY) return []
      return {
        key,
        doc: documentationOf(key, definition),
        byDefault: inherited.get(key) ?? formatConfig(definition, definition.defaultValue),
        isBuiltIn: !inherited.has(key),
      }
    })
    return {
      partitions: trial && isTold ? trial.numPartitions : null,
      replicas: trial && isTold ? trial.replicationFactor : null,
      settings,
    }
  },
}

export const createTopic: Endpoint<Changes['createTopic']> = {
  query: v.object({
    topic: topicName,
    partitions: v.optional(int32),
    replicas: v.optional(v.pipe(int32, v.maxValue(REPLICAS_MAX))),
    settings: v.optional(v.array(v.object({ key: v.string(), value: v.string() }))),
  }),
  async run({ cluster, client }, { topic, partitions, replicas, settings = [] }) {
    const { errorMessage: warning } = await create(client, {
      name: topic,
      partitions,
      replicationFactor: replicas,
      configs: settings.map(({ key, value }) => [key, plainValue(key, value)] as const),
    })
    cluster.topics.forget()
    return { done: warning ? `Created topic ${topic}. ${warning}` : `Created topic ${topic}` }
  },
}
