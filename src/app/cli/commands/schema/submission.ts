/**
 * Defines the flags of `schema register` and `schema check`, resolves a schema file's references,
 * and submits the files that it imports before the file itself.
 */
import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { orAbsent } from '#client/registry'
import type { Draft, Reference, SchemaRegistry } from '#client/registry'
import { collect } from '../../collect.ts'
import { oneLine } from '../../output.ts'
import { readSchemaFile } from '../../schemas/files.ts'
import type { SchemaFile } from '../../schemas/files.ts'
import { withRegistry } from './use-registry.ts'
import type { SchemaOptions } from './use-registry.ts'

interface ReferenceFlag {
  readonly name: string
  readonly subject: string
  readonly version: number | 'latest'
}

export interface SubmissionOptions extends SchemaOptions {
  readonly type?: keyof typeof TYPES
  readonly reference?: readonly ReferenceFlag[]
  readonly importPath?: readonly string[]
  readonly normalize?: true
}

const TYPES = { avro: 'AVRO', protobuf: 'PROTOBUF', json: 'JSON' } as const

export function withSubmission(command: Command): Command {
  return withRegistry(
    command
      .addOption(
        new Option(
          '--type <type>',
          "the schema's format; default: by the file's extension or content",
        ).choices(Object.keys(TYPES)),
      )
      .option(
        '-r, --reference <name=subject[@version]>',
        'the schema for an Avro type, a $ref or an import; default version: the latest; repeatable',
        (text, earlier: readonly ReferenceFlag[] | undefined) => [
          ...(earlier ?? []),
          referenceArgument(text),
        ],
      )
      .option(
        '-I, --import-path <dir>',
        "where the imports of a .proto file are; default: the file's folder and this one; repeatable",
        collect,
      )
      .option('--normalize', 'ignore differences of spelling, such as the order of keys'),
  )
}

function referenceArgument(text: string): ReferenceFlag {
  const [, name, subject, version = 'latest'] =
    /^([^=]+)=(.+?)(?:@(\d{1,10}|latest))?$/.exec(text) ?? []
  if (name === undefined || subject === undefined)
    throw new InvalidArgumentError(
      'It must be such as shop.Address=address or shop.Address=address@2.',
    )
  return { name, subject, version: version === 'latest' ? version : Number(version) }
}

/** As `--reference` takes it. */
export function referenceFlagOf({ name, subject, version }: Reference): string {
  return `${name}=${subject}@${version < 0 ? 'latest' : version}`
}

/** Throws UsageError. */
export function readSubmission(
  path: string,
  { type, importPath, reference = [] }: SubmissionOptions,
): Promise<SchemaFile> {
  const given = new Set(reference.map(({ name }) => name))
  return readSchemaFile(path, { type: type && TYPES[type], folders: importPath, given })
}

export interface Submission {
  readonly subject: string
  readonly path: string
  readonly draft: Draft
  /** Imports that are neither a file nor a subject. The registry may know them, as it does `google/type/`. */
  readonly unknown: readonly string[]
  /** Imported files that the registry does not have as they are. The draft refers to the latest version, if any. */
  readonly pending: readonly string[]
}

/**
 * Submits each imported file and then the file itself. An import's subject is its name, as with
 * Confluent's serializers.
 *
 * @param submit resolves with the version that has the schema, or with null if there is none
 */
export async function submitWithImports(
  registry: SchemaRegistry,
  subject: string,
  main: SchemaFile,
  flags: readonly ReferenceFlag[],
  submit: (submission: Submission) => Promise<number | null>,
): Promise<void> {
  const given = new Map<string, Reference>()
  for (const flag of flags) {
    const { version } = await registry.version(flag.subject, flag.version)
    given.set(flag.name, { ...flag, version })
  }
  const versions = new Map<SchemaFile, number | null>()
  const visit = async (file: SchemaFile, ownSubject: string): Promise<number | null> => {
    const references: Reference[] = file.type === 'PROTOBUF' ? [] : [...given.values()]
    const [unknown, pending]: [string[], string[]] = [[], []]
    for (const [name, imported] of file.imports) {
      if (imported !== null && !versions.has(imported))
        versions.set(imported, await visit(imported, name))
      const submitted = imported && versions.get(imported)
      const reference = given.get(name) ?? (await referenceTo(registry, name, submitted ?? null))
      if (reference !== null) references.push(reference)
      if (imported !== null && submitted === null) pending.push(name)
      else if (reference === null) unknown.push(name)
    }
    const draft = { schemaType: file.type, schema: file.text, references }
    return submit({ subject: ownSubject, path: file.path, draft, unknown, pending })
  }
  await visit(main, subject)
}

/** @param known null for the latest version, if the subject exists */
async function referenceTo(
  registry: SchemaRegistry,
  name: string,
  known: number | null,
): Promise<Reference | null> {
  // A user with permissions on some topics may not see whether such a subject exists.
  const version = known ?? (await orAbsent(registry.version(name, 'latest'), [403, 404]))?.version
  return version === undefined ? null : { name, subject: name, version }
}

export function adviceOnImports({ unknown }: Submission): string[] {
  return unknown.map(
    (name) =>
      `The import ${name} is neither a file nor a subject. Name its folder with --import-path, or its subject with --reference.`,
  )
}

/** A heading with one reason a line. */
export function withReasons(heading: string, reasons: readonly string[]): string {
  return [heading, ...reasons].map(oneLine).join('\n  ')
}
