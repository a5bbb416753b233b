import { Search } from '../parts/controls.tsx'
import { count } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, useListQuery } from '../state/route.ts'
import { ChangeButton } from './change-dialog.tsx'
import type { FormField } from './change-dialog.tsx'
import { AccessList } from './list.tsx'

const PASSWORD: FormField = ['password', 'Password', 'empty: a random one']
const PERMISSIONS: FormField[] = [
  ['produce', 'Writes to topics', 'orders, shop.*'],
  ['consume', 'Reads topics'],
  ['groups', 'In groups', "empty: the user's name"],
  ['transactionalIds', 'With transactional ids'],
]
const EMPTY = { name: '', password: '', produce: '', consume: '', groups: '', transactionalIds: '' }

export function Users() {
  const live = useLive('users', useListQuery())
  const hasAuthorizer = live.value?.hasAuthorizer !== false
  return (
    <AccessList
      label="Users"
      noun="user"
      about="These users log in with a password (SCRAM). Give each service its own."
      live={live}
      columns={[
        ['User', (it) => it.name, 'word', 'name'],
        hasAuthorizer && [
          'Permissions',
          ({ name, acls, isSuperUser }) => (
            <a href={href('acls', { principal: `User:${name}` })}>
              {isSuperUser ? 'super user' : count(acls, 'ACL')}
            </a>
          ),
          'word',
          'acls',
        ],
        [
          'Actions',
          ({ name }) => (
            <>
              {hasAuthorizer && (
                <ChangeButton
                  text="Give permissions"
                  title="Give the permissions"
                  name="grant"
                  form={{ ...EMPTY, name }}
                  fields={PERMISSIONS}
                />
              )}
              <ChangeButton
                text="New password"
                title="Change the password"
                name="setPassword"
                form={{ name, password: '' }}
                fields={[PASSWORD]}
              />
              <ChangeButton
                text="Delete"
                title="Delete the user"
                name="deleteUser"
                form={{ name }}
              />
            </>
          ),
          'word',
        ],
        ['Mechanisms', (it) => it.mechanisms, 'word'],
      ]}
    >
      <Search label="Search users" />
      <ChangeButton
        title="Create a user"
        name="createUser"
        form={EMPTY}
        fields={[['name', 'Name'], PASSWORD, ...(hasAuthorizer ? PERMISSIONS : [])]}
      />
    </AccessList>
  )
}
