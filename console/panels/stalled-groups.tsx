/** For the overview: the groups that need somebody to act, and how many were not looked at. */
import { Loaded, Mark, Unknown } from '../parts/text.tsx'
import { count, visible } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href } from '../state/route.ts'

export function StalledGroups() {
  return (
    <Loaded live={useLive('stalledGroups', {})}>
      {({ problems, withoutMembers, unwatched, unknown }) => (
        <>
          {problems.map(({ group, sentence }) => (
            <p key={group}>
              <Mark tone="warn">{visible(sentence)}</Mark>{' '}
              <a href={href('group', { group })}>What to do</a>
            </p>
          ))}
          {withoutMembers + unwatched > 0 && (
            <p class="soft">
              {withoutMembers > 0 &&
                `${count(withoutMembers, 'group has', 'groups have')} no members. `}
              {unwatched > 0 &&
                `${count(unwatched, 'running group is', 'running groups are')} not watched here. `}
              <a href={href('groups', { order: '-lag' })}>All groups by lag</a>
            </p>
          )}
          <Unknown reasons={unknown} />
        </>
      )}
    </Loaded>
  )
}
