/** Prints how full a store is, its tables and its outboxes. */
import { counted, formatSize, isoTime } from '../../../base/index.ts'
import type { StoreSummary } from '../../../store/description/index.ts'
import { printTable, printText } from '../../command-kit.ts'
import type { Column } from '../../text/table.ts'

const TABLES: readonly Column<StoreSummary['tables'][number]>[] = [
  { title: 'table', cell: ({ name }) => name },
  { title: 'rows', align: 'right', cell: ({ rowCount }) => rowCount },
  { title: 'size', align: 'right', cell: ({ sizeBytes }) => formatSize(sizeBytes) },
]

const OUTBOXES: readonly Column<StoreSummary['outboxes'][number]>[] = [
  { title: 'outbox', cell: ({ name }) => name },
  { title: 'waiting', align: 'right', cell: ({ rowCount }) => rowCount },
  { title: 'size', align: 'right', cell: ({ sizeBytes }) => formatSize(sizeBytes) },
  { title: 'oldest', cell: ({ oldestSentAtMs }) => isoTime(oldestSentAtMs ?? -1) },
]

export async function printSummary(summary: StoreSummary): Promise<void> {
  const { sizeBytes, sizeBytesMax, idCount, idBytes, tables, outboxes } = summary
  const level =
    sizeBytesMax === null
      ? 'Its sizeBytesMax is unknown'
      : `That is ${Math.floor((100 * sizeBytes) / sizeBytesMax)} % of its sizeBytesMax of ${formatSize(sizeBytesMax)}`
  printText(
    `The store has ${formatSize(sizeBytes)}, with ${formatSize(idBytes)} for ${counted(idCount, 'id')}. ${level}.`,
  )
  printText(`\nTables:${tables.length === 0 ? ' none has rows' : ''}`)
  if (tables.length > 0) await printTable(TABLES, tables)
  if (outboxes.length === 0) return
  printText('\nOutboxes:')
  await printTable(OUTBOXES, outboxes)
}
