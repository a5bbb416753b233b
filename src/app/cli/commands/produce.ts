/** `highwater produce`: writes records from stdin or from files to a topic. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import type { Codec } from '#kafka/records'
import type { ClusterClient } from '#client'
import { Producer } from '#client/producer'
import type { Acks } from '#client/producer'
import { collect } from '../collect.ts'
import {
  countArgument,
  examples,
  note,
  parsePairs,
  printJson,
  useClient,
  withCluster,
} from '../command-kit.ts'
import type { Format } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import type { Encoders } from '../input/encode.ts'
import { readInput } from '../input/record-input.ts'
import type { InputOptions } from '../input/record-input.ts'
import { printErr } from '../output.ts'
import { guardOwners, withForce } from '../owner-guard.ts'
import type { ForceOptions } from '../owner-guard.ts'
import { Progress } from '../progress.ts'
import { makeEncoders, withEncoding } from '../schemas/encoding.ts'
import type { EncodingOptions } from '../schemas/encoding.ts'
import { stopSignal } from '../stop-signal.ts'
import { unescape } from '../text/escapes.ts'
import { parseMoment, parseRelativeTime, TIME_UNITS } from '../text/time.ts'
import type { TimeUnit } from '../text/time.ts'
import { isUnknown, noteCreation } from './produce/new-topic.ts'

interface ProduceOptions extends EncodingOptions, ForceOptions {
  readonly format: Format | 'csv'
  readonly key?: string
  readonly keyDelimiter?: string
  readonly header?: readonly string[]
  readonly null?: true
  readonly partition?: number
  readonly timestamp?: string
  readonly timestampUnit?: TimeUnit
  readonly delimiter?: string
  readonly whole?: true
  readonly keepPartition?: true
  readonly rows?: true
  readonly keyField?: string
  readonly acks: '-1' | 'all' | '0' | '1'
  readonly compression: 'none' | Codec
  readonly compressionLevel?: number
  /** If undefined, idempotence is used when `acks` and the cluster allow it. */
  readonly idempotent?: boolean
  readonly verbose?: true
}

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

export function register(program: Command): void {
  const command = program
    .command('produce')
    .description('Write records to a topic: a line of stdin or of files each')
    .argument('<topic>', 'the topic to write to')
    .argument('[file...]', 'files to read instead of stdin')
  addInputOptions(withCluster(command))
  addDeliveryOptions(withEncoding(command))
  withForce(command)
    .addHelpText(
      'after',
      examples(
        'echo hello | highwater produce greetings',
        'highwater produce orders -K: -z zstd orders.txt           lines such as key:value',
        "echo 'k:' | highwater produce users -K: -Z                a tombstone for k",
        'highwater produce cities --key-field id cities.jsonl      rows such as {"id":1,"city":"Graz"}',
        'highwater produce cities --format csv --key-field id cities.csv',
        'highwater produce images --key logo --whole logo.png',
        'highwater produce orders --value-subject orders-value orders.jsonl',
        'highwater consume orders -e --format json | highwater produce copy --format json -b other:9092',
      ) + INPUT_HELP,
    )
    .action((topic: string, files: string[], options: ProduceOptions) =>
      useClient(options, async (client, cluster) => {
        const input = inputOptions(options, await makeEncoders(options, client, cluster))
        await produce(client, topic, files, input, options)
      }),
    )
}

const INPUT_HELP = `
Input: UTF-8, or UTF-16 with a byte order mark; lines may end as on Windows. Of text, all other bytes stay as
  they are, and with -D or --whole each of them. Blank lines at the end are no records.
Keys: -K cuts a line at the first delimiter. A line without it is an error, unless --key gives it a key. So are a key
  in quotes, a cell that goes on in the next line, and bytes that are no UTF-8.
CSV: each row becomes a JSON object with the names of the header. Cells are text, unless a schema gives their types.
JSON records: {"key":"k","payload":"v","headers":["name","value"],"ts":1700000000000}
  One a line, over several lines, or in a list. Key, payload and header values are strings, null, or {"base64":"..."};
  all may be left out. "value" stands for "payload". Lines of 'consume --format json' are such records; with
  --keep-partition they keep their partition.
Rows: with --rows or --key-field any JSON objects are values, byte by byte as they stand in the input.
With a schema, keys and values are JSON as 'consume' shows it. Of a JSON record, "decoded" is then encoded if it is there.
`

