/** One group of any kind. */
import { useState } from 'preact/hooks'
import { OpenChange } from '../access/change-dialog.tsx'
import { Chart } from '../parts/chart.tsx'
import { Search } from '../parts/controls.tsx'
import { LagChart } from '../parts/last-hour.tsx'
import { More, Table } from '../parts/table.tsx'
import { Current, Lead, Loaded, Mark } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import type { Group, GroupMember, GroupPartition, GroupOffsetView } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { useHistory } from '../state/history.ts'
import { session, useLive } from '../state/live.ts'
import { href, useListQuery, useParam } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { Causes, DeleteGroup, RecordLink, SkipRecord } from './group-remedies.tsx'
import { KINDS, outlook, stateText } from './groups.tsx'
import { ExportOffsets, MoveOffsets } from './move-offsets.tsx'
import { deliveryColumns, QueueNotes, QueueSummary } from './queue.tsx'

export function GroupPanel() {
  const group = useParam('group')
  const live = useLive('group', { ...useListQuery(), group })
  return (
    <Loaded live={live} title="Group" keepsFrame>
      {(value) => <Details group={group} {...value} />}
    </Loaded>
  )
}

function Details({ group, ...value }: Group & { group: string }) {
  const { state, kind, epoch, lag, uncounted, topics, queue, jobQueue, diagnosis, obstacle } = value
  const [skipped, setSkipped] = useState<GroupOffsetView | null>(null)
  const [isDeleting, setDeleting] = useState(false)
  const isOfOutbox = diagnosis.findings[0]?.cause === 'outbox-mark'
  const mayChange = useStore(session)?.noChanges === null && !jobQueue && !isOfOutbox
  const isRead = diagnosis.findings[0]?.cause === 'only-markers'
  const onSkip = mayChange && !queue ? setSkipped : null
  const samples = useHistory(lag)
  return (
    <>
      <Lead title={diagnosis.sentence} tone={diagnosis.isProblem ? 'warn' : 'calm'}>
        <Causes {...diagnosis} onSkip={onSkip} />
        <p class="soft">
          Kind: {KINDS[kind]}. State: {stateText(state)}
          {(kind === 'consumer' || kind === 'streams') && `, at epoch ${epoch}`}. Outlook:{' '}
          {isRead ? 'caught up' : outlook(value, samples)}.
        </p>
        {uncounted > 0 && !queue && !jobQueue && (
          <p>
            The lag leaves out {count(uncounted, 'partition')} without a commit or a known high
            watermark. Without a commit, a consumer starts where its <code>auto.offset.reset</code>{' '}
            says.
          </p>
        )}
        {jobQueue && (
          <p>
            This group belongs to{' '}
            <a href={href('queue', { queue: jobQueue })}>job queue {jobQueue}</a>. Its offsets
            record which jobs are done, so the console does not move or delete them.
          </p>
        )}
        {queue && <QueueSummary {...queue} isJobQueue={jobQueue !== null} />}
      </Lead>
      <div class="columns">
        {queue ? (
          <Chart title="Backlog" samples={samples} />
        ) : (
          <LagChart group={group} samples={samples} />
        )}
        <Members {...value} />
      </div>
      <Waits {...value} />
      <Partitions {...value} onSkip={onSkip} />
      {mayChange && <MoveOffsets group={group} isQueue={queue !== null} topics={topics} />}
      <div class="controls">
        <ExportOffsets group={group} />
        {mayChange && <button onClick={() => setDeleting(true)}>Delete the group…</button>}
      </div>
      {queue && <QueueNotes {...queue} isJobQueue={jobQueue !== null} />}
      <OpenChange />
      {skipped && (
        <SkipRecord
          group={group}
          place={skipped}
          obstacle={obstacle}
          onClose={() => setSkipped(null)}
        />
      )}
      {isDeleting && (
        <DeleteGroup
          group={group}
          topics={topics}
          obstacle={obstacle}
          onClose={() => setDeleting(false)}
        />
      )}
    </>
  )
}

