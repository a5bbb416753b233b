/**
 * Emulates `kafka-console-producer`, by translating its arguments to `highwater produce`, and
 * `kafka-console-consumer`, by reading and printing the records itself.
 */
import type { ClusterClient } from '#client'
import {
  consumeAsGroup,
  FetchLoop,
  followingTopics,
  planPartitions,
  withTopicIds,
} from '#client/consumer'
import type { FetchLoopOptions } from '#client/consumer'
import { partitionsOf } from '#client/offsets'
import type { Isolation, OffsetSpec } from '#client/offsets'
import { note } from '../command-kit.ts'
import { printErr } from '../output.ts'
import { RecordPrinter } from '../record-printer.ts'
import { stopSignal } from '../stop-signal.ts'
import { parseOffsetSpec } from '../text/offset-spec.ts'
import { Arguments, pairOf, unsupported } from './arguments.ts'
import { option } from './form.ts'
import type { Step, Task } from './form.ts'

export function consoleProducer(args: Arguments): Step {
  const topic = args.required('--topic')
  const reader = propertiesOf(args, '--property', '--reader-property')
  const producer = propertiesOf(args, '--producer-property', '--command-property')
  const separator = reader.value('--key.separator') ?? '\t'
  const options = [
    ...option('--key-delimiter', isTrue(reader, '--parse.key') ? escaped(separator) : undefined),
    ...option('--acks', producer.value('--acks') ?? args.value('--request-required-acks')),
    ...option(
      '--compression',
      producer.value('--compression.type') ?? args.value('--compression-codec'),
    ),
  ]
  reader.finish()
  producer.finish()
  return ['produce', ...options, '--', topic]
}

interface Reading {
  readonly topic: string
  readonly partition: number | undefined
  readonly groupId: string | undefined
  readonly from: OffsetSpec
  readonly isolation: Isolation
  /** As for `highwater consume`. */
  readonly format: string
  readonly countMax: number
  /** The reading ends after this long without a record. */
  readonly idleMsMax: number | undefined
}

export function readingOf(args: Arguments): Reading {
  const partition = args.integer('--partition')
  const offset = partition === undefined ? undefined : args.value('--offset')
  const isolation = args.value('--isolation-level') ?? 'read_uncommitted'
  if (isolation !== 'read_committed' && isolation !== 'read_uncommitted')
    unsupported('this --isolation-level')
  return {
    topic: args.required('--topic'),
    partition,
    groupId: partition === undefined ? args.value('--group') : undefined,
    from: parseOffsetSpec(offset ?? (args.has('--from-beginning') ? 'start' : 'end'), Date.now()),
    isolation,
    format: formatOf(propertiesOf(args, '--property', '--formatter-property')),
    countMax: unlessNegative(args.integer('--max-messages')) ?? Infinity,
    idleMsMax: unlessNegative(args.integer('--timeout-ms')),
  }
}

/** The fields in the order of Kafka's DefaultMessageFormatter. */
function formatOf(formatter: Arguments): string {
  const separator = escaped(formatter.value('--key.separator') ?? '\t').replaceAll('%', '%%')
  const fields = [
    isTrue(formatter, '--print.partition') && 'Partition:%p',
    isTrue(formatter, '--print.offset') && 'Offset:%o',
    isTrue(formatter, '--print.key') && '%k',
    isTrue(formatter, '--print.value', 'true') && '%s',
  ]
  formatter.finish()
  return `${fields.filter(Boolean).join(separator)}\\n`
}

export function consoleConsumer(args: Arguments): Task {
  const reading = readingOf(args)
  return async (client) => {
    const { countMax, idleMsMax, isolation } = reading
    const printer = new RecordPrinter(reading.format, 'null', countMax)
    const idle = new AbortController()
    const timer = idleMsMax === undefined ? undefined : setTimeout(() => idle.abort(), idleMsMax)
    let count = 0
    const take: FetchLoopOptions['take'] = async (batch) => {
      count = Math.min(count + batch.records.length, countMax)
      const stoppedAt = await printer.print(batch)
      timer?.refresh()
      return stoppedAt
    }
    const signal = AbortSignal.any([stopSignal(), idle.signal])
    try {
      if (countMax > 0) await read(client, reading, { isolation, signal, take, warn: note })
    } finally {
      clearTimeout(timer)
    }
    printErr(`Processed a total of ${count} messages\n`)
    return []
  }
}

async function read(
  client: ClusterClient,
  { topic, partition, groupId, from }: Reading,
  options: FetchLoopOptions,
): Promise<void> {
  // Kafka's consumer has the topic created, if the broker allows that.
  await client.topic(topic, true)
  const endless = { ...options, stopsAtEnd: false }
  if (groupId !== undefined)
    return consumeAsGroup(client, { ...endless, groupId, topics: [topic], from })
  const numbers = partition === undefined ? null : [partition]
  const chosen = await withTopicIds(client, await partitionsOf(client, [topic], numbers))
  const plans = await planPartitions(client, chosen, { ...endless, range: { from, to: null } })
  const following = followingTopics(client, numbers, options)
  await new FetchLoop(client, plans, { ...options, ...following }).run()
}

/** Turns each `--property key=value` into an option `--key=value`, which is taken like any other. */
function propertiesOf(args: Arguments, name: string, newName: string): Arguments {
  const pairs = new Map(args.values(name, newName).map((text) => pairOf(name, text)))
  return new Arguments(Array.from(pairs, ([key, value]) => `--${key}=${value}`))
}

function isTrue(properties: Arguments, name: string, byDefault = 'false'): boolean {
  return (properties.value(name) ?? byDefault).trim().toLowerCase() === 'true'
}

/** Kafka's tools take a separator as it is, and ours read escapes in it. */
function escaped(separator: string): string {
  return separator.replaceAll('\\', '\\\\')
}

function unlessNegative(limit: number | undefined): number | undefined {
  return limit !== undefined && limit < 0 ? undefined : limit
}
