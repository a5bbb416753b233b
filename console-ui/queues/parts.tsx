/** What the pages of the job queues share. */
import { indentJson, isJson } from '../decode/bytes.ts'
import { Table } from '../parts/table.tsx'
import type { JobQueueRow, JobValue, ListedJob } from '../state/contract.ts'
import { number, size } from '../state/format.ts'

const EXCERPT_CHARS = 200
/** The shortest pause before a search among the jobs is repeated. */
export const SEARCH_EVERY_MS = 2_000

export function rateText(row: JobQueueRow, name: 'incoming' | 'finished'): string {
  if (row.rates === null) return row.waiting === null ? 'unknown' : '…'
  return number(row.rates[name])
}

/** As much of a text as one line of a table can show. */
export function excerpt(text: string, length = EXCERPT_CHARS): string {
  return text.length > length ? `${text.slice(0, length)}…` : text
}

export function HeaderTable({ headers }: Pick<ListedJob, 'headers'>) {
  return (
    <>
      {headers.total > 0 && <h3>Headers</h3>}
      <Table
        label="Headers"
        rows={headers.rows}
        columns={[
          ['Name', (it) => it.key, 'code'],
          [
            'Value',
            (it) => (it.value ? it.value.text + (it.value.isCut ? '…' : '') : 'null'),
            'code',
          ],
        ]}
      />
      {headers.total > headers.rows.length && (
        <p class="soft">{number(headers.total - headers.rows.length)} more are left out.</p>
      )}
    </>
  )
}

export function WholeValue({ value }: { value: JobValue | null }) {
  if (value === null) return <p class="soft">none</p>
  const { text, isCut, sizeBytes } = value
  return (
    <>
      <pre tabIndex={0}>{isJson(text) ? indentJson(text) : text}</pre>
      {isCut && <p class="soft">This is only the start of its {size(sizeBytes)}.</p>}
    </>
  )
}
