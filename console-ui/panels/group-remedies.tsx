/** Why a group lags, and what can be done about it from its page. */
import { useEffect } from 'preact/hooks'
import { ChangeButton } from '../access/change-dialog.tsx'
import { Confirm } from '../parts/confirm.tsx'
import { Problem, Time } from '../parts/text.tsx'
import type { Parent } from '../parts/text.tsx'
import { change, read, useTask } from '../state/calls.ts'
import type { Diagnosis, LagCause, GroupOffsetView, PlannedSkip } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { session } from '../state/live.ts'
import { href } from '../state/route.ts'
import { useStore } from '../state/store.ts'

/** Leads to the messages from this offset on, with its record open. Plain text where the console shows none. */
export function RecordLink({ topic, partition, offset, children }: GroupOffsetView & Parent) {
  const params = { topic, partition, from: 'offset', at: offset, open: `${partition}-${offset}` }
  const isShown = useStore(session)?.noMessages === null
  return isShown ? <a href={href('messages', params)}>{children}</a> : <>{children}</>
}

/** Null where nothing can be skipped. */
type OnSkip = ((place: GroupOffsetView) => void) | null

export function Causes({ findings, needsLongerLook, onSkip }: Diagnosis & { onSkip: OnSkip }) {
  // What comes and goes in a healthy group would flicker here. So it shows only until more is known.
  const shown = findings.filter(({ isSettled }) => isSettled || needsLongerLook)
  return (
    <>
      {shown.map((it, index) => (
        <Cause {...it} isFirst={index === 0} onSkip={onSkip} />
      ))}
      {needsLongerLook && (
        <p class="soft">
          Still watching: what stands still or is too slow shows only after a few commits.
        </p>
      )}
    </>
  )
}

function Cause({ isFirst, onSkip, ...found }: LagCause & { isFirst: boolean; onSkip: OnSkip }) {
  const { cause, reason, isSettled, advice, commands = [], place, transaction } = found
  const mayChange = useStore(session)?.noChanges === null
  const button = isSettled && mayChange && buttonFor(found, onSkip)
  // The page always has the button that deletes the group.
  const hasButton = button || (cause === 'no-members' && mayChange)
  return (
    <>
      <p>
        {!(isSettled && isFirst) && `${isSettled ? 'Also' : 'At this moment'}, ${reason}. `}
        {transaction?.sinceMs && (
          <>
            <a href={href('transactions', { search: transaction.transactionalId })}>
              The transaction
            </a>{' '}
            has been open since <Time ms={transaction.sinceMs} />.{' '}
          </>
        )}
        {isSettled && advice}{' '}
        {place && <RecordLink {...place}>The record at offset {number(place.offset)}</RecordLink>}
      </p>
      {button && <p>{button}</p>}
      {isSettled && !hasButton && commands.map((command) => <pre>{command}</pre>)}
    </>
  )
}

function buttonFor({ restarts, place, transaction }: LagCause, onSkip: OnSkip) {
  // An offset that only stands still may be that of a healthy consumer.
  if (restarts && place && onSkip)
    return <button onClick={() => onSkip(place)}>Skip this record…</button>
  if (transaction === undefined) return null
  const title = 'Abort the transaction'
  const { isHanging, transactionalId: id, sinceMs } = transaction
  if (isHanging) return <ChangeButton title={title} name="abortHanging" form={transaction} />
  if (id === null || sinceMs === null) return null
  return <ChangeButton title={title} name="abortTransaction" form={{ id, sinceMs }} />
}

interface Remedy {
  group: string
  obstacle: string | null
  onClose: () => void
}

function Obstacle({ text }: { text: string | null }) {
  return <Problem text={text && `Not yet: ${text}.`} />
}

export function SkipRecord({
  group,
  place,
  obstacle,
  onClose,
}: Remedy & { place: GroupOffsetView }) {
  const { topic, partition } = place
  const { result: record, error, run } = useTask<PlannedSkip>()
  useEffect(() => run(() => read('planSkip', { group, topic, partition })), [])
  return (
    <Confirm
      title="Skip one record"
      action="Skip the record"
      isReady={record !== undefined && obstacle === null}
      onConfirm={() => change('skipRecord', { group, ...(record ?? place) })}
      onClose={onClose}
    >
      {record && (
        <p>
          The group would never process{' '}
          <RecordLink {...record}>
            the record at offset {number(record.offset)} of {topic}-{partition}
          </RecordLink>
          , with{' '}
          {record.key === null ? (
            'no key'
          ) : (
            <>
              the key <code>{record.key}</code>
            </>
          )}{' '}
          and the time <Time ms={record.timestampMs} />. It stays in the topic.
        </p>
      )}
      <Problem text={error} />
      <Obstacle text={obstacle} />
    </Confirm>
  )
}

export function DeleteGroup({
  group,
  topics,
  obstacle,
  onClose,
}: Remedy & { topics: readonly string[] }) {
  return (
    <Confirm
      title={`Delete group ${group}`}
      action="Delete the group"
      // A name with control characters cannot be typed.
      name={/^\P{C}+$/u.test(group) ? group : 'delete'}
      isReady={obstacle === null}
      onConfirm={() => change('deleteGroup', { group })}
      onClose={(isDone) => (isDone ? location.assign(href('groups')) : onClose())}
    >
      <p>
        Its offsets in{' '}
        {topics.length > 3 ? count(topics.length, 'topic') : topics.join(', ') || 'all topics'}{' '}
        would be lost. A consumer that joins it later starts as in a new group. The records stay.
      </p>
      <Obstacle text={obstacle} />
    </Confirm>
  )
}
