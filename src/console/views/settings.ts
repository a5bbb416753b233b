/** The settings of one topic, or of all brokers side by side. */
import * as v from 'valibot'
import { describeConfigs } from '../../client/admin/index.ts'
import type { ConfigValue } from '../../client/admin/index.ts'
import { brokerConfig, formatConfig, topicConfig } from '../../metadata/index.ts'
import type { ConfigDefinition } from '../../metadata/index.ts'
import type { Settings, Views } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import type { Endpoint } from '../core/endpoint.ts'

export const settings: Endpoint<Views['settings']> = {
  query: v.object({ topic: v.string() }),
  everyMs: 2_000,
  async run({ cluster, client }, { topic }) {
    if (topic !== '') {
      const values = await describeConfigs(client, { kind: 'topic', name: topic }, true)
      return { owners: [topic], rows: rowsOf([values], topicConfig), unknown: [] }
    }
    const { brokers, down, missing } = await cluster.nodes.get()
    const ids = brokers.map(({ id }) => id).filter((id) => !down.has(id))
    const lists = await Promise.all(
      ids.map((id) => describeConfigs(client, { kind: 'broker', name: String(id) }, true)),
    )
    return {
      owners: ids.map((id) => `node ${id}`),
      rows: rowsOf(lists, brokerConfig),
      unknown: missingTexts(new Map([...missing].filter(([id]) => down.has(id)))),
    }
  },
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
    doc: documentation ?? '',
  }))
}

function defaultOf(definition: ConfigDefinition | undefined): string | null {
  return definition === undefined ? null : formatConfig(definition, definition.defaultValue)
}
