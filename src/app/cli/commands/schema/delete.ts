/** `schema delete`: deletes one version or all versions of a subject. */

import type { Command } from 'commander'
import { counted, someOf } from '#foundation/base'
import { orAbsent, RegistryError } from '#client/registry'
import type { SchemaRegistry } from '#client/registry'
import { examples, note, noteMissing, printJson, printText } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { oneLine } from '../../output.ts'
import { useRegistry, versionArgument, withRegistry } from './use-registry.ts'
import type { SchemaOptions } from './use-registry.ts'

type DeleteOptions = SchemaOptions & ConfirmOptions & { readonly permanent?: true }

export function register(schema: Command): void {
  const command = schema
    .command('delete')
    .description(
      'Take a version, or all versions, out of a subject; their records can still be read',
    )
    .argument('<subject>', 'the subject')
    .argument('[version]', 'a number, or latest; default: all', versionArgument)
    .option(
      '--permanent',
      'also forget the schemas, deleted or not, so that their records cannot be read',
    )
  withConfirmation(withRegistry(command))
    .addHelpText(
      'after',
      examples(
        'highwater schema delete orders-value 3',
        'highwater schema delete orders-value --permanent --dry-run',
      ),
    )
    .action((subject: string, version: number | 'latest' | undefined, options: DeleteOptions) =>
      useRegistry(options, subject, (registry) => remove(registry, subject, version, options)),
    )
}

async function remove(
  registry: SchemaRegistry,
  subject: string,
  given: number | 'latest' | undefined,
  options: DeleteOptions,
): Promise<void> {
  const isPermanent = options.permanent === true
  const flags = { deleted: isPermanent }
  // The number keeps a second request from deleting another "latest".
  const version =
    given === undefined ? null : (await registry.version(subject, given, flags)).version
  const versions = version === null ? await registry.versionNumbers(subject, flags) : [version]
  const which =
    version === null
      ? `${counted(versions.length, 'version')} (${someOf(versions)})`
      : `version ${version}`
  const what = `${which} of subject '${subject}'${isPermanent ? ' permanently' : ''}`
  const effect = isPermanent
    ? 'cannot be read afterwards, unless another subject has their schema'
    : 'can still be read'
  const loss = {
    question: 'Delete?',
    lines: [`Would delete ${what}. Records ${effect}`],
    details: { subject, versions },
  }
  if (options.dryRun) {
    await previewDeletion(registry, subject, versions).catch((error: unknown) => {
      if (!(error instanceof RegistryError)) throw error
      note(oneLine(`not all was checked: ${error.message}`))
    })
  }
  if (!(await confirmed(options, () => loss))) return
  if (isPermanent) await removeForGood(registry, subject, version)
  else await registry.delete(subject, version)
  if (options.format === 'json') printJson({ subject, versions, isPermanent })
  else printText(oneLine(`Deleted ${what}`))
}

/** A registry demands a soft deletion first, and answers 404 if that was done before. */
async function removeForGood(
  registry: SchemaRegistry,
  subject: string,
  version: number | null,
): Promise<void> {
  await orAbsent(registry.delete(subject, version))
  try {
    await registry.delete(subject, version, true)
  } catch (error) {
    if (error instanceof RegistryError) error.message += '\nIt is soft-deleted.'
    throw error
  }
}

/** Notes why the registry would refuse. */
async function previewDeletion(
  registry: SchemaRegistry,
  subject: string,
  versions: readonly number[],
): Promise<void> {
  const refuse = (reason: string): void =>
    noteMissing(new Error(`Cannot delete from subject '${subject}': ${reason}`))
  const mode = (await registry.mode(subject)) ?? (await registry.mode(null))
  if (mode?.startsWith('READONLY') === true) refuse(`its mode is ${mode}`)
  // A version that goes too is no obstacle.
  const leavingIds = new Set<number>()
  for (const version of versions.toSorted((a, b) => b - a)) {
    const ids = (await registry.referrerIds(subject, version)).filter((it) => !leavingIds.has(it))
    leavingIds.add((await registry.version(subject, version, { deleted: true })).id)
    if (ids.length > 0) refuse(`the schemas ${someOf(ids)} refer to version ${version}`)
  }
}
