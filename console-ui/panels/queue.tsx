/** The parts of a group's page that only a share group has. */
import { Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Mark, Time, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import type { Deliveries, GroupPartition, Queue } from '../state/contract.ts'
import { count, number } from '../state/format.ts'

/** @param isJobQueue its workers write the dead letters themselves, so the broker's count says nothing */
export function QueueSummary({
  deliveries,
  unasked,
  deadLetters,
  failingDeadLetters,
  unknown,
  isJobQueue,
}: Queue & { isJobQueue: boolean }) {
  return (
    <>
      {deliveries ? (
        <p>
          In flight: {count(deliveries.inFlight, 'record')}. Waiting for another delivery:{' '}
          {number(deliveries.waiting)}. Since <Time ms={deliveries.sinceMs} />, delivered again:{' '}
          {count(deliveries.redelivered, 'time')}
          {!isJobQueue && `; dead: ${count(deliveries.dead, 'record')}`}.
        </p>
      ) : (
        unasked === 0 && <p>Nothing is in flight: no member has fetched lately.</p>
      )}
      {unasked > 0 && <p>What is in flight is unknown in {count(unasked, 'partition')}.</p>}
      {deadLetters === null && !isJobQueue && (
        <p class="soft">It has no dead-letter topic: a dead record is only passed over.</p>
      )}
      {deadLetters && (!isJobQueue || failingDeadLetters > 0) && (
        <p>
          Its dead-letter topic is{' '}
          {deadLetters.exists ? (
            <TopicLink topic={deadLetters.topic} page="messages" />
          ) : (
            `${deadLetters.topic}, which the cluster does not list`
          )}
          .{' '}
          {failingDeadLetters > 0 && (
            <Mark tone="warn">
              Dead letters of {count(failingDeadLetters, 'partition')} cannot be written.
            </Mark>
          )}
        </p>
      )}
      <Unknown reasons={unknown} />
    </>
  )
}

function figure(title: string, name: keyof Deliveries, whenIdle = '–'): Column<GroupPartition> {
  const cell = ({ deliveries = 'unknown' }: GroupPartition) => {
    if (typeof deliveries === 'string') return deliveries === 'idle' ? whenIdle : deliveries
    return name === 'sinceMs' ? <Time ms={deliveries.sinceMs} /> : number(deliveries[name])
  }
  return [title, cell, 'number']
}

export function deliveryColumns(isJobQueue: boolean): Array<Column<GroupPartition> | false> {
  return [
    figure('In flight', 'inFlight', '0'),
    figure('Waiting', 'waiting'),
    figure('Delivered again', 'redelivered'),
    !isJobQueue && figure('Dead', 'dead'),
    figure('Counted since', 'sinceMs'),
  ]
}

export function QueueNotes({ accepts, isJobQueue }: Queue & { isJobQueue: boolean }) {
  return (
    <>
      <p class="soft">
        {!isJobQueue &&
          'A record is dead when a member rejects it, or after its last allowed delivery. '}
        Each partition's leader counts from when it loaded the queue: a new leader starts at 0, and
        so does a queue that was idle.
      </p>
      {accepts && (
        <>
          <h2>Can an accepted record be delivered again?</h2>
          <Table
            label="Accepted records"
            rows={accepts.statements}
            columns={[
              ['After', (it) => it.title],
              ['The record', (it) => it.verdict, 'word'],
              ['Decided by', (it) => <TopicLink topic={it.topic} />],
            ]}
          />
          {accepts.advice.length > 0 && <p>To make accepts survive more of these failures:</p>}
          {accepts.advice.map((command) => (
            <p>
              <code>{command}</code>
            </p>
          ))}
        </>
      )}
    </>
  )
}
