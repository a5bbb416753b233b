/** The view of one topic's settings, or of all brokers' settings side by side. */
import * as v from 'valibot'
import { brokerConfig, formatConfig, reasonInDocumentation, topicConfig } from '#kafka/metadata'
import type { ConfigDefinition } from '#kafka/metadata'
import { nullOnError } from '#client'
import { describeConfigs } from '#client/admin'
import type { ConfigValue } from '#client/admin'
import type { Settings, Views } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'

export const settings: Endpoint<Views['settings']> = {
  query: v.object({ topic: v.string() }),
  everyMs: 2_000,
  async run(context, { topic }) {
    if (topic !== '') {
      const values = await describeConfigs(context.client, { kind: 'topic', name: topic }, true)
      return { owners: [topic], rows: rowsOf([values], topicConfig), unknown: [] }
    }
    const { answers, missing } = await describeBrokers(context)
    if (answers.size === 0) throw new Error(missingTexts(missing).join('. '))
    return {
      owners: Array.from(answers.keys(), (id) => `node ${id}`),
      rows: rowsOf([...answers.values()], brokerConfig),
      unknown: missingTexts(missing),
    }
  },
}

/** The settings of each broker. A broker that does not tell them is in `missing`, with the reason. */
export async function describeBrokers({
  cluster,
  client,
}: Context): Promise<{ answers: Map<number, ConfigValue[]>; missing: Map<number, string> }> {
  const { brokers, down } = await cluster.nodes.get()
  const missing = new Map(Array.from(down, (id) => [id, 'it is down']))
  const asked = brokers
    .filter(({ id }) => !down.has(id))
    .map(async ({ id }) => {
      const described = describeConfigs(client, { kind: 'broker', name: String(id) }, true)
      const values = await nullOnError(described, ({ message }) => missing.set(id, message))
      return values === null ? [] : [[id, values] as const]
    })
  return { answers: new Map((await Promise.all(asked)).flat()), missing }
}

function rowsOf(
  lists: readonly ConfigValue[][],
  definitionOf: (key: string) => ConfigDefinition | undefined,
): Settings['rows'] {
  const owners = lists.map((list) => new Map(list.map((it) => [it.name, it])))
  const keys = new Map(lists.flat().map((it) => [it.name, it]))
  return Array.from(keys, ([key, { isSensitive, readOnly, documentation }]) => ({
    key,
    values: owners.map((owner) => {
      const { value = null, source = 'default' } = owner.get(key) ?? {}
      return { value, source }
    }),
    byDefault: defaultOf(definitionOf(key)),
    isSecret: isSensitive,
    isReadOnly: readOnly,
    withoutEffect: reasonInDocumentation(documentation) ?? null,
    doc: documentation ?? '',
  }))
}

function defaultOf(definition: ConfigDefinition | undefined): string | null {
  return definition === undefined ? null : formatConfig(definition, definition.defaultValue)
}
