/**
 * Adds the options of all `schema` subcommands, and runs a subcommand against the registry that
 * they choose. Suggests the nearest name for an unknown subject.
 */
import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import { nearestName } from '#client/admin'
import { REFUSALS, RegistryError } from '#client/registry'
import type { SchemaRegistry } from '#client/registry'
import { tellingFailure, useClient, withCommon } from '../../command-kit.ts'
import type { FormatOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { openRegistry, REGISTRY_FLAG } from '../../schemas/registry.ts'
import type { RegistryOptions } from '../../schemas/registry.ts'

export type SchemaOptions = RegistryOptions & FormatOptions

export function withRegistry(command: Command): Command {
  return withCommon(command.option(...REGISTRY_FLAG))
}

/** Asks the cluster only if no registry is named. Its client is closed before this resolves. */
export function chooseRegistry(options: RegistryOptions): Promise<SchemaRegistry> {
  return useClient(options, (client, cluster) => openRegistry(options, client, cluster))
}

/** Like `runCommand`. If the registry does not know `subject`, it names the one that was probably meant. */
export function useRegistry(
  options: SchemaOptions,
  subject: string | undefined,
  body: (registry: SchemaRegistry) => Promise<void>,
): Promise<void> {
  return tellingFailure(options, async () => {
    const registry = await chooseRegistry(options)
    try {
      await body(registry)
    } catch (error) {
      if (subject && error instanceof RegistryError && error.errorCode === REFUSALS.noSubject)
        error.message += await suggestion(registry, subject)
      throw error
    }
  })
}

/** A line to append to a message about an unknown subject, or nothing. */
export async function suggestion(registry: SchemaRegistry, subject: string): Promise<string> {
  // The first error is the one to tell.
  const known = await registry.subjects().catch((): string[] => [])
  const near = known.find((it) => it === `${subject}-value`) ?? nearestName(subject, known)
  return near === null ? '' : `\n${oneLine(`Did you mean subject '${near}', not '${subject}'?`)}`
}

export function versionArgument(text: string): number | 'latest' {
  if (text === 'latest') return text
  if (/^[1-9]\d{0,9}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('It must be a whole number from 1 on, or latest.')
}
