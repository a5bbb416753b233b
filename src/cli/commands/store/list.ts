import type { Command } from 'commander'
import { formatSize } from '../../../base/index.ts'
import type { KeyRange, RowText, StoreContents } from '../../../store/description/index.ts'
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
import { noRowsText, readStore, STORE_HELP } from './read.ts'
import { printSummary } from './summary.ts'

interface ListOptions extends CommonOptions, KeyRange {
  readonly limit?: number
}

const LIMIT_DEFAULT = 100
const LIMIT_MAX = 10_000
const KEY_CHARS = 100
const VALUE_CHARS = 200
const ROW_OPTIONS = ['prefix', 'after', 'limit'] as const
/** Any other key is quoted, so that no two look the same, and none forges a column. */
const PLAIN_KEY = /^(?!-$)[^\s"\\\p{C}]+$/u

const COLUMNS: readonly Column<RowText>[] = [
  { title: 'key', cell: ([key]) => excerpt(keyText(key), KEY_CHARS) },
  { title: 'value', cell: ([, text]) => excerpt(text, VALUE_CHARS) },
]

export function register(store: Command): void {
  const command = store
    .command('list')
    .alias('ls')
    .description("List a store's tables, or the rows of one in the order of their keys")
    .argument('<store>', STORE_HELP)
    .argument('[table]', 'the table whose rows to list')
    .option('--prefix <text>', 'only the keys that begin with this')
    .option('--after <key>', 'only the keys after this one')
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
        'highwater store list wallet accounts --after ada --limit 10 --format json',
      ),
    )
    .action((name: string, table: string | undefined, options: ListOptions) =>
      tellingFailure(options, async () => {
        checkOptions(table, options)
        const contents = await readStore(name, options)
        if (table !== undefined) await listRows(contents, table, options)
        else if (options.format === 'json') printJson(contents.summarize())
        else await printSummary(contents.summarize())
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
  const rows: RowText[] = []
  for (const row of contents.rowsOf(table, options)) if (rows.push(row) > limit) break
  const hasMore = rows.splice(limit).length > 0
  if (!contents.tableNames.includes(table)) note(noRowsText(contents, table))
  if (options.format === 'json') return printAsJson(rows, hasMore)
  await printTable(COLUMNS, rows)
  const last = excerpt(keyText(rows.at(-1)?.[0] ?? ''), KEY_CHARS)
  if (hasMore) note(`more rows follow ${last}. Use --after, --limit or 'highwater store export'`)
}

/** In pieces, because all values together may be too long for one string. */
async function printAsJson(rows: readonly RowText[], hasMore: boolean): Promise<void> {
  await writeOut('{"rows":[')
  for (const [index, [key, text]] of rows.entries())
    await writeOut(`${index > 0 ? ',' : ''}{"key":${JSON.stringify(key)},"value":${text}}`)
  await writeOut(`],"hasMore":${hasMore}}\n`)
}

function keyText(key: string): string {
  return PLAIN_KEY.test(key) ? key : JSON.stringify(key)
}

function excerpt(text: string, length: number): string {
  if (text.length <= length) return text
  const start = text.slice(0, length).replace(/\p{Surrogate}$/u, '')
  return `${start} ... (${formatSize(Buffer.byteLength(text))})`
}
