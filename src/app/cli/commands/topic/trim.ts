/**
 * `topic trim`: previews the deletion of a topic's oldest records, and deletes with `--execute`.
 */

import type { Command } from 'commander'
import { errorCodes, errorName } from '#kafka/protocol'
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import {
  deletesRecords,
  explainTrimError,
  planTrim,
  previewTrim,
  trim,
  trimmedText,
} from '#client/admin'
import type { Cut } from '#client/admin'
import {
  examples,
  failPartly,
  note,
  noteTimes,
  partitionsArgument,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { askFirst, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { oneLine } from '../../output.ts'
import { guardOwners, noteOwners, withForce } from '../../owner-guard.ts'
import type { ForceOptions } from '../../owner-guard.ts'
import { OFFSET_HELP, parseOffsetSpec } from '../../text/offset-spec.ts'

interface TrimOptions extends CommonOptions, Omit<ConfirmOptions, 'format'>, ForceOptions {
  readonly before: string
  readonly partitions?: readonly number[]
  readonly execute?: true
}

export function register(topic: Command): void {
  const command = withCommon(
    topic
      .command('trim')
      .alias('delete-records')
      .description(
        'Delete the records before an offset; only shows what it would do, unless --execute',
      )
      .argument('<topic>', 'the topic to trim'),
  )
    .requiredOption('-o, --before <offset>', OFFSET_HELP)
    .option('-p, --partitions <numbers>', 'such as 0,3,5-7; default: all', partitionsArgument)
    .option('--execute', 'do it; it cannot be undone')
  withForce(withConfirmation(command))
    .addHelpText(
      'after',
      examples(
        'highwater topic trim orders --before -7d                what a week would leave',
        'highwater topic trim orders --before 1000 -p 0 --execute',
        'highwater topic trim orders --before end --execute       all that is there now',
      ),
    )
    .action((name: string, options: TrimOptions) =>
      runCommand(options, (client) => run(client, name, options)),
    )
}

async function run(client: ClusterClient, topic: string, options: TrimOptions): Promise<void> {
  const spec = parseOffsetSpec(options.before, Date.now())
  noteTimes(options.before, [spec])
  const cuts = await planTrim(client, topic, options.partitions ?? null, spec, note)
  const executes = options.execute === true && !options.dryRun
  const { plan, refusal, effects = [] } = await checkLog(client, topic, cuts, options)
  if (options.execute && cuts.some(deletesRecords))
    await guardOwners(client, options, [{ action: 'trim', topic, refusal }])
  else if (!refusal && cuts.some(deletesRecords))
    await noteOwners(client, options, [{ action: 'trim', topic, refusal }])
  if (executes) {
    await askFirst(options, () => ({
      question: 'Delete the records?',
      lines: cuts.some(deletesRecords)
        ? [`Would delete ${trimmedText(cuts)} of topic '${topic}'`, ...effects]
        : [],
    }))
  }
  let answers = executes ? await trim(client, cuts) : await previewTrim(client, topic, cuts)
  // Scripts count records with a bare preview, also as users who may not delete them.
  const isOnlyLooking =
    !options.execute &&
    !options.dryRun &&
    answers.some(({ errorCode }) => errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED)
  if (isOnlyLooking) {
    note(oneLine(`this user lacks DELETE on topic '${topic}'`))
    answers = answers.map((it) => ({ ...it, errorCode: 0 }))
  }
  const results = answers.map(({ errorCode, ...cut }) => ({
    ...cut,
    error: errorCode === 0 ? null : errorName(errorCode),
  }))
  if (results.some(({ error }) => error !== null)) failPartly()
  if (options.format === 'json')
    return printJson({ topic, executed: executes, partitions: results, ...(plan && { log: plan }) })
  await printTable(
    [
      { title: 'partition', align: 'right', cell: ({ partition }) => partition },
      { title: 'start', align: 'right', cell: ({ start }) => start },
      { title: 'end', align: 'right', cell: ({ end }) => end },
      { title: 'new start', align: 'right', cell: ({ newStart }) => newStart },
      { title: 'offsets', align: 'right', cell: ({ start, newStart }) => newStart - start },
      { title: 'error', cell: ({ error }) => error },
    ],
    results,
  )
  for (const errorCode of new Set(answers.map((it) => it.errorCode))) {
    const explanation = explainTrimError(errorCode)
    if (explanation !== null) note(`${errorName(errorCode)}: ${explanation}`)
  }
  if (results.every(({ error }) => error === null))
    for (const effect of effects) note(oneLine(effect))
  if (refusal && !options.force)
    note(oneLine(`this needs --force, and the log may never open again: ${refusal}`))
  if (options.dryRun) note('nothing was deleted (--dry-run)')
  else if (!executes) {
    const isRefused = isOnlyLooking || results.some(({ error }) => error !== null)
    note(
      `nothing was deleted${isRefused ? ', and --execute would fail' : ': add --execute to do it'}`,
    )
  }
}

/** What the cuts do to a replicated log, if the topic has the records of one. */
async function checkLog(client: ClusterClient, topic: string, cuts: Cut[], options: TrimOptions) {
  // A forced trim looks for no owner, so that nothing can hold it up.
  const isForced = options.force && options.execute && !options.dryRun
  if (isForced || options.isKafkaScript || !cuts.some(deletesRecords)) return {}
  const { effectsOf, planTopicTrim } = await import('#libraries/replicated-log/inspect')
  const { plan, refusal } = (await nullOnError(planTopicTrim(client, topic, cuts), () => {})) ?? {}
  return { plan, refusal, effects: plan ? effectsOf(plan) : [] }
}
