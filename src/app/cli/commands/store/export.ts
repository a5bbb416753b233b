import { Option } from 'commander'
import type { Command } from 'commander'
import type { ShownRow, StoreContents } from '#libraries/store/description'
import { examples, note, withCluster } from '../../command-kit.ts'
import type { ClusterOptions } from '../../command-kit.ts'
import { printLines } from '../../print-lines.ts'
import { noRowsText, readStore, STORE_HELP } from './read.ts'

const HELP = `
Each line is {"table":...,"key":...,"value":...}, and all are of one moment. The remembered ids are left out, so this is no backup.
${examples(
  'highwater store export ./wallet > wallet.jsonl',
  "highwater store export wallet accounts | jq -r '[.key, .value.cents] | @csv'",
)}`

export function register(store: Command): void {
  const command = store
    .command('export')
    .description('Print all rows of a store, or of some tables, as JSON lines')
    .argument('<store>', STORE_HELP)
    .argument('[table...]', 'the tables or outboxes (default: all)')
  withCluster(command)
    .addOption(
      new Option('--format <format>', 'an export is always JSON').choices(['json']).default('json'),
    )
    .addHelpText('after', HELP)
    .action(async (name: string, named: string[], options: ClusterOptions) => {
      const contents = await readStore(name, options)
      const { names } = contents
      const tables = named.length > 0 ? new Set(named) : names
      for (const table of tables) if (!names.includes(table)) note(noRowsText(contents, table))
      await printLines(linesOf(contents, tables), (line) => line)
    })
}

/** The value's JSON is passed on as it is stored. */
export function rowAsJson({ key, text, message }: ShownRow, table?: string): string {
  const head = JSON.stringify({
    table,
    key,
    id: message?.id,
    sequence: message?.sequence,
    dueMs: message?.dueMs,
    messageKey: message?.key,
    headers: message?.headers,
  })
  return `${head.slice(0, -1)},"value":${text}}`
}

function* linesOf(contents: StoreContents, tables: Iterable<string>): Generator<string, void> {
  for (const table of tables) for (const row of contents.rowsOf(table)) yield rowAsJson(row, table)
}
