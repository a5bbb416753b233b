/** Prints how full a store is, and its tables. */
import { counted, formatSize } from '../../../base/index.ts'
import type { StoreSummary } from '../../../store/description/index.ts'
import { printTable, printText } from '../../command-kit.ts'
import type { Column } from '../../text/table.ts'

const TABLES: readonly Column<StoreSummary['tables'][number]>[] = [
  { title: 'table', cell: ({ name }) => name },
  { title: 'rows', align: 'right', cell: ({ rowCount }) => rowCount },
  { title: 'size', align: 'right', cell: ({ sizeBytes }) => formatSize(sizeBytes) },
]

export async function printSummary(summary: StoreSummary): Promise<void> {
  const { sizeBytes, sizeBytesMax, idCount, idBytes, tables } = summary
  const level =
    sizeBytesMax === null
      ? 'Its sizeBytesMax is unknown'
      : `That is ${Math.floor((100 * sizeBytes) / sizeBytesMax)} % of its sizeBytesMax of ${formatSize(sizeBytesMax)}`
  printText(
    `The store has ${formatSize(sizeBytes)}, with ${formatSize(idBytes)} for ${counted(idCount, 'id')}. ${level}.`,
  )
  printText(`\nTables:${tables.length === 0 ? ' none has rows' : ''}`)
  if (tables.length > 0) await printTable(TABLES, tables)
}
