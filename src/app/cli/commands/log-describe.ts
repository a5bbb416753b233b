/** `log describe`: shows a log's offsets, snapshots, readers and changes. */

import type { Command } from 'commander'
import { counted, formatSize, isoTime, manualPage } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { LogError } from '#storage/log'
import { describeDirectory } from '#libraries/embedded-log/description'
import { describeLog, findLog } from '#libraries/replicated-log/inspect'
import type { ChangeRow, LogDescription, LogStatus } from '#libraries/replicated-log/inspect'
import {
  describeStoreRecord,
  findLostRecords,
  isStoreVersion,
  isUpkeep,
} from '#libraries/store/description'
import type { StoreSummary } from '#libraries/store/description'
import {
  countArgument,
  examples,
  note,
  noteMissing,
  printJson,
  printTable,
  printText,
  tellingFailure,
  useClient,
  withCommon,
} from '../command-kit.ts'
import type { CommonOptions } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { oneLine } from '../output.ts'
import { indented } from '../text/findings.ts'
import type { Column } from '../text/table.ts'
import { directoryOf, LOG_HELP, offsetArgument } from './log-argument.ts'
import { readInDirectory, summarizeInCluster } from './store/read.ts'
import { printSummary } from './store/summary.ts'

interface DescribeOptions extends CommonOptions {
  readonly changes: number
  readonly from?: number
  readonly tables: boolean
}

type DescribedLog = LogDescription & Pick<LogStatus, 'log' | 'state' | 'problem'>
/** `store` is null for another log, and for a store that was not loaded. */
type Described = DescribedLog & { readonly store: StoreSummary | null }

const CHANGES_MAX = 1_000
const EXCERPT_CHARS = 200

export function registerDescribe(log: Command): void {
  const command = log
    .command('describe')
    .description(
      "Show a log's offsets, version, snapshots, readers and changes, a store's tables, and why it grows or its state machine has stopped",
    )
    .argument('<log>', LOG_HELP)
    .option(
      '--changes <count>',
      `how many changes to show, up to ${CHANGES_MAX}`,
      countArgument(0),
      10,
    )
    .option(
      '--from <offset>',
      'the first change to show (default: the last changes, or those up to a stop)',
      offsetArgument,
    )
    .option('--no-tables', "do not load a store's rows to count them")
  withCommon(command)
    .addHelpText(
      'after',
      examples(
        'highwater log describe shop',
        'highwater log describe shop --from 1200 --changes 50',
        'highwater log describe ./shop --format json',
      ),
    )
    .action((name: string, options: DescribeOptions) =>
      tellingFailure(options, async () => {
        const described = await describe(name, options)
        if (options.format === 'json') printJson(described)
        else await print(described)
        for (const reason of described.unknown) noteMissing(new Error(reason))
      }),
    )
}

async function describe(name: string, options: DescribeOptions): Promise<Described> {
  const query = {
    from: options.from ?? null,
    count: options.changes,
    summarize: describeStoreRecord,
    isUpkeep: options.format === 'json' ? undefined : isUpkeep,
    findIgnored: findLostRecords,
  }
  if (query.count > CHANGES_MAX)
    throw new UsageError(`Cannot show ${query.count} changes: allowed are 0 to ${CHANGES_MAX}`)
  const path = directoryOf(name)
  if (path !== null) {
    const found = await describeDirectory(nodeIo(), path, query)
    const state = found.stop ? 'stopped' : 'ok'
    const described = { log: path, state, problem: null, ...found } as const
    return withTables(described, options, async () => (await readInDirectory(path)).summarize())
  }
  return useClient(options, async (client) => {
    const described = await describeLog(client, await findLog(client, name), query)
    return withTables(described, options, () => summarizeInCluster(client, name))
  })
}

