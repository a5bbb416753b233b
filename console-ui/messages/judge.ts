/** Fetches the schemas that the candidates of a search name, and has the web worker judge them. */
import { joinPaths } from '#client/search'
import type { Filter } from '#client/search'
import { fromBase64, readFrame } from '../decode/bytes.ts'
import type { Schema, SchemaId } from '../decode/bytes.ts'
import { schemaById } from '../decode/decode.ts'
import type { Decoding } from '../decode/decode.ts'
import type { Judged } from '../decode/job.ts'
import { runJob } from '../decode/worker-client.ts'
import type { Message } from '../state/contract.ts'

/** A job that fails or takes too long leaves all its records undecoded. */
const RECORDS_PER_JOB = 2_000
/** Binary data that only looks framed can name any number of ids. */
const SCHEMAS_MAX = 200

export async function judge(
  all: readonly Message[],
  filter: Filter,
  { format, schemaText }: Decoding,
): Promise<Judged> {
  const schemas = await schemasOf(all, format === '' ? ['key', 'value'] : ['key'])
  if (format === 'AVRO' || format === 'PROTOBUF')
    schemas.set('', { type: format, text: schemaText, references: [] })
  const jobs: Array<Promise<Judged>> = []
  for (let at = 0; at < all.length; at += RECORDS_PER_JOB) {
    const candidates = all.slice(at, at + RECORDS_PER_JOB)
    const job = runJob({ candidates, filter, format, schemas }) as Promise<Judged>
    jobs.push(job.catch(() => ({ verdicts: candidates.map(() => null), paths: {}, clues: {} })))
  }
  const parts = await Promise.all(jobs)
  return {
    verdicts: parts.flatMap((it) => it.verdicts),
    paths: joinPaths(...parts.map((it) => it.paths)),
    clues: Object.fromEntries(parts.flatMap((it) => Object.entries(it.clues))),
  }
}

async function schemasOf(
  messages: readonly Message[],
  parts: ReadonlyArray<'key' | 'value'>,
): Promise<Map<SchemaId, Schema>> {
  const ids = new Set<SchemaId>()
  for (const message of messages) {
    for (const part of parts) {
      const header = message.headers.findLast(({ key }) => key === `__${part}_schema_id`)?.value
      const beginning = fromBase64(message[part]?.base64.slice(0, 8) ?? '')
      const frame = readFrame(beginning, header ? fromBase64(header.base64) : null)
      if (frame && ids.size < SCHEMAS_MAX) ids.add(frame.id)
    }
  }
  const schemas = new Map<SchemaId, Schema>()
  await Promise.allSettled([...ids].map(async (id) => schemas.set(id, await schemaById(id))))
  return schemas
}
