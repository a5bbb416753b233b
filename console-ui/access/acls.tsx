import { ParamInput, Search } from '../parts/controls.tsx'
import { useLive } from '../state/live.ts'
import { useListQuery, useParam } from '../state/route.ts'
import { ChangeButton } from './change-dialog.tsx'
import type { FormField } from './change-dialog.tsx'
import { AccessList } from './list.tsx'

const OPERATION: FormField = ['operation', 'Role or operations', 'producer, consumer, read…']
const FIELDS: FormField[] = [
  ['principal', 'Principal', 'User:shop'],
  OPERATION,
  ['resource', 'Name', '*: all'],
  ['host', 'From address', 'empty: any'],
  ['permission', 'Permission', ['ALLOW', 'DENY']],
  ['type', 'Type', ['TOPIC', 'GROUP', 'TRANSACTIONAL_ID', 'CLUSTER']],
  ['pattern', 'Pattern', ['LITERAL', 'PREFIXED']],
]
const FIRST = { permission: 'ALLOW', type: 'TOPIC', pattern: 'LITERAL', operation: '', host: '' }

export function Acls() {
  const query = useListQuery()
  const principal = useParam('principal')
  const live = useLive('acls', { ...query, principal })
  return (
    <AccessList
      label="ACLs"
      noun="rule"
      about="ACLs say who may do what. A DENY wins over every ALLOW."
      live={live}
      columns={[
        ['Principal', (it) => it.principal, 'word', 'principal'],
        ['Permission', (it) => it.permission, 'word', 'permission'],
        ['Operations', (it) => it.operation],
        ['Type', (it) => it.type, 'word', 'type'],
        ['Name', (it) => it.resource, 'code', 'resource'],
        ['Pattern', (it) => it.pattern, 'word'],
        ['From address', (it) => it.host, 'word'],
        [
          'Actions',
          (it) => (
            <ChangeButton
              text="Remove"
              title="Remove the ACLs"
              name="removeAcls"
              form={it}
              fields={[OPERATION]}
            />
          ),
          'word',
        ],
      ]}
    >
      <Search label="Applies to resource" />
      <ParamInput name="principal" type="search" label="Applies to principal" />
      {live.value?.hasAuthorizer && (
        <ChangeButton
          title="Add ACLs"
          name="addAcls"
          form={{ ...FIRST, principal, resource: query.search }}
          fields={FIELDS}
        />
      )}
    </AccessList>
  )
}
