/** In the web worker: decodes the candidates of a search, and judges them. */
import { cluesOf, Matcher } from '#client/search'
import type { Decode } from '#client/search'
import type { Bytes } from '../state/contract.ts'
import { fromBase64, isNumberFormat, RecordDecoder } from './bytes.ts'
import type { Codec, Compiled, Schema, SchemaId } from './bytes.ts'
import type { Judged, SearchJob } from './job.ts'

export async function search(
  { candidates, filter, format, schemas }: SearchJob,
  codecOf: (schema: Schema) => Promise<Codec>,
): Promise<Judged> {
  const codecs = new Map<SchemaId, Codec>()
  const schemaById = async (id: SchemaId): Promise<Compiled> => {
    const schema = schemas.get(id)
    if (schema === undefined) throw new Error(`schema ${id} was not fetched`)
    const codec = await codecOf(schema)
    codecs.set(id, codec)
    return { type: schema.type, codec }
  }
  const decoder = new RecordDecoder({
    key: 'auto',
    value: schemas.has('')
      ? await schemaById('')
      : format === ''
        ? 'auto'
        : isNumberFormat(format)
          ? format
          : 'raw',
    schemaById,
    decoderOf: () => Promise.resolve(null),
    nowMs: Date.now,
    onProblem: () => {},
  })
  const records = candidates.map(({ offset, timestampMs, key, value, headers }) => ({
    offset,
    timestampMs,
    key: bytesOf(key),
    value: bytesOf(value),
    headers: headers.map((it) => ({ key: it.key, value: bytesOf(it.value) })),
  }))
  const decodePart = await decoder.onDemand({ topic: '', partition: 0 }, records)
  // A schema that fits no value must not rule any out: they have to be counted as undecoded.
  const fitting = new Set<Codec | undefined>()
  const decode: Decode = (record, part) => {
    const shown = decodePart(record, part)
    if (part === 'value' && shown !== 'undecoded') fitting.add(shown?.codec)
    return shown
  }
  const matcher = new Matcher(filter, format === 'hex')
  const verdicts = records.map((record) => matcher.judge(record, decode))
  const clues = [...codecs]
    .filter(([, codec]) => fitting.has(codec))
    .map(([id, codec]) => [id, cluesOf(filter, codec)] as const)
  return { verdicts, paths: matcher.paths, clues: Object.fromEntries(clues) }
}

function bytesOf(field: Bytes | null): Uint8Array | null {
  return field && fromBase64(field.base64)
}
