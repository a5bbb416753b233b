/** `highwater dump`: shows the contents of the files in a log dir, without writing to them. */

import { existsSync, statSync } from 'node:fs'
import { Option } from 'commander'
import type { Command } from 'commander'
import { countArgument, examples, failPartly, note, printText, withFormat } from '../command-kit.ts'
import type { Format, FormatOptions } from '../command-kit.ts'
import { dumpLogDir, dumpPartitionDir, isPartitionDir } from '../dump/directory.ts'
import { exportPartitionDir } from '../dump/export.ts'
import { fileKind, recordKind } from '../dump/file-kind.ts'
import {
  dumpOffsetIndex,
  dumpProducerSnapshot,
  dumpTimeIndex,
  dumpTxnIndex,
} from '../dump/index-files.ts'
import { dumpJournal } from '../dump/journal.ts'
import { itemToJson, itemToText } from '../dump/item.ts'
import type { Item } from '../dump/item.ts'
import { dumpSegment } from '../dump/segment.ts'
import { recordDecoder } from '../dump/show-record.ts'
import { dumpCheckpoint, dumpJson, dumpProperties } from '../dump/text-files.ts'
import { UsageError } from '../failure.ts'
import { writeOut } from '../output.ts'
import { Progress } from '../progress.ts'

interface DumpOptions extends FormatOptions {
  /** If undefined, records are shown only for the metadata log and the topics of groups. */
  readonly records?: boolean
  readonly as: 'auto' | 'plain' | 'metadata' | 'offsets' | 'share-state'
  readonly export?: boolean
  readonly from?: number
  readonly to?: number
}

export function register(program: Command): void {
  withFormat(
    program
      .command('dump')
      .description(
        "Show what is in the files of a log directory, Highwater's or Apache Kafka's; nothing is ever written",
      )
      .argument('<path...>', 'files, partition directories, log directories'),
  )
    .option(
      '-r, --records',
      'show records; the default for metadata, __consumer_offsets and __share_group_state',
    )
    .option('--no-records', 'show batches only')
    .addOption(
      new Option('--as <records>', 'what the records are; auto: by the name of the directory')
        .choices(['auto', 'plain', 'metadata', 'offsets', 'share-state'])
        .default('auto'),
    )
    .option(
      '--export',
      "of partition directories: the records alone, as lines for 'produce --format json'",
    )
    .option('--from <offset>', 'leave out batches before it', countArgument(0))
    .option('--to <offset>', 'leave out batches from it on', countArgument(0))
    .addHelpText('after', HELP)
    .action((paths: string[], options: DumpOptions) => dump(paths, options))
}

const HELP = `
Files: segments (.log), .index, .timeindex, .txnindex, producer snapshots (.snapshot), metadata snapshots
  (.checkpoint), leader-epoch and offset checkpoints, partition.metadata, meta.properties, quorum-state,
  the commit journal (highwater.journal), highwater.contiguous, highwater.flushed, highwater.lost,
  highwater.reserve, a compacted log's list of gaps, a restore's marker.
Every CRC is checked, and every entry of an offset index against its segment. Problems are lines of their own; with
any, the exit code is 1. With --format json every line is an object with the name of its file.
${examples(
  'highwater dump data                                             the partitions of a log directory',
  'highwater dump data/orders-0                                    its segments',
  'highwater dump data/orders-0/00000000000000000000.log -r --from 100 --to 200',
  'highwater dump data/__cluster_metadata-0/*.log --format json',
  'highwater dump /var/lib/kafka/data/__consumer_offsets-12/*.log',
  'highwater dump saved/orders-0 --export | highwater produce orders --format json --keep-partition',
)}`

