/**
 * Parses, normalizes, hashes, renders and compares Avro, Protobuf and JSON schemas. Arguments and
 * results are plain data, because they cross threads.
 */
import { InvalidSchema } from '#kafka/schemas'
import type { Comparison, Dependency, Format, Incompatibility } from '#kafka/schemas'
import { digestOf } from '#kafka/security'
import type { SchemaType } from '../store/schema.ts'

/** All that parsing needs. */
export interface Source {
  readonly type: SchemaType
  readonly text: string
  readonly dependencies: readonly Dependency[]
}

export interface Facts {
  /** The text to store. */
  readonly text: string
  /** A hash of {@link Format.identity}. */
  readonly identity: string
  readonly fieldNames: readonly string[]
  /** Why it may be looked up or imported, but not registered as a new schema. */
  readonly objection: string | null
}

/** `invalid` is the message of an {@link InvalidSchema}. */
export type Finding<T> = { readonly value: T } | { readonly invalid: string }

export interface Inspector {
  isLongerThan(source: Omit<Source, 'dependencies'>, lengthMax: number): Promise<Finding<boolean>>
  read(source: Source, normalize: boolean): Promise<Finding<Facts>>
  identify(source: Source): Promise<Finding<string>>
  render(source: Source, format: string): Promise<Finding<string | null>>
  /** Both have one type. */
  compare(next: Source, old: Source, comparison: Comparison): Promise<Finding<Incompatibility[]>>
}

/** Each loads with the first schema of its type. */
const FORMATS: Record<SchemaType, () => Promise<Format<unknown>>> = {
  AVRO: async () => (await import('#kafka/schemas/avro')).avroFormat,
  PROTOBUF: async () => (await import('#kafka/schemas/protobuf')).protobufFormat,
  JSON: async () => (await import('#kafka/schemas/json')).jsonFormat,
}

/** Enough for the new schema and the one that it is compared with, in a few requests at once. */
const PARSED_KEPT = 8

export function newInspector(): Inspector {
  const kept = new Map<string, unknown>()
  const parse = (format: Format<unknown>, source: Source): unknown => {
    const key = digestOf('sha256', [JSON.stringify(source)])
    const parsed = kept.get(key) ?? format.parse(source.text, source.dependencies, true)
    kept.delete(key)
    kept.set(key, parsed)
    for (const oldest of kept.keys()) if (kept.size > PARSED_KEPT) kept.delete(oldest)
    return parsed
  }
  const identityOf = (format: Format<unknown>, source: Source): string =>
    digestOf('sha256', [format.identity(parse(format, source))])
  return {
    isLongerThan: (source, lengthMax) =>
      inspect(source, (format) => format.isLongerThan(source.text, lengthMax)),
    read: (source, normalize) =>
      inspect(source, (format) => {
        const { parsed, objection } = parseNew(format, source)
        const text = format.print(parsed, normalize)
        // Reading the print proves that what is stored can be read again.
        const identity = identityOf(format, { ...source, text })
        return { text, identity, fieldNames: format.fieldNames(parsed), objection }
      }),
    identify: (source) => inspect(source, (format) => identityOf(format, source)),
    render: (source, name) =>
      inspect(source, (format) => format.render(parse(format, source), name)),
    compare: (next, old, comparison) =>
      inspect(next, (format) =>
        format.compare(parse(format, next), parse(format, old), comparison),
      ),
  }
}

function parseNew(format: Format<unknown>, { text, dependencies }: Source) {
  try {
    return { parsed: format.parse(text, dependencies, false), objection: null }
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return { parsed: format.parse(text, dependencies, true), objection: error.message }
  }
}

async function inspect<T>(
  { type }: Pick<Source, 'type'>,
  work: (format: Format<unknown>) => T,
): Promise<Finding<T>> {
  const format = await FORMATS[type]()
  try {
    return { value: work(format) }
  } catch (error) {
    if (error instanceof InvalidSchema) return { invalid: error.message }
    throw error
  }
}