function Members({ kind, epoch, members }: Group) {
  return (
    <section>
      <h2>Members</h2>
      <Table
        label="Members"
        rows={members}
        orderParam="members"
        empty="No consumer of this group is running."
        columns={[
          [
            'Client',
            (it) => <span title={it.memberId}>{it.clientId}</span>,
            'code',
            (it) => it.clientId,
          ],
          ['Host', (it) => it.host, 'code', (it) => it.host],
          kind !== 'streams' && [
            'Partitions',
            (it) => number(it.partitions),
            'number',
            (it) => it.partitions,
          ],
          kind === 'streams' && ['Active tasks', (it) => it.tasks?.active || '–'],
          kind === 'streams' && ['Standby tasks', (it) => it.tasks?.standby || '–'],
          kind === 'consumer' && ['Epoch', (it) => it.epoch, 'number'],
          (kind === 'consumer' || kind === 'streams') && [
            'Progress',
            (it) => progressOf(it, epoch),
            'word',
          ],
          kind === 'share' && ['In flight', (it) => number(it.inFlight ?? null), 'number'],
        ]}
      />
    </section>
  )
}

function progressOf({ givesUp, waitsFor, epoch }: GroupMember, groupEpoch: number | null): string {
  const steps = [
    givesUp && `gives up ${number(givesUp)}`,
    waitsFor && `waits for ${number(waitsFor)}`,
  ]
  return (
    steps.filter(Boolean).join(', ') || (epoch === groupEpoch ? 'up to date' : 'an epoch behind')
  )
}

function Waits({ waits, members }: Group) {
  if (waits.total === 0) return null
  const clients = new Map(members.map((it) => [it.memberId, it.clientId]))
  // Members often share a client id.
  const isUnique = new Set(clients.values()).size === clients.size
  const nameOf = (id: string): string => `${clients.get(id)}${isUnique ? '' : ` (${id})`}`
  return (
    <>
      <h2>Partitions on their way</h2>
      <Table
        label="Partitions on their way"
        rows={waits.rows}
        columns={[
          ['Partition', (it) => `${it.topic}-${it.partition}`, 'code'],
          ['Who waits', (it) => nameOf(it.memberId), 'code'],
          [
            'Who has to give it up',
            (it) => (it.heldBy === null ? 'nobody: it is free' : nameOf(it.heldBy)),
            'code',
          ],
        ]}
      />
      <More total={waits.total} />
    </>
  )
}

/** Null unless the group has a record before it. */
function nextOf({ topic, partition, committed, lag }: GroupPartition): GroupOffsetView | null {
  return committed !== null && (lag ?? 0) > 0 ? { topic, partition, offset: committed } : null
}

function Partitions({
  partitions,
  queue,
  jobQueue,
  onSkip,
}: Group & { onSkip: ((place: GroupOffsetView) => void) | null }) {
  const none = queue ? 'not started' : 'nothing committed'
  return (
    <>
      <h2>Partitions</h2>
      <div class="controls">
        <Search label="Search topics" />
      </div>
      <Current>
        <Table
          label="Partitions"
          rows={partitions.rows}
          empty={queue ? 'No start offset found.' : 'No committed offset found.'}
          columns={[
            ['Topic', (it) => <TopicLink topic={it.topic} />, undefined, 'topic'],
            ['Partition', (it) => it.partition, 'number', 'partition'],
            [
              queue ? 'Done below' : 'Reads next',
              (it) => {
                const next = nextOf(it)
                const text = it.committed === null ? none : number(it.committed)
                return next ? <RecordLink {...next}>{text}</RecordLink> : text
              },
              'number',
              'committed',
            ],
            ['High watermark', (it) => number(it.end), 'number', 'end'],
            [
              queue ? 'Backlog' : 'Lag',
              (it) => (it.committed === null && it.end === 0 ? '–' : number(it.lag)),
              'number',
              'lag',
            ],
            ...(queue ? deliveryColumns(jobQueue !== null) : []),
            !queue && ['Consumer', (it) => it.clientId ?? '–', 'code', 'consumer'],
            partitions.rows.some((it) => it.problem) && [
              'Problem',
              (it) => it.problem && <Mark tone="warn">{it.problem}</Mark>,
            ],
            onSkip !== null && [
              'Next record',
              (it) => {
                const next = nextOf(it)
                const label = `Skip the next record of ${it.topic}-${it.partition}`
                return (
                  next && (
                    <button class="link" aria-label={label} onClick={() => onSkip(next)}>
                      Skip…
                    </button>
                  )
                )
              },
            ],
          ]}
        />
        <More total={partitions.total} />
      </Current>
    </>
  )
}
