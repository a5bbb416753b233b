/** What the pages of users, ACLs and quotas share. */
import { IfAllowed } from '../parts/actions.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded, Unknown } from '../parts/text.tsx'
import type { Parent } from '../parts/text.tsx'
import type { Noted } from '../state/contract.ts'
import { count } from '../state/format.ts'
import type { Live } from '../state/live.ts'
import { useParam } from '../state/route.ts'
import { OpenChange } from './change-dialog.tsx'

interface Props<Row> extends Parent {
  label: string
  /** What the heading counts. */
  noun: string
  about: string
  live: Live<Noted<Row>>
  columns: ReadonlyArray<Column<Row> | false>
}

/** The children are the controls above the table. */
export function AccessList<Row>({ label, noun, about, live, columns, children }: Props<Row>) {
  const found = useParam('q') + useParam('principal') && ' found'
  return (
    <>
      <Lead title={live.value ? `${count(live.value.total, noun)}${found}.` : label}>
        <p class="soft">{about}</p>
        <Unknown reasons={live.value?.notes ?? []} />
        <IfAllowed action={`change ${noun}s`} />
      </Lead>
      <div class="controls">{children}</div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table label={label} rows={rows} columns={columns} />
            <More total={total} />
          </>
        )}
      </Loaded>
      <OpenChange />
    </>
  )
}