function addInputOptions(command: Command): void {
  command
    .addOption(
      new Option(
        '-f, --format <format>',
        'of the input; json: records as objects, and a summary as JSON on stdout; csv: a table with a header',
      )
        .choices(['text', 'json', 'csv'])
        .default('text'),
    )
    .option('-k, --key <key>', 'for records without a key of their own')
    .option(
      '-K, --key-delimiter <text>',
      'lines are key, delimiter, value; escapes as \\t or \\x1f',
    )
    .option('-H, --header <name=value>', 'added to every record; may be repeated', collect)
    .option('-Z, --null', 'an empty key or value is null: a tombstone')
    .option('-p, --partition <number>', 'for all records; default: by the key', countArgument(0))
    .option(
      '-T, --timestamp <time>',
      'for all records: ISO 8601 (UTC unless it names a zone), ms, -1h, today or yesterday; default: now',
    )
    .addOption(
      new Option(
        '--timestamp-unit <unit>',
        'of times that are numbers; default: ms, refused where they look like another unit',
      ).choices(TIME_UNITS),
    )
    .option('-D, --delimiter <text>', 'between records; escapes as \\0; default: they are lines')
    .option('--whole', 'each file, or all of stdin, is one record')
    .option('--keep-partition', 'JSON records go to the partition they name')
    .option('--rows', 'the input is JSON objects of any kind, and each is the value of a record')
    .addOption(
      new Option(
        '--key-field <name>',
        'as --rows; the key is this field of the object, or this column of CSV',
      ).implies({
        rows: true,
      }),
    )
}

function addDeliveryOptions(command: Command): void {
  command
    .addOption(
      new Option('-a, --acks <acks>', 'who must have it: all in-sync replicas, the leader, nobody')
        .choices(['all', '-1', '1', '0'])
        .default('all'),
    )
    .addOption(
      new Option('-z, --compression <codec>', 'of batches').choices(CODECS).default('none'),
    )
    .option('--compression-level <level>', 'of gzip and zstd', countArgument(1))
    .option(
      '--idempotent',
      'no duplicates through retries; the default with acks=all, where allowed',
    )
    .option('--no-idempotent', 'retries may write a record twice')
    .option('-v, --verbose', 'print partition and offsets of what was acknowledged')
}

interface Summary {
  records: number
  readonly partitions: Map<number, { records: number; firstOffset: number; lastOffset: number }>
}

async function produce(
  client: ClusterClient,
  topic: string,
  files: readonly string[],
  input: InputOptions,
  options: ProduceOptions,
): Promise<void> {
  await guardOwners(client, options, [{ action: 'produce to', topic }])
  // Kafka's own producer does not say that it has created a topic.
  const isNew = !options.isKafkaScript && (await isUnknown(client, topic))
  const summary: Summary = { records: 0, partitions: new Map() }
  const isTyped = files.length === 0 && process.stdin.isTTY
  if (isTyped) note('one record a line; Ctrl-D ends')
  const isSilent = options.verbose === true || isTyped
  const progress = await Progress.start('records', null, !isSilent)
  try {
    const producer = await Producer.open(client, topic, {
      acks: acksOf(options),
      codec: options.compression === 'none' ? 'uncompressed' : options.compression,
      compressionLevel: options.compressionLevel ?? null,
      idempotence: idempotenceOf(options),
      warn: note,
      onAcked: (partition, baseOffset, count) => {
        progress.add(count)
        addTo(summary, partition, baseOffset, count)
        if (options.verbose === true) printAcked(topic, partition, baseOffset, count)
      },
    })
    if (isNew) await noteCreation(client, topic)
    await feed(producer, files, input)
  } finally {
    progress.stop()
  }
  report(topic, summary, options)
}

