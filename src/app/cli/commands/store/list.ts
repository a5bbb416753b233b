/** `store list`: lists a store's tables, or the rows of one table in key order. */

import type { Command } from 'commander'
import { formatSize, isoTime } from '#foundation/base'
import { keyText, startOf } from '#libraries/store/description'
import type { RowRange, ShownRow, StoreContents } from '#libraries/store/description'
import {
  countArgument,
  examples,
  note,
  printJson,
  printTable,
  tellingFailure,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { writeOut } from '../../output.ts'
import type { Column } from '../../text/table.ts'
import { rowAsJson } from './export.ts'
import { noRowsText, readStore, STORE_HELP, summarizeStore } from './read.ts'
import { printSummary } from './summary.ts'

interface ListOptions extends CommonOptions, RowRange {
  readonly limit?: number
}

const LIMIT_DEFAULT = 100
const LIMIT_MAX = 10_000
const KEY_CHARS = 100
const VALUE_CHARS = 200
const ROW_OPTIONS = ['prefix', 'after', 'before', 'reverse', 'limit'] as const

const KEY: Column<ShownRow> = { title: 'key', cell: ({ key }) => excerpt(keyText(key), KEY_CHARS) }
const SENT: Column<ShownRow> = {
  title: 'sent',
  cell: (it) => it.message && isoTime(it.message.sentAtMs),
}
const TIMER: readonly Column<ShownRow>[] = [
  { title: 'id', cell: (it) => it.message?.id ?? '' },
  { title: 'due', cell: (it) => isoTime(it.message?.dueMs ?? -1) },
]
const VALUE: Column<ShownRow> = { title: 'value', cell: ({ text }) => excerpt(text, VALUE_CHARS) }

export function register(store: Command): void {
  const command = store
    .command('list')
    .alias('ls')
    .description(
      "List a store's tables and what waits in it, or the rows of one in the order of their keys",
    )
    .argument('<store>', STORE_HELP)
    .argument(
      '[table]',
      "the table or outbox whose rows to list; timers:NAME for an outbox's timed messages",
    )
    .option('--prefix <text>', 'only the keys that begin with this')
    .option('--after <key>', 'only the keys after this one')
    .option('--before <key>', 'only the keys before this one')
    .option('--reverse', 'the highest key first')
    .option(
      '--limit <count>',
      `at most so many rows, up to ${LIMIT_MAX} (default: ${LIMIT_DEFAULT})`,
      countArgument(1),
    )
  withCommon(command)
    .addHelpText(
      'after',
      examples(
        'highwater store list ./wallet',
        'highwater store list ./wallet accounts --prefix ad',
        'highwater store list ./wallet receipts --reverse --limit 10',
        'highwater store list wallet accounts --after ada --limit 10 --format json',
      ),
    )
    .action((name: string, table: string | undefined, options: ListOptions) =>
      tellingFailure(options, async () => {
        checkOptions(table, options)
        if (table !== undefined) return listRows(await readStore(name, options), table, options)
        const summary = await summarizeStore(name, options)
        if (options.format === 'json') printJson(summary)
        else await printSummary(summary)
      }),
    )
}

function checkOptions(table: string | undefined, options: ListOptions): void {
  const given = ROW_OPTIONS.find((name) => options[name] !== undefined)
  if (table === undefined && given !== undefined)
    throw new UsageError(`Cannot use --${given} without a table: name one after the store`)
  if ((options.limit ?? 0) > LIMIT_MAX)
    throw new UsageError(
      `Cannot list ${options.limit} rows: allowed are 1 to ${LIMIT_MAX}. 'highwater store export' prints all`,
    )
}

async function listRows(contents: StoreContents, table: string, options: ListOptions) {
  const { limit = LIMIT_DEFAULT } = options
  const rows: ShownRow[] = []
  for (const row of contents.rowsOf(table, options)) if (rows.push(row) > limit) break
  const hasMore = rows.splice(limit).length > 0
  if (!contents.names.includes(table)) note(noRowsText(contents, table))
  if (options.format === 'json') return printAsJson(rows, hasMore)
  const ofMessage = rows[0]?.message?.dueMs === undefined ? [KEY, SENT] : TIMER
  await printTable([...(contents.isOutbox(table) ? ofMessage : [KEY]), VALUE], rows)
  const last = excerpt(keyText(rows.at(-1)?.key ?? ''), KEY_CHARS)
  const next = options.reverse ? '--before' : '--after'
  if (hasMore) note(`more rows follow ${last}. Use ${next}, --limit or 'highwater store export'`)
}

/** In pieces, because all values together may be too long for one string. */
async function printAsJson(rows: readonly ShownRow[], hasMore: boolean): Promise<void> {
  await writeOut('{"rows":[')
  for (const [index, row] of rows.entries())
    await writeOut(`${index > 0 ? ',' : ''}${rowAsJson(row)}`)
  await writeOut(`],"hasMore":${hasMore}}\n`)
}

function excerpt(text: string, length: number): string {
  if (text.length <= length) return text
  return `${startOf(text, length)} ... (${formatSize(Buffer.byteLength(text))})`
}
