/** `consume` with a filter: the filter's flags, and the loop that prints only matching records. */
import { InvalidArgumentError } from 'commander'
import type { Command } from 'commander'
import { isoTime, partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { FetchLoop } from '#client/consumer'
import type { FetchedBatch, FetchLoopOptions, PartitionPlan } from '#client/consumer'
import type { RecordDecoder } from '#client/decoding'
import { END, listOffsets } from '#client/offsets'
import {
  doubtsOf,
  hasConditions,
  judgeByClues,
  Matcher,
  parseNamed,
  whyImpossible,
} from '#client/search'
import type { Filter } from '#client/search'
import { collect } from '../../collect.ts'
import { failPartly, note } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { StatusLine } from '../../progress.ts'
import type { RecordPrinter } from '../../record-printer.ts'
import { parseTimeFlag } from '../../text/offset-spec.ts'

export interface SearchFlags {
  readonly key?: string
  readonly header?: readonly string[]
  readonly field?: readonly string[]
  readonly grep?: string
  readonly since?: string
  readonly until?: string
  readonly ignoreCase?: true
  readonly follow?: true
}

export const SEARCH_HELP = `
A search prints the records for which all its conditions hold, and ends at the end of the topic.
In a path, any item of an array will do (lines.sku), and the wrapper of an Avro union is left out.
If it finds nothing and could not decode some records, it exits with 1.
`

export function withFilters(command: Command): Command {
  return command
    .option('--key <key>', 'search: exactly this key', once('--key'))
    .option('--header <name[=value]>', 'search: with this header; repeatable', collect)
    .option(
      '--field <path[=value]>',
      'search: a field of the decoded value, such as customer.id=7; repeatable',
      collect,
    )
    .option('--grep <text>', 'search: this text in the key, the value or a header', once('--grep'))
    .option(
      '--since <time>',
      'search: at or after this time: ISO (UTC without a zone), ms, -1h, today or yesterday',
    )
    .option('--until <time>', 'search: before this time')
    .option('-i, --ignore-case', 'search without regard to letter case')
    .option('--follow', 'search: wait for new records at the end')
}

/** Commander would drop all values but the last. */
function once(flag: string): (value: string, previous: string | undefined) => string {
  return (value, previous) => {
    if (previous === undefined) return value
    throw new InvalidArgumentError(`A search takes ${flag} once.`)
  }
}

/** Null if the flags ask for no search. Says how it has read times. Throws UsageError. */
export function filterOf(
  flags: SearchFlags & { readonly group?: string; readonly exit?: true },
  nowMs: number,
): Filter | null {
  const timeOf = (flag: 'since' | 'until'): number | undefined => {
    const text = flags[flag]
    if (text === undefined) return undefined
    const timestampMs = parseTimeFlag(text, nowMs)
    note(`--${flag} ${text} is ${isoTime(timestampMs)}`)
    return timestampMs
  }
  if (flags.grep === '')
    throw new UsageError('Cannot search for an empty text: every record has it')
  const filter: Filter = {
    key: flags.key,
    text: flags.grep,
    headers: flags.header?.map(parseNamed),
    fields: flags.field?.map(parseNamed),
    sinceMs: timeOf('since'),
    untilMs: timeOf('until'),
    ignoresCase: flags.ignoreCase,
  }
  if (!hasConditions(filter)) {
    if (!flags.ignoreCase && !flags.follow) return null
    throw new UsageError(
      `Cannot use ${flags.follow ? '--follow' : '--ignore-case'} without a search: add --key, --header, --field, --grep, --since or --until`,
    )
  }
  if (flags.group !== undefined)
    throw new UsageError('Cannot search in a group: it would lose the records that do not match')
  if (flags.follow && flags.exit) throw new UsageError('Cannot use both --follow and --exit')
  const impossible = whyImpossible(filter)
  if (impossible !== null) throw new UsageError(impossible)
  return filter
}

/**
 * Begins each partition at its first record that is late enough, which the time index finds. The
 * ends stay: producers set timestamps, so any later record may be earlier again.
 */
export async function narrowToTime(
  client: ClusterClient,
  plans: readonly PartitionPlan[],
  { sinceMs }: Filter,
): Promise<readonly PartitionPlan[]> {
  if (sinceMs === undefined) return plans
  // Read first: "all records are older" holds at least up to these ends.
  const ends = await listOffsets(client, plans, END)
  const firsts = await listOffsets(client, plans, sinceMs)
  return plans.map((plan) => {
    const first = firsts.get(partitionName(plan)) ?? 0
    const from = first >= 0 ? first : (ends.get(partitionName(plan)) ?? 0)
    return { ...plan, from: Math.max(plan.from, from) }
  })
}

interface SearchOptions extends Omit<FetchLoopOptions, 'take'> {
  readonly filter: Filter
  /** Null: nothing is decoded. */
  readonly decoder: RecordDecoder | null
  readonly printer: RecordPrinter
}

export async function search(
  client: ClusterClient,
  plans: readonly PartitionPlan[],
  { filter, decoder, printer, ...options }: SearchOptions,
): Promise<void> {
  const matcher = new Matcher(filter)
  const judge = judgeByClues(matcher, filter)
  const status = new StatusLine()
  let [looked, found, undecoded] = [0, 0, 0]
  const result = (): string =>
    `${count(found)} found in ${count(looked)} ${looked === 1 ? 'record' : 'records'}`
  const take = async (batch: FetchedBatch): Promise<number | null> => {
    const decode = (await decoder?.onDemand(batch.source, batch.records)) ?? (() => null)
    matcher.scan(batch.records)
    const records = []
    for (const record of batch.records) {
      if (records.length === printer.left) break
      const verdict = judge(record, decode)
      looked += 1
      if (verdict === null) undecoded += 1
      if (verdict === true) records.push(record)
    }
    found += records.length
    status.show(() => result() + shareRead(plans, loop))
    if (records.length === 0) return null
    status.makeRoom()
    return printer.print({ ...batch, records })
  }
  const loop = new FetchLoop(client, plans, { ...options, take })
  try {
    await loop.run()
  } finally {
    status.clear()
    note(options.signal.aborted ? `stopped: ${result()}` : result())
    for (const doubt of doubtsOf(undecoded, matcher.paths)) note(oneLine(doubt))
  }
  if (found > 0 || undecoded === 0) return
  note(
    'cannot tell whether a record matches: what is not JSON needs its schema, from --schema-registry, --value-schema or --key-schema',
  )
  failPartly()
}

/** Counts offsets, because compaction and transactions leave some without a record. Empty without an end. */
function shareRead(plans: readonly PartitionPlan[], { positions }: FetchLoop): string {
  const total = offsetsIn(plans)
  const read = plans.reduce(
    (sum, { from }, at) => sum + (positions[at]?.position ?? from) - from,
    0,
  )
  return total ? `, ${Math.floor((100 * read) / total)} %` : ''
}

/** Null if a plan has no end. */
export function offsetsIn(plans: readonly PartitionPlan[]): number | null {
  const sizes = plans.map(({ from, to }) => (to === null ? Infinity : Math.max(to - from, 0)))
  const total = sizes.reduce((sum, size) => sum + size, 0)
  return Number.isFinite(total) ? total : null
}

function count(value: number): string {
  return value.toLocaleString('en-US')
}