/** Produces the input. If it has an error, the records before the error are still sent. */
async function feed(
  producer: Producer,
  files: readonly string[],
  input: InputOptions,
): Promise<void> {
  try {
    for await (const records of readInput(files, input, stopSignal())) {
      await producer.findNewPartitions()
      for (const record of records) producer.add(record)
      await producer.room()
    }
  } finally {
    await producer.flush()
  }
}

function inputOptions(options: ProduceOptions, encoders: Encoders): InputOptions {
  const delimiter = options.delimiter === undefined ? null : unescape(options.delimiter)
  const keyDelimiter = options.keyDelimiter === undefined ? null : unescape(options.keyDelimiter)
  if (delimiter?.length === 0 || keyDelimiter?.length === 0)
    throw new UsageError('Cannot use an empty delimiter')
  const isCsv = options.format === 'csv'
  if (
    isCsv &&
    (delimiter ?? keyDelimiter ?? options.whole ?? options.keepPartition) !== undefined
  ) {
    throw new UsageError(
      'Cannot use --delimiter, --key-delimiter, --whole or --keep-partition for CSV: its separator is detected, and --key-field names the key',
    )
  }
  if (options.rows === true && (keyDelimiter !== null || options.keepPartition === true))
    throw new UsageError('Cannot use --key-delimiter or --keep-partition for rows: see --key-field')
  return {
    form: options.rows === true && !isCsv ? 'rows' : options.format,
    isLiteral: options.isKafkaScript === true,
    delimiter,
    isWhole: options.whole === true,
    keyDelimiter,
    emptyIsNull: options.null === true,
    key: options.key === undefined ? null : Buffer.from(options.key),
    headers: parsePairs(options.header ?? []).map(([key, value]) => ({
      key,
      value: Buffer.from(value),
    })),
    partition: options.partition ?? null,
    timestampMs: timestampOf(options),
    keepsPartition: options.keepPartition === true,
    keyField: options.keyField ?? null,
    timeUnit: options.timestampUnit ?? null,
    encoders,
    warn: note,
  }
}

function timestampOf({ timestamp, timestampUnit }: ProduceOptions): number | null {
  if (timestamp === undefined) return null
  try {
    return parseRelativeTime(timestamp, Date.now()) ?? parseMoment(timestamp, timestampUnit ?? null)
  } catch (error) {
    throw new UsageError(`Cannot use --timestamp: ${(error as Error).message}`)
  }
}

function acksOf({ acks }: ProduceOptions): Acks {
  if (acks === '0') return 0
  return acks === '1' ? 1 : -1
}

function idempotenceOf(options: ProduceOptions): 'auto' | 'required' | 'off' {
  const { idempotent } = options
  if (acksOf(options) === -1) {
    if (idempotent === undefined) return 'auto'
    return idempotent ? 'required' : 'off'
  }
  if (idempotent === true) throw new UsageError('Cannot be idempotent without --acks all')
  return 'off'
}

function addTo(summary: Summary, partition: number, baseOffset: number, records: number): void {
  summary.records += records
  const known = summary.partitions.get(partition)
  const lastOffset = baseOffset < 0 ? -1 : baseOffset + records - 1
  if (known === undefined) {
    summary.partitions.set(partition, { records, firstOffset: baseOffset, lastOffset })
  } else {
    known.records += records
    known.lastOffset = lastOffset
  }
}

function printAcked(topic: string, partition: number, baseOffset: number, count: number): void {
  const offsets = baseOffset < 0 ? 'unknown' : `${baseOffset}..${baseOffset + count - 1}`
  printErr(`${partitionName(topic, partition)}: ${count} records, offsets ${offsets}\n`)
}

function report(topic: string, { records, partitions }: Summary, { format }: ProduceOptions): void {
  if (format === 'json') {
    const sorted = [...partitions].sort(([a], [b]) => a - b)
    return printJson({
      topic,
      records,
      partitions: sorted.map(([partition, rest]) => ({ partition, ...rest })),
    })
  }
  if (process.stderr.isTTY) printErr(`Produced ${records} records to ${topic}\n`)
}
