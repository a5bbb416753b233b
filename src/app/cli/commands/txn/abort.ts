/** `txn abort`: aborts a running transaction by its id, or a hanging one by its start offset. */

import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import {
  abortable,
  abortCosts,
  abortHanging,
  abortTransaction,
  hangingAbortCosts,
  hangingAt,
} from '#client/transactions'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'

interface AbortOptions extends CommonOptions, Omit<ConfirmOptions, 'format'> {
  readonly topic?: string
  readonly partition?: number
  readonly startOffset?: number
}

const question = 'Abort the transaction?'
const USAGE =
  'Cannot abort: name either a transactional id, or all of --topic, --partition and --start-offset'

export function register(txn: Command): void {
  withCommon(
    withConfirmation(txn.command('abort'))
      .description('Abort a running transaction by its id, or a hanging one by its start offset')
      .argument('[transactional-id]', 'its producer is fenced and has to start again'),
  )
    .option('-t, --topic <topic>', 'the topic of a hanging transaction')
    .option('-p, --partition <number>', 'its partition', countArgument(0))
    .option('--start-offset <offset>', "its first offset, from 'txn hanging'", offsetArgument)
    .addHelpText(
      'after',
      examples(
        'highwater txn abort billing-1',
        'highwater txn abort --topic orders --partition 3 --start-offset 1500',
      ),
    )
    .action((id: string | undefined, options: AbortOptions) =>
      runCommand(options, (client) =>
        id === undefined ? abortByOffset(client, options) : abortById(client, id, options),
      ),
    )
}

async function abortById(client: ClusterClient, id: string, options: AbortOptions): Promise<void> {
  const { topic, partition, startOffset, format } = options
  if ((topic ?? partition ?? startOffset) !== undefined) throw new UsageError(USAGE)
  let shownStartMs: number | undefined
  const findLoss = async () => {
    const found = await abortable(client, id)
    shownStartMs = found.startMs ?? -1
    return { question, lines: abortCosts(found) }
  }
  if (!(await confirmed(options, findLoss))) return
  const aborted = await abortTransaction(client, id, shownStartMs)
  if (format === 'json') return printJson({ aborted })
  printText(`Fenced producer ${aborted.producerId}; what it had not committed is aborted`)
}

async function abortByOffset(client: ClusterClient, options: AbortOptions): Promise<void> {
  const { topic, partition, startOffset, format } = options
  if (topic === undefined || partition === undefined || startOffset === undefined) {
    throw new UsageError(USAGE)
  }
  const start = { topic, partition, startOffset }
  const findLoss = async () => ({
    question,
    lines: hangingAbortCosts(await hangingAt(client, start)),
  })
  if (!(await confirmed(options, findLoss))) return
  const aborted = await abortHanging(client, start)
  if (format === 'json') return printJson({ aborted })
  printText(
    `Aborted the transaction of producer ${aborted.producerId} in ${partitionName(aborted)}`,
  )
}

function offsetArgument(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text)
  throw new InvalidArgumentError('It must be an offset, such as 1500.')
}
