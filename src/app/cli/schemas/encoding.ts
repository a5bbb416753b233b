/** The flags with which `produce` encodes keys and values, and the encoders that they ask for. */
import { Option } from 'commander'
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { encodeNumber, isJson, NUMBER_FORMATS, writeFrame } from '#client/decoding'
import type { Codec, NumberFormat, Part, Schema } from '#client/decoding'
import type { SchemaRegistry } from '#client/registry'
import { countArgument } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import type { Encoder, Encoders } from '../input/encode.ts'
import type { ChosenCluster } from '../profile.ts'
import { openRegistry, REGISTRY_FLAG } from './registry.ts'
import type { RegistryOptions } from './registry.ts'
import { compileFile, compileSchema, withMessage } from './sources.ts'
import type { CodecOptions } from './sources.ts'

export type EncodingOptions = RegistryOptions &
  CodecOptions & {
    readonly [P in Part as `${P}Format`]?: NumberFormat
  } & { readonly [P in Part as `${P}SchemaId`]?: number } & {
    readonly [P in Part as `${P}Schema` | `${P}Subject` | `${P}Message`]?: string
  }

/** Adds the flags of {@link EncodingOptions}. */
export function withEncoding(command: Command): Command {
  command
    .option(...REGISTRY_FLAG)
    .option(
      '--proto-json',
      'read a Protobuf Struct only in the standard JSON mapping, never as consume shows it',
    )
  for (const part of ['key', 'value']) {
    const bySchema = [`${part}SchemaId`, `${part}Schema`]
    command
      .addOption(
        new Option(`--${part}-format <format>`, `write ${part}s as Kafka's serializers do`)
          .choices(NUMBER_FORMATS)
          .conflicts([`${part}Subject`, ...bySchema]),
      )
      .addOption(
        new Option(
          `--${part}-subject <subject>`,
          `${part}s are JSON; encode them by this subject's latest schema`,
        ).conflicts(bySchema),
      )
      .option(`--${part}-schema-id <id>`, 'the same, by the schema with this id', countArgument(1))
      .option(
        `--${part}-schema <file>`,
        `the same, without a registry; in a frame only with --${part}-schema-id`,
      )
      .option(`--${part}-message <name>`, 'the message of a Protobuf schema; default: the first')
  }
  return command
}

/** Fetches and compiles the schemas. Rejects with UsageError or RegistryError. */
export async function makeEncoders(
  options: EncodingOptions,
  client: ClusterClient,
  cluster: ChosenCluster,
): Promise<Encoders> {
  let opening: Promise<SchemaRegistry> | undefined
  const registry = (): Promise<SchemaRegistry> =>
    (opening ??= openRegistry(options, client, cluster))
  return {
    key: await encoderOf('key', options, registry),
    value: await encoderOf('value', options, registry),
  }
}

async function encoderOf(
  part: Part,
  options: EncodingOptions,
  registry: () => Promise<SchemaRegistry>,
): Promise<Encoder | null> {
  const format = options[`${part}Format`]
  const subject = options[`${part}Subject`]
  const id = options[`${part}SchemaId`]
  const path = options[`${part}Schema`]
  const message = options[`${part}Message`]
  const ofRegistry = async (found: { id: number; schema: Schema }): Promise<Encoder> => {
    try {
      const { codec } = await compileSchema(withMessage(found.schema, message), options)
      return schemaEncoder(part, codec, found.id)
    } catch (error) {
      throw new UsageError(`Cannot use schema ${found.id}: ${(error as Error).message}`)
    }
  }
  if (path !== undefined)
    return schemaEncoder(part, (await compileFile(path, message, options)).codec, id)
  if (subject !== undefined) return ofRegistry(await (await registry()).latest(subject))
  if (id !== undefined) return ofRegistry({ id, schema: await (await registry()).byId(id) })
  if (message !== undefined) throw new UsageError(`Cannot use --${part}-message without a schema`)
  // JSON has a UUID or NaN in quotes.
  return format ? (text) => encodeNumber(format, text.replace(/^"(.*)"$/, '$1')) : null
}

/** @param id of the frame. Without one, the data is written plain. */
function schemaEncoder(part: Part, codec: Codec, id: number | undefined): Encoder {
  const encode: Encoder = (json) => {
    try {
      const bytes = codec.encode(json, id !== undefined)
      return id === undefined ? bytes : writeFrame(id, bytes)
    } catch (error) {
      if (isJson(json)) throw error
    }
    throw new Error(`found ${JSON.stringify(json.slice(0, 40))}, wanted JSON`)
  }
  if (part === 'value') return Object.assign(encode, { typeOfField: codec.typeOfField })
  // A key that is a string comes without quotes from `--key`, `--key-delimiter` and `--key-field`.
  return (text) => {
    if (!isJson(text) && !/^\s*[{["]/.test(text)) return encode(JSON.stringify(text))
    try {
      return encode(text)
    } catch (error) {
      if (/^\s*[{["]/.test(text)) throw error
      return encode(JSON.stringify(text))
    }
  }
}
