/** One consumer group. */
import { IfAllowed } from '../parts/actions.tsx'
import { Chart } from '../parts/chart.tsx'
import { Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import type { Group } from '../state/contract.ts'
import { count, number, visible } from '../state/format.ts'
import { useHistory } from '../state/history.ts'
import { useLive } from '../state/live.ts'
import { useListQuery, useParam } from '../state/route.ts'
import { outlook, stateText } from './groups.tsx'
import { MoveOffsets } from './move-offsets.tsx'

export function GroupPanel() {
  const group = useParam('group')
  const live = useLive('group', { ...useListQuery(), group })
  return (
    <Loaded live={live} title="Group">
      {(value) => <Details group={group} {...value} />}
    </Loaded>
  )
}

function Details({
  group,
  state,
  lag,
  uncounted,
  topics,
  members,
  partitions,
}: Group & { group: string }) {
  const samples = useHistory(lag)
  const behind = `${uncounted > 0 ? 'at least ' : ''}${count(lag ?? 0, 'record')}`
  return (
    <>
      <Lead
        title={`Group ${visible(group)} ${lag === null ? 'has no known lag' : `is ${behind} behind`}.`}
      >
        <p class="soft">
          State: {stateText(state)}. Outlook: {outlook({ lag, uncounted }, samples)}.
        </p>
        {uncounted > 0 && (
          <p>
            The lag leaves out {count(uncounted, 'partition')} without a commit or a known high
            watermark. Without a commit, a consumer starts where its <code>auto.offset.reset</code>{' '}
            says.
          </p>
        )}
      </Lead>
      <div class="columns">
        <Chart title="Lag" samples={samples} />
        <section>
          <h2>Members</h2>
          <Table
            label="Members"
            rows={members}
            empty="No consumer of this group is running."
            columns={[
              ['Client', (it) => <span title={it.memberId}>{visible(it.clientId)}</span>, 'code'],
              ['Host', (it) => it.host, 'code'],
              ['Partitions', (it) => number(it.partitions), 'number'],
            ]}
          />
        </section>
      </div>
      <IfAllowed>
        <MoveOffsets group={group} topics={topics} />
      </IfAllowed>
      <h2>Partitions</h2>
      <div class="controls">
        <Search label="Search topics" />
      </div>
      <Table
        label="Partitions"
        rows={partitions.rows}
        empty="No committed offset found."
        columns={[
          ['Topic', (it) => <TopicLink topic={it.topic} />],
          ['Partition', (it) => it.partition, 'number'],
          [
            'Reads next',
            (it) => (it.committed === null ? 'nothing committed' : number(it.committed)),
            'number',
          ],
          ['High watermark', (it) => number(it.end), 'number'],
          ['Lag', (it) => (it.committed === null && it.end === 0 ? '–' : number(it.lag)), 'number'],
          ['Consumer', (it) => visible(it.clientId ?? '–'), 'code'],
          partitions.rows.some((it) => it.problem) && [
            'Problem',
            (it) => it.problem && <Mark tone="warn">{it.problem}</Mark>,
          ],
        ]}
      />
      <More total={partitions.total} />
    </>
  )
}
