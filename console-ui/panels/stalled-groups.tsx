/** The groups and job queues that need somebody to act, and how many were not looked at. */
import { Loaded, Mark, Unknown } from '../parts/text.tsx'
import { count } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href } from '../state/route.ts'

/** @param hasList the page lists all groups, with their states and with what is unknown */
export function StalledGroups({ hasList = false }) {
  return (
    <Loaded live={useLive('stalledGroups', {})}>
      {({ problems, deadLetters, quiet, withoutMembers: idle, unwatched, unknown }) => (
        <>
          {problems.map(({ group, sentence }) => (
            <p key={group}>
              <Mark tone="warn">{sentence}</Mark> <a href={href('group', { group })}>What to do</a>
            </p>
          ))}
          {deadLetters.map(({ queue, count: dead }) => (
            <p key={queue}>
              <Mark tone="warn">Queue {queue} has given up jobs:</Mark>{' '}
              <a href={href('queue', { queue, show: 'dead' })}>{count(dead, 'dead letter')}</a>
            </p>
          ))}
          {quiet.map(({ group, sentence }) => (
            <p key={group} class="soft">
              {sentence} <a href={href('group', { group })}>Details</a>
            </p>
          ))}
          {!hasList && idle.total > 0 && (
            <p>
              {count(idle.total, 'group has', 'groups have')} no members
              {idle.rows.map((group, index) => (
                <>
                  {index > 0 ? ', ' : idle.total > idle.rows.length ? ', such as ' : ': '}
                  <a href={href('group', { group })}>{group || '(no name)'}</a>
                </>
              ))}
              .
            </p>
          )}
          {unwatched > 0 && (
            <p class="soft">
              {count(unwatched, 'running group is', 'running groups are')} not watched here.{' '}
              <a href={href('groups', { order: '-lag' })}>All groups by lag</a>
            </p>
          )}
          {!hasList && (
            <Unknown
              reasons={unknown.map((it) => `Not all groups and queues were checked: ${it}`)}
            />
          )}
        </>
      )}
    </Loaded>
  )
}