async function dump(paths: readonly string[], options: DumpOptions): Promise<void> {
  using progress = await Progress.start('lines', null, !process.stdout.isTTY)
  for (const [index, path] of paths.entries()) {
    if (!existsSync(path)) throw new UsageError(`Cannot dump ${path}: there is no such file`)
    if (options.export === true) {
      await printAll(exportedLines(path, options), progress)
      continue
    }
    if (options.format === 'text' && paths.length > 1) {
      printText(`${index === 0 ? '' : '\n'}${path}`)
    }
    await printAll(linesOf(path, itemsOf(path, options), options.format), progress)
  }
}

function itemsOf(path: string, options: DumpOptions): Iterable<Item> {
  if (statSync(path).isDirectory()) {
    if (options.records === true || options.from !== undefined || options.to !== undefined) {
      note(`${path} is a directory: for --records, --from and --to, name its .log files`)
    }
    return isPartitionDir(path) ? dumpPartitionDir(path) : dumpLogDir(path)
  }
  switch (fileKind(path)) {
    case 'segment':
    case 'metadataSnapshot':
      return dumpSegment(path, segmentOptions(path, options))
    case 'offsetIndex':
      return dumpOffsetIndex(path)
    case 'timeIndex':
      return dumpTimeIndex(path)
    case 'txnIndex':
      return dumpTxnIndex(path)
    case 'producerSnapshot':
      return dumpProducerSnapshot(path)
    case 'checkpoint':
      return dumpCheckpoint(path)
    case 'properties':
      return dumpProperties(path)
    case 'json':
      return dumpJson(path)
    case 'journal':
      return dumpJournal(path)
    case 'contiguousMark':
      return [{ kind: 'mark', meaning: 'unflushed segments have no gaps between them' }]
    case 'endGaps':
      return [{ kind: 'mark', meaning: 'segments have no gaps between them but those listed here' }]
    case 'probe':
      return [{ kind: 'mark', meaning: 'is flushed to measure the disk' }]
    case 'reserve':
      return [{ kind: 'mark', meaning: 'holds space for deleting data on a full disk' }]
    default:
      throw new UsageError(`Cannot dump ${path}: it has no name of a file in a log directory`)
  }
}

const RECORD_KINDS = {
  plain: 'plain',
  metadata: 'metadata',
  offsets: 'groupOffsets',
  'share-state': 'shareState',
} as const

function segmentOptions(path: string, options: DumpOptions): Parameters<typeof dumpSegment>[1] {
  const kind = options.as === 'auto' ? recordKind(path) : RECORD_KINDS[options.as]
  const showsRecords = options.records ?? kind !== 'plain'
  return {
    showRecord: showsRecords ? recordDecoder(kind) : null,
    from: options.from ?? 0,
    to: options.to ?? Infinity,
  }
}

const FLUSH_CHARACTERS = 64 * 1024

function* linesOf(path: string, items: Iterable<Item>, format: Format): Generator<string> {
  for (const item of items) {
    if (item.kind === 'problem') failPartly()
    yield format === 'json' ? itemToJson({ ...item, path }) : itemToText(item)
  }
}

function* exportedLines(path: string, { from = 0, to = Infinity }: DumpOptions): Generator<string> {
  if (!statSync(path).isDirectory() || !isPartitionDir(path)) {
    throw new UsageError(`Cannot export ${path}: wanted the directory of a partition`)
  }
  for (const exported of exportPartitionDir(path, { from, to })) {
    if ('line' in exported) yield exported.line
    else {
      failPartly()
      note(`Left out of the export: ${exported.problem}`)
    }
  }
}

async function printAll(lines: Iterable<string>, progress: Progress): Promise<void> {
  let text = ''
  let count = 0
  for (const line of lines) {
    text += `${line}\n`
    count += 1
    if (text.length < FLUSH_CHARACTERS) continue
    progress.add(count)
    count = 0
    await writeOut(text)
    text = ''
    // Yield, because the memory of decompressed records is freed only in a later event loop turn.
    await new Promise((resolve) => {
      setImmediate(resolve)
    })
  }
  progress.add(count)
  await writeOut(text)
}
