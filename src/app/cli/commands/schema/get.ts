import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import type { SchemaId } from '#client/decoding'
import type { Draft, SchemaRegistry } from '#client/registry'
import { examples, note, printJson, printText } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { indentJson } from '../../text/indent-json.ts'
import { referenceFlagOf } from './submission.ts'
import { useRegistry, versionArgument, withRegistry } from './use-registry.ts'
import type { SchemaOptions } from './use-registry.ts'

interface GetOptions extends SchemaOptions {
  readonly id?: SchemaId
  readonly deleted?: true
}

export function register(schema: Command): void {
  const command = schema
    .command('get')
    .description('Print a schema as a file that can be registered again')
    .argument('[subject]', 'unless --id is given')
    .argument('[version]', 'default: the latest', versionArgument)
    .option('--id <id>', 'the id or the GUID that a record names', idArgument)
    .option('--deleted', 'also find a version that is soft-deleted')
  withRegistry(command)
    .addHelpText(
      'after',
      examples(
        'highwater schema get orders-value > order.avsc',
        'diff <(highwater schema get orders-value 1) <(highwater schema get orders-value 2)',
        'highwater schema get --id 17 --format json',
      ),
    )
    .action(
      (subject: string | undefined, version: number | 'latest' | undefined, options: GetOptions) =>
        useRegistry(options, subject, async (registry) =>
          print(await find(registry, subject, version, options), options),
        ),
    )
}

function idArgument(text: string): SchemaId {
  if (/^\d{1,10}$/.test(text)) return Number(text)
  if (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)) return text.toLowerCase()
  throw new InvalidArgumentError('It must be a whole number, or a GUID with its dashes.')
}

async function find(
  registry: SchemaRegistry,
  subject: string | undefined,
  version: number | 'latest' | undefined,
  { id, deleted }: GetOptions,
): Promise<Draft> {
  if (id === undefined && subject !== undefined)
    return registry.version(subject, version ?? 'latest', { deleted })
  if (id === undefined || subject !== undefined)
    throw new UsageError('Cannot get a schema: name either a subject or --id')
  return { ...(typeof id === 'number' && { id }), ...(await registry.content(id)) }
}

function print(found: Draft, { format }: GetOptions): void {
  if (format === 'json') return printJson(found)
  const { schemaType, schema, references } = found
  // A carriage return would be printed as an escape.
  printText(schemaType === 'PROTOBUF' ? schema.replaceAll(/\r\n?/g, '\n') : indentJson(schema))
  const flags = references.map((it) => `--reference ${referenceFlagOf(it)}`)
  if (flags.length > 0) note(oneLine(`to register it again, add ${flags.join(' ')}`))
}
