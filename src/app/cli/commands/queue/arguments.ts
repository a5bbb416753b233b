/**
 * Helpers of the `queue` subcommands: they parse the queue's name and the ids of dead letters (or
 * `--all`), and run a command with a `QueueAdmin` for that queue.
 */
import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { checkQueueExists, layoutOf, QueueAdmin, QueueError } from '#libraries/queue'
import type { QueueLayout } from '#libraries/queue'
import { failPartly, note, runCommand } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { previewPermissions } from '../../preview.ts'

export interface ChoiceOptions {
  readonly all?: true
}

/** Adds the argument `<queue>`, which reaches the action as a {@link QueueLayout}. */
export function withQueue(command: Command): Command {
  return command.argument('<queue>', 'the name of the queue', (name): QueueLayout => {
    try {
      return layoutOf(name)
    } catch (error) {
      throw error instanceof QueueError ? new InvalidArgumentError(`${error.message}.`) : error
    }
  })
}

/** Runs a command on a queue that must exist. */
export function runOnQueue(
  options: CommonOptions & { readonly dryRun?: boolean },
  layout: QueueLayout,
  work: (admin: QueueAdmin) => Promise<void>,
): Promise<void> {
  return runCommand(options, async (client) => {
    await checkQueueExists(client, layout)
    // Each change of a queue is written to its shared state.
    if (options.dryRun)
      await previewPermissions(client, `change queue '${layout.name}'`, {
        topics: [[layout.state], 'WRITE'],
      })
    await withAdmin(client, layout, work)
  })
}

export async function withAdmin<T>(
  client: ClusterClient,
  layout: QueueLayout,
  work: (admin: QueueAdmin) => Promise<T>,
): Promise<T> {
  const admin = new QueueAdmin(client, layout)
  try {
    return await work(admin)
  } finally {
    await admin.close()
  }
}

/** Adds the arguments `<queue> [id...]`, and `--all`. */
export function withChoice(command: Command): Command {
  return withQueue(command)
    .argument('[id...]', "the jobs' ids, as 'highwater queue dead' lists them")
    .option('--all', 'all dead letters of the queue')
}

/** Returns null for all. No ids never mean all, because a script's list may be empty. */
export function chosenIds(ids: readonly string[], { all }: ChoiceOptions): string[] | null {
  if (all && ids.length === 0) return null
  if (!all && ids.length > 0) return [...new Set(ids)]
  throw new UsageError('Cannot choose dead letters: give either their ids or --all')
}

/** Makes the command fail if there are any such ids. */
export function noteNotFound({ name }: QueueLayout, ids: readonly string[]): void {
  for (const id of ids) {
    note(oneLine(`Cannot find a dead letter with the id '${id}' in queue '${name}'`))
    failPartly()
  }
}
