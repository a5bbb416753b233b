/** Seeds and reads a topic as an ordinary client, so that it also works on an existing Kafka. */
import { inspect } from 'node:util'
import { counted } from '#foundation/base'
import type { ClusterClient } from '#client'
import { Producer } from '#client/producer'
import type {
  FormatOptions,
  ReadOptions,
  SeedRecord,
  Topic,
  TopicRecord,
  ValueFormat,
  ValueFormats,
  WaitOptions,
} from '../api/observing.ts'
import {
  callable,
  check,
  checkFields,
  integer,
  invalid,
  milliseconds,
  oneOf,
} from '../arguments.ts'
import type { Backend } from '../backend.ts'
import { messageOf } from '../errors.ts'
import { readableRanges, readRange } from './reading.ts'
import type { Range } from './reading.ts'
import { decodeRecord, encodeRecord } from './record-formats.ts'
import { NotYet, waitFor } from './wait.ts'
import type { Wait } from './wait.ts'

const READ_RULES = {
  timeoutMs: milliseconds,
  partition: integer(0),
  isolation: oneOf('read_committed', 'read_uncommitted'),
}
const FORMAT_RULES = { ...READ_RULES, as: oneOf('text', 'json', 'buffer') }
/** A wait for a record that fails shows this many of the others. */
const SHOWN_MAX = 5
const PRODUCER = {
  acks: -1,
  codec: 'uncompressed',
  compressionLevel: null,
  idempotence: 'auto',
  onAcked: () => {},
} as const

export class TopicHandle implements Topic {
  readonly name: string
  readonly #backend: Backend

  constructor(backend: Backend, name: string) {
    this.name = name
    this.#backend = backend
  }

  async seed(
    given: readonly (string | Uint8Array | SeedRecord)[],
    options: WaitOptions = {},
  ): Promise<void> {
    check('the records to seed', given, { wanted: 'an array', test: Array.isArray })
    checkFields('the options of seed', options, { timeoutMs: milliseconds })
    const records = given.map(encodeRecord)
    const wait = this.#wait(`acknowledge ${counted(records.length, 'record')}`, options)
    await waitFor(this.#backend, wait, async (client) => {
      await this.#backend.checkWritable?.(this.name, client)
      const count = (await client.topic(this.name, true)).partitions.length
      const exists = integer(0, count - 1)
      for (const { partition = 0 } of records) check('the partition of a record', partition, exists)
      const producer = await Producer.open(client, this.name, PRODUCER)
      let turn = 0
      for (const record of records) {
        const isPlaced = record.key !== null || record.partition !== undefined
        producer.add(isPlaced ? record : { ...record, partition: turn++ % count })
      }
      // The producer retries without duplicates. A plain Error keeps the wait from starting again.
      await producer.flush().catch((cause: unknown) => {
        throw new Error(messageOf(cause), { cause })
      })
    })
  }

  async records<As extends ValueFormat = 'text'>(
    options: FormatOptions<As> = {},
  ): Promise<TopicRecord<As>[]> {
    checkFields('the options for reading', options, FORMAT_RULES)
    return await waitFor(this.#backend, this.#wait('be readable', options), async (client) => {
      const ranges = await this.#ranges(client, options)
      if (ranges === null) throw invalid('the topic', this.name, 'the name of a topic that exists')
      const lists = ranges.map(async (range) => {
        const records = await readRange(client, range)
        return records.map((record) => decodeRecord(record, range.partition, options.as))
      })
      return (await Promise.all(lists)).flat()
    })
  }

  async values<As extends ValueFormat = 'text'>(
    options?: FormatOptions<As>,
  ): Promise<ValueFormats[As][]> {
    return (await this.records(options)).map(({ value }) => value)
  }

  async has(count: number, options: ReadOptions = {}): Promise<void> {
    check('the number of records', count, integer(0))
    checkFields('the options of has', options, READ_RULES)
    const where = options.partition === undefined ? '' : ` in partition ${options.partition}`
    const wait = this.#wait(`have ${counted(count, 'record')}${where}`, options)
    // Offsets do not count records: transactions and compaction leave gaps. So each poll reads what is new.
    const seen = new Map<number, Range & { readonly count: number }>()
    await waitFor(this.#backend, wait, async (client) => {
      const ranges = await this.#ranges(client, options)
      if (ranges === null) return new NotYet('no such topic')
      let total = 0
      for (const range of ranges) {
        const old = seen.get(range.partition)
        const isValid = old?.start === range.start && old.end <= range.end
        const known = isValid ? old : { end: range.start, count: 0 }
        const added = await readRange(client, { ...range, start: known.end }, count)
        seen.set(range.partition, { ...range, count: known.count + added.length })
        total += known.count + added.length
      }
      return total >= count ? undefined : new NotYet(counted(total, 'record'))
    })
  }

  async waitFor<As extends ValueFormat = 'text'>(
    matches: (record: TopicRecord<As>) => unknown,
    options: FormatOptions<As> = {},
  ): Promise<TopicRecord<As>> {
    check('the condition', matches, callable)
    checkFields('the options of waitFor', options, FORMAT_RULES)
    const where = options.partition === undefined ? '' : ` in partition ${options.partition}`
    const wait = this.#wait(`have a matching record${where}`, options)
    const readEnds = new Map<number, number>()
    const latest: TopicRecord<As>[] = []
    let count = 0
    return await waitFor(this.#backend, wait, async (client) => {
      const ranges = await this.#ranges(client, options)
      if (ranges === null) return new NotYet('no such topic')
      for (const range of ranges) {
        const readEnd = readEnds.get(range.partition) ?? 0
        // A log that has become shorter has other records at the old offsets.
        const start = readEnd > range.end ? range.start : Math.max(range.start, readEnd)
        for (const bytes of await readRange(client, { ...range, start })) {
          const record = decodeRecord(bytes, range.partition, options.as)
          if (await matches(record)) return record
          count += 1
          if (latest.push(record) > SHOWN_MAX) latest.shift()
        }
        readEnds.set(range.partition, range.end)
      }
      return new NotYet(describeOthers(count, latest))
    })
  }

  #ranges(client: ClusterClient, { isolation, partition }: ReadOptions): Promise<Range[] | null> {
    return readableRanges(client, this.name, isolation ?? 'read_committed', partition)
  }

  #wait(goal: string, { timeoutMs }: WaitOptions): Wait {
    const { name } = this
    return { subject: { kind: 'topic', name }, wanted: `topic '${name}' to ${goal}`, timeoutMs }
  }
}

function describeOthers(count: number, latest: readonly TopicRecord<ValueFormat>[]): string {
  if (count === 0) return 'no records'
  const layout = {
    depth: 4,
    breakLength: Infinity,
    compact: true,
    maxStringLength: 200,
    maxArrayLength: 10,
  }
  const lines = latest.map(
    ({ partition, offset, key, value, headers }) =>
      `partition ${partition}, offset ${offset}: ${inspect({ key, value, headers }, layout)}`,
  )
  const which = count > latest.length ? `; the last ${latest.length}` : ''
  return [`only ${counted(count, 'other record')}${which}:`, ...lines].join('\n    ')
}
