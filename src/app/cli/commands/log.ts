/** `highwater log`: registers the subcommands, and implements `log verify`. */

import { existsSync, statSync } from 'node:fs'
import type { Command } from 'commander'
import { formatSize } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { verifyLogDir } from '#storage/log'
import type { VerifyFinding } from '#storage/log'
import { examples, failPartly, printJson, printText, withFormat } from '../command-kit.ts'
import type { Format, FormatOptions } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { registerDelete } from './log-delete.ts'
import { registerDescribe } from './log-describe.ts'
import { registerRemoveReader, registerTrim } from './log-free.ts'
import { registerList } from './log-list.ts'
import { registerMove } from './log-move.ts'
import { registerStrays } from './log-strays.ts'

interface VerifyOptions extends FormatOptions {
  readonly json?: boolean
}

export function register(program: Command): void {
  const log = program
    .command('log')
    .description('Look after replicated and embedded logs, and log directories')
  registerList(log)
  registerDescribe(log)
  registerRemoveReader(log)
  registerTrim(log)
  registerDelete(log)
  withFormat(
    log
      .command('verify')
      .description(
        "Check everything in log directories, Highwater's or Apache Kafka's; nothing is ever written",
      )
      .argument('<dir...>', 'log directories, or directories of partitions'),
  )
    .option('--json', 'the same as --format json')
    .addHelpText('after', HELP)
    .action((dirs: string[], options: VerifyOptions) => verify(dirs, options))
  registerStrays(log)
  registerMove(log)
}

const HELP = `
Every batch is checked against its CRC, its neighbours and the leader epochs; every index against its segment; checkpoints, snapshots
and identities for what they are. One line for each finding, then a summary:
  damage   records, or a file that must be right, are not what was written: the exit code is 1
  derived  an index, a snapshot or a checkpoint is not true: whoever opens the log makes it anew
  note     nothing is wrong, or nothing that was ever flushed for sure, such as a torn tail
A node may be running: what it appends meanwhile shows as a tail that was never flushed.
${examples(
  'highwater log verify data',
  'highwater log verify /var/lib/kafka/data --json',
  'highwater log verify data/orders-0',
)}`

async function verify(dirs: readonly string[], options: VerifyOptions): Promise<void> {
  const format: Format = options.json === true ? 'json' : options.format
  const { disk } = nodeIo()
  const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
  const counts = { damage: 0, derived: 0, note: 0 }
  for (const dir of dirs) {
    if (!existsSync(dir) || !statSync(dir).isDirectory()) {
      throw new UsageError(`Cannot verify ${dir}: there is no such directory`)
    }
    for await (const finding of verifyLogDir(disk, dir.replace(/(?<=.)\/+$/, ''), totals)) {
      counts[finding.severity] += 1
      if (format === 'json') printJson(finding)
      else printText(asText(finding))
    }
  }
  if (counts.damage > 0) failPartly()
  if (format === 'json') printJson({ summary: { ...totals, ...counts } })
  else printText(summaryOf(totals, counts))
}

function asText(finding: VerifyFinding): string {
  const { severity, file, message, position, positionEnd, offset, offsetEnd } = finding
  const bytes = position === undefined ? '' : ` bytes ${position} to ${(positionEnd ?? 0) - 1}`
  const last = offsetEnd === undefined || offsetEnd === Infinity ? 'the end' : offsetEnd - 1
  const offsets = offset === undefined ? '' : `, offsets ${offset} to ${last}`
  return `${severity.padEnd(8)}${file}${bytes}${offsets}: ${message}`
}

function summaryOf(
  totals: { partitions: number; segments: number; batches: number; bytes: number },
  counts: { damage: number; derived: number; note: number },
): string {
  const { partitions, segments, batches, bytes } = totals
  const found = `${counts.damage} damaged, ${counts.derived} derived files that are not true, ${counts.note} notes`
  return `${partitions} partitions, ${segments} segments, ${batches} batches, ${formatSize(bytes)}: ${found}`
}
