/** `topic delete`: deletes topics with all their records. */

import type { Command } from 'commander'
import { counted } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { checkTopicPermissions, deleteTopics, describeConfigs, topicLosses } from '#client/admin'
import { afterDeletion, gatherBackup } from '#operations/doctor'
import { examples, note, noteMissing, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { printOutcomes } from '../../outcomes.ts'
import { oneLine } from '../../output.ts'
import { guardOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { noteRefusal } from '../../preview.ts'

interface DeleteOptions extends CommonOptions, ConfirmOptions, ForceOptions {
  readonly ifExists?: true
}

/** An HTTP port that a firewall hides must not hold up the question for long. */
const FIND_TIMEOUT_MS = 2_000

export function register(topic: Command): void {
  const command = withCommon(
    topic
      .command('delete')
      .alias('rm')
      .description('Delete topics with all their records')
      .argument('<topic...>', 'the topics to delete'),
  )
  withForce(withConfirmation(command))
    .option('--if-exists', 'a missing topic is no failure')
    .addHelpText(
      'after',
      "\nThe question and --dry-run say whether 'highwater backup restore --topic' could bring a topic back.",
    )
    .addHelpText(
      'after',
      examples(
        'highwater topic delete orders --dry-run',
        'highwater topic delete a b c --if-exists --yes',
      ),
    )
    .action((names: string[], options: DeleteOptions) =>
      runCommand(options, (client) => remove(client, [...new Set(names)], options)),
    )
}

async function remove(
  client: ClusterClient,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  const { format, ifExists } = options
  await guardOwners(
    client,
    options,
    names.map((topic) => ({ action: 'delete', topic })),
  )
  if (!(await confirmed(options, () => lossOf(client, names, options)))) return
  const topics = names.map((name) => ({ name }))
  const responses = await deleteTopics(await client.controller(), topics)
  const outcomes = responses.map(({ name, errorCode, errorMessage }) => {
    const isMissing = errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION && ifExists
    return {
      name: name ?? '',
      errorCode: isMissing ? 0 : errorCode,
      errorMessage,
      action: `delete topic '${name ?? ''}'`,
      done: isMissing ? `There is no topic '${name ?? ''}'` : `Deleted topic '${name ?? ''}'`,
      details: { deleted: !isMissing },
    }
  })
  printOutcomes(format, 'topics', outcomes)
}

async function lossOf(
  client: ClusterClient,
  names: readonly string[],
  { dryRun, ifExists }: DeleteOptions,
): Promise<Destruction> {
  const { topics } = await client.metadata(names)
  const existing = topics.filter(({ partitions }) => partitions.length > 0)
  const missing = topics.filter(({ partitions }) => partitions.length === 0)
  const hidden: string[] = []
  // Without a dry run, the deletion itself tells of the others.
  for (const { name, errorCode } of dryRun ? missing : []) {
    if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION && ifExists) continue
    if (errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED) hidden.push(name ?? '')
    else noteMissing(new KafkaError(errorCode, `delete topic '${name ?? ''}'`))
  }
  const previewed = [...existing.map(({ name }) => name ?? ''), ...hidden]
  if (dryRun && previewed.length > 0) await previewDeletion(client, previewed)
  const [losses, { backup, unarchived }] = await Promise.all([
    topicLosses(client, existing),
    gatherBackup(
      client,
      existing.map(({ name }) => name ?? ''),
      null,
      Math.min(client.timeoutMs, FIND_TIMEOUT_MS),
    ),
  ])
  const ids = new Map(existing.map(({ name, topicId }) => [name, topicId]))
  const unarchivedOf = new Map(unarchived.map((it) => [it.topic, it]))
  const restoreOf = (name: string): string =>
    afterDeletion(backup, ids.get(name) ?? '', unarchivedOf.get(name))
  return {
    question: `Delete ${counted(losses.length, 'topic')}?`,
    lines: [
      ...losses.map(({ sentence, facts }) => `${sentence}. ${restoreOf(facts.name)}`),
      ...hidden.map(
        (name) => `Would delete topic '${name}', if it exists. This user may not describe it`,
      ),
    ],
    details: { topics: losses.map(({ facts }) => facts) },
  }
}

async function previewDeletion(client: ClusterClient, names: readonly string[]): Promise<void> {
  // DELETE on the cluster is enough too, and it is not among the operations that a broker lists (KIP-430).
  await nullOnError(checkTopicPermissions(client, 'delete', names, ['DELETE']), ({ message }) =>
    note(
      oneLine(
        `the deletion may need DELETE on the cluster, which a dry run cannot check: ${message}`,
      ),
    ),
  )
  const { controllerId } = await client.metadata([])
  const broker = { kind: 'broker', name: String(controllerId) } as const
  const settings = await nullOnError(describeConfigs(client, broker), () => {})
  if (settings?.find(({ name }) => name === 'delete.topic.enable')?.value === 'false')
    noteRefusal(errorCodes.TOPIC_DELETION_DISABLED, 'delete topics', 'delete.topic.enable is false')
}
