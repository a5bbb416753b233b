import { Search } from '../parts/controls.tsx'
import type { QuotaRow } from '../state/contract.ts'
import { size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { useListQuery } from '../state/route.ts'
import { ChangeButton } from './change-dialog.tsx'
import type { FormField } from './change-dialog.tsx'
import { AccessList } from './list.tsx'

const KEYS = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
] as const
const HINT = 'one, or <default>'
const VALUE: FormField = ['value', 'Limit', '10MiB']
const FIELDS: FormField[] = [
  ['user', 'User', HINT],
  ['clientId', 'Client id', HINT],
  ['ip', 'Address', HINT],
  ['key', 'Quota', KEYS],
  VALUE,
]

export function Quotas() {
  const setting = { title: 'Set a quota', name: 'setQuota' } as const
  return (
    <AccessList
      label="Quotas"
      noun="quota"
      about="Each broker slows down a client that exceeds its quota there."
      live={useLive('quotas', useListQuery())}
      columns={[
        ['For', (it) => it.entity, 'word', 'entity'],
        ['Quota', (it) => it.key, 'word', 'key'],
        ['Limit', limitText, 'number', 'value'],
        [
          'Actions',
          (it) => (
            <>
              <ChangeButton {...setting} text="Change" form={it} fields={[VALUE]} />
              <ChangeButton text="Remove" title="Remove the quota" name="removeQuota" form={it} />
            </>
          ),
          'word',
        ],
      ]}
    >
      <Search label="Search quotas" />
      <ChangeButton
        {...setting}
        form={{ user: '', clientId: '', ip: '', key: KEYS[0], value: '' }}
        fields={FIELDS}
      />
    </AccessList>
  )
}

function limitText({ key, value }: QuotaRow): string {
  if (key === 'request_percentage') return `${value}%`
  return `${key.includes('byte') ? size(Number(value)) : value}/s`
}