/** A store that cannot be loaded is still described. */
async function withTables(
  described: DescribedLog,
  { tables }: DescribeOptions,
  read: () => Promise<StoreSummary>,
): Promise<Described> {
  if (!tables || !isStoreVersion(described.version)) return { ...described, store: null }
  try {
    return { ...described, store: await read() }
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    // These are no faults of the log, or the description has them already. So they fail no script.
    const isExpected = described.state !== 'ok' || error.code === 'OUTDATED'
    if (isExpected) note(`the tables are left out. ${oneLine(error.message)}`)
    const unknown = isExpected ? described.unknown : [...described.unknown, error.message]
    return { ...described, unknown, store: null }
  }
}

const SNAPSHOTS: readonly Column<Described['snapshots'][number]>[] = [
  { title: 'offset', align: 'right', cell: ({ offset }) => offset },
  { title: 'size', align: 'right', cell: ({ sizeBytes }) => formatSize(sizeBytes) },
  { title: 'stored', cell: ({ storedAtMs }) => isoTime(storedAtMs) },
]

const READERS: readonly Column<Described['readers'][number]>[] = [
  { title: 'reader', cell: ({ name, isLost }) => (isLost ? `${name} (has lost changes)` : name) },
  { title: 'offset', align: 'right', cell: ({ offset }) => offset },
  { title: 'lag', align: 'right', cell: ({ lag }) => lag },
]

const VERSION: Column<ChangeRow> = { title: 'version', align: 'right', cell: (it) => it.version }

async function print(described: Described): Promise<void> {
  const { log, start, end, sizeBytes, version, problem, stop, keepChangesMs } = described
  const size = sizeBytes === null ? 'size unknown' : formatSize(sizeBytes)
  const isStore = isStoreVersion(version)
  const kind = isStore ? 'a store' : `version ${version ?? 'unknown'}`
  printText(
    `Log ${oneLine(log)}: ${counted(end - start, 'record')}, start ${start}, end ${end}, ${size}, ${kind}`,
  )
  if (keepChangesMs === Number.MAX_SAFE_INTEGER) printText('It keeps all changes.')
  else if (keepChangesMs > 0) printText(`It keeps changes for ${keepChangesMs} ms.`)
  if (problem !== null) printText(`\n${oneLine(problem)}.`)
  if (stop !== null) {
    printText(
      `\nIts state machine stopped at offset ${stop.offset} with ${stop.code}, at ${isoTime(stop.atMs)}:`,
    )
    printText(indented(stop.message))
    printText(indented(`-> See ${manualPage('docs/operations/replicated-logs.md')}`))
  }
  if (described.growth.length > 0) printText('\nWhy it grows:')
  for (const { kind, text, advice } of described.growth) {
    printText(
      indented(kind === 'snapshots' ? `${text}: ${described.snapshotFailure?.message}` : text),
    )
    printText(indented(`-> ${advice}`))
  }
  if (described.store !== null) await printSummary(described.store)
  await printSection('Snapshots', SNAPSHOTS, described.snapshots)
  await printSection(isStore ? 'Subscribers' : 'Named readers', READERS, described.readers)
  const mark = (offset: number): string => (offset === stop?.offset ? 'stopped at ' : '')
  const columns: readonly Column<ChangeRow>[] = [
    { title: 'offset', align: 'right', cell: ({ offset }) => `${mark(offset)}${offset}` },
    { title: 'time', cell: ({ timestampMs }) => isoTime(timestampMs) },
    ...(isStore ? [] : [VERSION]),
    { title: 'change', cell: changeText },
  ]
  if (described.changes.length > 0) await printSection('Changes', columns, described.changes)
}

async function printSection<Row>(
  title: string,
  columns: readonly Column<Row>[],
  rows: readonly Row[],
): Promise<void> {
  printText(`\n${title}:${rows.length === 0 ? ' none' : ''}`)
  if (rows.length > 0) await printTable(columns, rows)
}

function changeText(row: ChangeRow): string {
  const { kind, value } = row
  const notes = [kind !== 'change' && `(${kind})`, value?.encoding === 'hex' && '(hex)']
  const text = row.summary?.replaceAll('\n', '; ') ?? value?.text ?? ''
  const rest = text.length > EXCERPT_CHARS && `... (${formatSize(value?.sizeBytes ?? 0)})`
  return [...notes, text.slice(0, EXCERPT_CHARS), rest].filter(Boolean).join(' ')
}
