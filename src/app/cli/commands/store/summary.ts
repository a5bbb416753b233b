/** Prints a store's summary: how full the store is, its tables, and its waiting messages. */
import { counted, formatSize, isoTime } from '#foundation/base'
import type { StoreSummary } from '#libraries/store/description'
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

type Wait = StoreSummary['waits'][number]

const TIMERS: readonly Column<Wait>[] = [
  { title: 'outbox', cell: ({ name }) => name },
  { title: 'waiting', align: 'right', cell: ({ count }) => count },
  { title: 'first due', cell: ({ sinceMs }) => isoTime(sinceMs ?? -1) },
]

const INBOXES: readonly Column<Wait>[] = [
  { title: 'topic', cell: ({ name }) => name },
  { title: 'unread', align: 'right', cell: ({ count }) => count ?? 'unknown' },
  { title: 'oldest', cell: ({ sinceMs }) => isoTime(sinceMs ?? -1) },
]

const ERRORS: readonly Column<Wait>[] = [
  { title: 'of', cell: ({ kind, name }) => `${kind} ${name}` },
  { title: 'since', cell: ({ error }) => isoTime(error?.sinceMs ?? -1) },
  { title: 'message', cell: ({ error }) => error?.id ?? '-' },
  { title: 'error', cell: ({ error }) => error?.message ?? '' },
]

export async function printSummary(summary: StoreSummary): Promise<void> {
  const { sizeBytes, sizeBytesMax, idCount, idBytes, tables, outboxes, waits } = summary
  const level =
    sizeBytesMax === null
      ? 'Its sizeBytesMax is unknown'
      : `That is ${Math.floor((100 * sizeBytes) / sizeBytesMax)} % of its sizeBytesMax of ${formatSize(sizeBytesMax)}`
  printText(
    `The store has ${formatSize(sizeBytes)}, with ${formatSize(idBytes)} for ${counted(idCount, 'id')}. ${level}.`,
  )
  printText(`\nTables:${tables.length === 0 ? ' none has rows' : ''}`)
  if (tables.length > 0) await printTable(TABLES, tables)
  await printUnlessEmpty('Outboxes', OUTBOXES, outboxes)
  const ofKind = Map.groupBy(waits, ({ kind }) => kind)
  await printUnlessEmpty('Timers', TIMERS, ofKind.get('timers'))
  await printUnlessEmpty('Inboxes', INBOXES, ofKind.get('inbox'))
  await printUnlessEmpty('Last errors', ERRORS, waits.flatMap(errorsOf))
}

/** An inbox has a row for each partition that fails. */
function errorsOf(wait: Wait): Wait[] {
  const errors = (wait.partitionErrors ?? []).map(({ message, sinceMs }) => ({ message, sinceMs }))
  const isListed = wait.error === null || errors.some((it) => it.message === wait.error?.message)
  return [...(isListed ? [] : [wait]), ...errors.map((error) => ({ ...wait, error }))]
}

async function printUnlessEmpty<Row>(
  title: string,
  columns: readonly Column<Row>[],
  rows: readonly Row[] = [],
) {
  if (rows.length === 0) return
  printText(`\n${title}:`)
  await printTable(columns, rows)
}
