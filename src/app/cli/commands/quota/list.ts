import type { Command } from 'commander'
import { entityText, listQuotas } from '#client/quotas'
import type { QuotaRow } from '#client/quotas'
import { examples, printJson, printTable, printText, runCommand } from '../../command-kit.ts'
import type { Column } from '../../text/table.ts'
import { entityJson, entityOf, withEntity } from './entity.ts'
import type { EntityOptions } from './entity.ts'

const COLUMNS: readonly Column<QuotaRow>[] = [
  { title: 'entity', cell: ({ entity }) => entityText(entity) },
  { title: 'quota', cell: ({ key }) => key },
  { title: 'value', cell: ({ value }) => String(value) },
]

export function register(quota: Command): void {
  withEntity(
    quota
      .command('list')
      .alias('describe')
      .description('Show all quotas, or those that name an entity'),
  )
    .addHelpText('after', examples('highwater quota list', 'highwater quota list --user alice'))
    .action((options: EntityOptions) =>
      runCommand(options, async (client) => {
        const rows = await listQuotas(client, entityOf(options), false)
        if (options.format === 'json') {
          return printJson({
            quotas: rows.map((row) => ({ ...row, entity: entityJson(row.entity) })),
          })
        }
        return rows.length === 0 ? printText('No quotas') : printTable(COLUMNS, rows)
      }),
    )
}
