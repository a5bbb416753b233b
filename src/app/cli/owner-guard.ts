/**
 * Keeps commands from changing the topics and groups of replicated logs and job queues, unless
 * `--force` is given.
 */
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { checkOwners, OwnedError } from '#client/admin'
import type { PlannedChange } from '#client/admin'
import { note } from './command-kit.ts'
import { oneLine } from './output.ts'

export interface ForceOptions {
  readonly force?: true
  /** Kafka's scripts know no owners, and have no way to force a change. */
  readonly isKafkaScript?: boolean
}

export function withForce(command: Command): Command {
  return command.option('--force', 'even if it would break a replicated log or a job queue')
}

/** Call it before the question and the dry run. Throws OwnedError, and the client's errors. */
export async function guardOwners(
  client: ClusterClient,
  { force, isKafkaScript }: ForceOptions,
  changes: readonly PlannedChange[],
): Promise<void> {
  if (force || isKafkaScript) return
  await checkOwners(client, changes).catch((error: unknown) => {
    if (!(error instanceof OwnedError)) throw error
    throw new OwnedError(`${error.message}. --force overrides this`)
  })
}

/** For a preview without `--execute`, which only says that the execution would need `--force`. */
export async function noteOwners(...args: Parameters<typeof guardOwners>): Promise<void> {
  await guardOwners(...args).catch((error: unknown) => {
    if (!(error instanceof OwnedError)) throw error
    note(oneLine(`--execute would be refused: ${error.message}`))
  })
}
