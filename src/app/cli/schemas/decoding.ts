/** The flags with which `consume` decodes keys and values, and the decoder that they ask for. */
import { Option } from 'commander'
import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { NUMBER_FORMATS, RecordDecoder } from '#client/decoding'
import type { NumberFormat, Part, Problem, Reading, Schema, SchemaId } from '#client/decoding'
import type { SchemaRegistry } from '#client/registry'
import { failPartly, note } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { oneLine } from '../output.ts'
import type { ChosenCluster } from '../profile.ts'
import { builtInRegistry, namedRegistry, REGISTRY_FLAG } from './registry.ts'
import type { RegistryOptions } from './registry.ts'
import { compileFile, compileSchema } from './sources.ts'
import type { CodecOptions } from './sources.ts'

export type DecodingOptions = RegistryOptions &
  CodecOptions & {
    readonly decode?: true
    readonly raw?: true
  } & {
    readonly [P in Part as `${P}Format`]?: 'auto' | 'raw' | 'hex' | NumberFormat
  } & { readonly [P in Part as `${P}Schema` | `${P}Message`]?: string }

const PARTS = ['key', 'value'] as const
const PART_FLAGS = PARTS.flatMap((part) => [`${part}Format`, `${part}Schema`] as const)
const NOTES_MAX = 5
const SEARCH_AGAIN_MS = 10_000

/** Adds the flags of {@link DecodingOptions}. */
export function withDecoding(command: Command): Command {
  command
    .option(...REGISTRY_FLAG)
    .option(
      '--decode',
      'decode registry frames, integers and internal topics; the default with --schema-registry, and for text on a terminal',
    )
    .option('--proto-json', 'like --decode, with Protobuf in its standard JSON mapping')
    .addOption(
      new Option('--raw', 'decode nothing').conflicts([
        'decode',
        'protoJson',
        'schemaRegistry',
        ...PART_FLAGS,
      ]),
    )
  for (const part of PARTS) {
    command
      .addOption(
        new Option(`--${part}-format <format>`, `how ${part}s are written`)
          .choices(['auto', 'raw', 'hex', ...NUMBER_FORMATS])
          .conflicts(`${part}Schema`),
      )
      .option(`--${part}-schema <file>`, `decode ${part}s by this Avro, Protobuf or JSON Schema`)
      .option(`--${part}-message <name>`, 'the Protobuf message in that file; default: the first')
  }
  return command
}

/**
 * Returns null if the records stay as they are stored. A key or value that cannot be decoded stays so
 * too, with a note. If a flag asked for decoding, the command then fails at its end.
 *
 * @param cluster what `useClient` passes after the client
 * @param isWanted decode even without a registry or a flag: for a terminal, or for a filter
 * @throws UsageError
 */
export async function makeDecoder(
  options: DecodingOptions,
  client: ClusterClient,
  cluster: ChosenCluster,
  isWanted: boolean,
): Promise<RecordDecoder | null> {
  for (const part of PARTS) {
    if (options[`${part}Message`] !== undefined && options[`${part}Schema`] === undefined)
      throw new UsageError(`Cannot use --${part}-message without --${part}-schema`)
  }
  const decodes = options.decode ?? options.protoJson ?? false
  const isAsked =
    decodes ||
    options.schemaRegistry !== undefined ||
    PART_FLAGS.some((flag) => options[flag] !== undefined && options[flag] !== 'raw')
  // A script's properties may name a registry. That must not change the bytes that it reads.
  if (options.raw || !(isAsked || isWanted)) return null
  const registry = await namedRegistry(options, cluster).catch((error: unknown) => {
    // An application's own properties may name a registry that only its serializers understand.
    if (isAsked) throw error
    note((error as Error).message)
    return null
  })
  const isAutomatic = isWanted || decodes || registry !== null
  const readingOf = async (part: Part): Promise<Reading> => {
    const path = options[`${part}Schema`]
    if (path !== undefined) return compileFile(path, options[`${part}Message`], options)
    return options[`${part}Format`] ?? (isAutomatic ? 'auto' : 'raw')
  }
  const byId = registry?.byId.bind(registry) ?? onDemand(() => builtInRegistry(client, cluster))
  return new RecordDecoder({
    key: await readingOf('key'),
    value: await readingOf('value'),
    schemaById: async (id) => compileSchema(await byId(id), options),
    decoderOf: async (topic) =>
      topic.startsWith('__')
        ? (await import('#client/decoding/internal')).internalDecoder(topic)
        : null,
    nowMs: Date.now,
    onProblem: problemNoter(isAsked),
  })
}

/**
 * Looks for the registry only when a record needs it. Some time after a failure it looks again,
 * because another broker may serve by then.
 */
function onDemand(find: () => Promise<SchemaRegistry>): (id: SchemaId) => Promise<Schema> {
  let found: Promise<SchemaRegistry> | null = null
  let staleAtMs = Infinity
  return async (id) => {
    if (found === null || Date.now() > staleAtMs) [found, staleAtMs] = [find(), Infinity]
    try {
      return await (await found).byId(id)
    } catch (error) {
      staleAtMs = Math.min(staleAtMs, Date.now() + SEARCH_AGAIN_MS)
      throw error
    }
  }
}

/** Names the first record for each of the first few reasons. */
function problemNoter(isFailure: boolean): (problem: Problem) => void {
  const reasons = new Set<string>()
  return (problem) => {
    const { part, offset, reason } = problem
    if (reasons.size > NOTES_MAX || reasons.has(reason)) return
    if (isFailure) failPartly()
    if (reasons.add(reason).size > NOTES_MAX) return note('further records are not decoded either')
    const place = `offset ${offset} of ${partitionName(problem)}`
    note(oneLine(`the ${part} at ${place} is not decoded, nor others like it: ${reason}`))
  }
}
