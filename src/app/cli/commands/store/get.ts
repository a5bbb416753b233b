import type { Command } from 'commander'
import { LogError } from '#storage/log'
import { examples, printText, tellingFailure, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { indentJson } from '../../text/indent-json.ts'
import { rowAsJson } from './export.ts'
import { noRowsText, readStore, STORE_HELP } from './read.ts'

export function register(store: Command): void {
  const command = store
    .command('get')
    .description("Print a row's value. The exit code is 1 if there is no such row")
    .argument('<store>', STORE_HELP)
    .argument('<table>', 'a table or an outbox')
    .argument(
      '<key>',
      "the row's whole key, or a message's id; write -- before one that begins with a dash",
    )
  withCommon(command)
    .addHelpText(
      'after',
      examples(
        'highwater store get ./wallet accounts ada',
        'highwater store get wallet accounts ada --format json | jq .value.cents',
      ),
    )
    .action((name: string, table: string, key: string, options: CommonOptions) =>
      tellingFailure(options, async () => {
        const contents = await readStore(name, options)
        const row = contents.rowAt(table, key)
        if (row === undefined) {
          const reason = contents.names.includes(table)
            ? `the table '${table}' has no such key`
            : noRowsText(contents, table)
          throw new LogError('NOT_FOUND', `Cannot find the row ${JSON.stringify(key)}: ${reason}`)
        }
        printText(options.format === 'json' ? rowAsJson(row, table) : indentJson(row.text))
      }),
    )
}
