/** Leads from the id in a message to the versions that have this schema. */
import { useLayoutEffect } from 'preact/hooks'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded } from '../parts/text.tsx'
import { count } from '../state/format.ts'
import { href, useNumberParam } from '../state/route.ts'
import { IfRegistry, useRead, VersionLink } from './parts.tsx'

export function SchemaWithId() {
  const id = useNumberParam('id')
  return (
    <IfRegistry>
      {id === null ? <Lead title="The address names no id." /> : <Versions key={id} id={id} />}
    </IfRegistry>
  )
}

function Versions({ id }: { id: number }) {
  const live = useRead('versionsWithId', { id })
  const only = live.value?.length === 1 ? live.value[0] : undefined
  useLayoutEffect(() => only && location.replace(href('subject', { ...only })), [only])
  return (
    <Loaded live={only ? {} : live} title={`Schema ${id}`}>
      {(rows) => (
        <>
          <Lead title={`${count(rows.length, 'version')} have schema ${id}.`} />
          <Table
            label="Versions"
            rows={rows}
            columns={[['Version', (it) => <VersionLink {...it} />]]}
          />
        </>
      )}
    </Loaded>
  )
}
