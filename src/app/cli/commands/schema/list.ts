/** `schema list`: lists the subjects, or the versions of one subject. */

import type { Command } from 'commander'
import { listSubjects, readSubject } from '#client/registry'
import type { SchemaRegistry, SubjectSummary, Version } from '#client/registry'
import { examples, printJson, printTable } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import type { Column } from '../../text/table.ts'
import { referenceFlagOf } from './submission.ts'
import { useRegistry, withRegistry } from './use-registry.ts'
import type { SchemaOptions } from './use-registry.ts'

interface ListOptions extends SchemaOptions {
  readonly prefix?: string
  readonly deleted?: true
}

export function register(schema: Command): void {
  const command = schema
    .command('list')
    .alias('ls')
    .description('List the subjects, or the versions of one')
    .argument('[subject]', 'list its versions')
    .option('--prefix <text>', 'only subjects that begin with this')
    .option('--deleted', 'also what is soft-deleted')
  withRegistry(command)
    .addHelpText(
      'after',
      examples(
        'highwater schema list',
        'highwater schema list orders-value --deleted',
        "highwater schema list --schema-registry https://registry:8081 --format json | jq -r '.subjects[].subject'",
      ),
    )
    .action((subject: string | undefined, options: ListOptions) =>
      useRegistry(options, subject, (registry) =>
        subject === undefined
          ? printSubjects(registry, options)
          : printVersions(registry, subject, options),
      ),
    )
}

async function printSubjects(
  registry: SchemaRegistry,
  { prefix, deleted, format }: ListOptions,
): Promise<void> {
  const subjects = await listSubjects(registry, { subjectPrefix: prefix, deleted })
  if (format === 'json') return printJson({ subjects })
  const deletedColumn: Column<SubjectSummary> = {
    title: 'deleted',
    align: 'right',
    cell: (it) => it.deletedVersions.length,
  }
  await printTable<SubjectSummary>(
    [
      { title: 'subject', cell: (it) => it.subject },
      { title: 'type', cell: (it) => it.schemaType },
      { title: 'versions', align: 'right', cell: (it) => it.versions.length },
      ...(deleted ? [deletedColumn] : []),
      { title: 'latest', align: 'right', cell: (it) => it.versions.at(-1) },
      { title: 'id', align: 'right', cell: (it) => it.id },
      { title: 'level', cell: (it) => it.level },
    ],
    subjects,
  )
}

async function printVersions(
  registry: SchemaRegistry,
  subject: string,
  { prefix, deleted, format }: ListOptions,
): Promise<void> {
  if (prefix !== undefined) throw new UsageError('Cannot use --prefix with a subject')
  const versions = await readSubject(registry, subject, deleted)
  if (format === 'json') return printJson({ versions })
  const deletedColumn: Column<Version> = {
    title: 'deleted',
    cell: (it) => (it.deleted ? 'yes' : 'no'),
  }
  await printTable<Version>(
    [
      { title: 'version', align: 'right', cell: (it) => it.version },
      { title: 'id', align: 'right', cell: (it) => it.id },
      { title: 'type', cell: (it) => it.schemaType },
      ...(deleted ? [deletedColumn] : []),
      { title: 'guid', cell: (it) => it.guid },
      { title: 'references', cell: (it) => it.references.map(referenceFlagOf).join(',') },
    ],
    versions,
  )
}
