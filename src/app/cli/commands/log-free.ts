/**
 * `log remove-reader` and `log trim`, which free a log's disk space. They also work on a full disk.
 */
import type { Command } from 'commander'
import { counted, someOf } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { LogError } from '#storage/log'
import { operateDirectory } from '#libraries/embedded-log/description'
import { findLog, operateLog } from '#libraries/replicated-log/inspect'
import { effectsOf, planLogTrim } from '#libraries/state-machine/description'
import type { OperatedLog } from '#libraries/state-machine/description'
import {
  examples,
  note,
  printJson,
  printText,
  tellingFailure,
  useClient,
  withCommon,
} from '../command-kit.ts'
import type { CommonOptions } from '../command-kit.ts'
import { confirmed, withConfirmation } from '../confirm.ts'
import type { ConfirmOptions } from '../confirm.ts'
import { oneLine } from '../output.ts'
import { previewPermissions } from '../preview.ts'
import { directoryOf, LOG_HELP, offsetArgument, refuseRoot } from './log-argument.ts'

type Options = CommonOptions & ConfirmOptions
type TrimOptions = Options & { readonly before?: number; readonly force?: true }

const HELP =
  "\nIt works on a full disk. Stop an embedded log's program first, except for a dry run.\n"

export function registerRemoveReader(parent: Command): void {
  const command = parent
    .command('remove-reader')
    .description('Remove a named reader, so that the log no longer keeps changes for it')
    .argument('<log>', LOG_HELP)
    .argument('<reader>', 'its name')
  withConfirmation(withCommon(command))
    .addHelpText(
      'after',
      HELP +
        examples(
          'highwater log remove-reader shop mailer --dry-run',
          'highwater log remove-reader ./shop mailer',
        ),
    )
    .action((name: string, reader: string, options: Options) =>
      operate(name, options, [[`${name}.meta`], 'WRITE'], (log) =>
        removeReader(log, name, reader, options),
      ),
    )
}

export function registerTrim(parent: Command): void {
  const command = parent
    .command('trim')
    .description(
      "Delete the changes before a log's older snapshot, even if a reader or keepChangesMs holds them",
    )
    .argument('<log>', LOG_HELP)
    .option(
      '-o, --before <offset>',
      'the first offset to keep (default: as far as allowed)',
      offsetArgument,
    )
    .option(
      '--force',
      'up to the newest snapshot, also in a dispute; in a log without one, up to --before',
    )
  withConfirmation(withCommon(command))
    .addHelpText(
      'after',
      HELP +
        examples('highwater log trim shop --dry-run', 'highwater log trim ./shop --before 1200'),
    )
    .action((name: string, options: TrimOptions) =>
      operate(name, options, [[name], 'DELETE'], (log) => trim(log, name, options)),
    )
}

function operate(
  name: string,
  options: Options,
  needs: readonly [topics: string[], permission: 'WRITE' | 'DELETE'],
  work: (log: OperatedLog) => Promise<void>,
): Promise<void> {
  return tellingFailure(options, () => {
    const path = directoryOf(name)
    if (path === null) {
      return useClient(options, async (client) => {
        await findLog(client, name)
        if (options.dryRun)
          await previewPermissions(client, `change log '${name}'`, { topics: needs })
        await operateLog(client, name, work)
      })
    }
    const isDryRun = options.dryRun === true
    if (!isDryRun) refuseRoot(path)
    const onEvent = ({ message }: { message: string }): void => note(oneLine(message))
    return operateDirectory(path, { io: nodeIo(), onEvent, isDryRun }, work)
  })
}

async function removeReader(
  log: OperatedLog,
  name: string,
  reader: string,
  options: Options,
): Promise<void> {
  const what = `the reader '${reader}' of log '${name}'`
  const found = log.readers.find((it) => it.name === reader)
  if (found === undefined) {
    const known = someOf(log.readers.map((it) => it.name)) || 'none'
    throw new LogError('NOT_FOUND', `Cannot find ${what}. Its readers: ${known}`)
  }
  const line = `Would remove ${what}, so that the log may delete the ${counted(found.lag, 'record')} that it has not read`
  if (!(await confirmed(options, () => ({ question: 'Remove it?', lines: [line] })))) return
  await log.removeReader(reader)
  if (options.format === 'json') printJson({ log: name, reader, isRemoved: true })
  else
    printText(
      oneLine(
        `Removed ${what}. The log is trimmed after its next snapshot, or when its disk is full`,
      ),
    )
}

async function trim(log: OperatedLog, name: string, options: TrimOptions): Promise<void> {
  const plan = await planLogTrim(log, options.before ?? null, options.force)
  const { refusal, ...details } = plan
  if (refusal !== null) {
    const message = `Cannot trim log '${name}': ${refusal}. --force goes up to the newest snapshot. In a log without one it goes up to --before, and a state machine then never opens again`
    throw new LogError('INVALID', message)
  }
  const { start, newStart } = plan
  const what = `${counted(newStart - start, 'record')} of log '${name}', before offset ${newStart}`
  const lines = [`Would delete ${what}`, ...effectsOf(plan)]
  if (!(await confirmed(options, () => ({ question: 'Delete them?', lines, details })))) return
  await log.trim(newStart)
  if (options.format === 'json') printJson({ log: name, executed: true, ...details })
  else printText([`Deleted ${what}`, ...effectsOf(plan)].map(oneLine).join('\n'))
}
