/** Fetches schemas by Confluent's REST API. Only the configured registry is asked: a message supplies an id, never an address. */
import * as v from 'valibot'
import type { FetchJson } from '../../io/index.ts'
import type { MessageCalls } from '../contract/index.ts'
import { TIMEOUT_MS } from '../core/cluster.ts'
import { BadRequest, natural } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

const REFERENCES_MAX = 100

const registryEntry = v.object({
  schema: v.string(),
  schemaType: v.nullish(v.picklist(['AVRO', 'PROTOBUF', 'JSON']), 'AVRO'),
  references: v.nullish(v.array(v.object({ subject: v.string(), version: v.number() })), []),
})
type Entry = v.InferOutput<typeof registryEntry>

export const schema: Endpoint<MessageCalls['schema']> = {
  query: v.object({ id: v.union([natural, v.pipe(v.string(), v.regex(/^[\da-f-]{36}$/))]) }),
  async run({ cluster }, { id }) {
    const { registryUrl } = cluster.setup
    if (registryUrl === null) {
      throw new BadRequest(`Cannot fetch schema ${id}: console.schema.registry.url is not set`)
    }
    const { fetchJson } = cluster.io
    const seen = new Set<string>()
    const references: string[] = []
    const collect = async (entry: Entry): Promise<void> => {
      for (const { subject, version } of entry.references) {
        const path = `subjects/${encodeURIComponent(subject)}/versions/${version}`
        if (seen.has(path)) continue
        if (seen.add(path).size > REFERENCES_MAX) {
          throw new BadRequest(`Cannot use schema ${id}: it has over ${REFERENCES_MAX} references`)
        }
        const referenced = await fetchEntry(fetchJson, registryUrl, path)
        await collect(referenced)
        references.push(referenced.schema)
      }
    }
    const main = await fetchEntry(
      fetchJson,
      registryUrl,
      `schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}`,
    )
    await collect(main)
    return { type: main.schemaType, text: main.schema, references }
  },
}

async function fetchEntry(fetchJson: FetchJson, registryUrl: string, path: string): Promise<Entry> {
  const url = `${registryUrl.replace(/\/$/, '')}/${path}`
  try {
    // A redirect is an error, because it could lead away from the configured registry.
    return v.parse(registryEntry, await fetchJson(url, TIMEOUT_MS, 'GET', 'error'))
  } catch (error) {
    const reason = (error as Error).message
    throw new Error(`Cannot fetch ${path} from the schema registry: ${reason}`, { cause: error })
  }
}
