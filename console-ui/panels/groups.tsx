import { Line } from '../parts/chart.tsx'
import { Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded, Unknown } from '../parts/text.tsx'
import { TopicFrame } from '../parts/topic-frame.tsx'
import type { GroupKind, GroupRow, Lag, Views } from '../state/contract.ts'
import { count, duration, number } from '../state/format.ts'
import { fallsIn, rateOf, useHistory } from '../state/history.ts'
import type { Sample } from '../state/history.ts'
import { useLive } from '../state/live.ts'
import { href, useChoiceParam, useListQuery, useParam } from '../state/route.ts'
import { StalledGroups } from './stalled-groups.tsx'

export const KINDS: Record<GroupKind, string> = {
  classic: 'classic',
  consumer: 'consumer',
  share: 'share (queue)',
  streams: 'streams',
}

const COLUMNS: Array<Column<GroupRow>> = [
  [
    'Group',
    ({ group }) => <a href={href('group', { group })}>{group || '(no name)'}</a>,
    undefined,
    'group',
  ],
  ['Lag', lagText, 'number', 'lag'],
  ['State', (it) => stateText(it.state), 'word', 'state'],
  ['Kind', (it) => KINDS[it.kind], 'word', 'kind'],
  [
    'Topics',
    ({ topics, problem }) =>
      problem ? 'unknown' : topics.length > 3 ? count(topics.length, 'topic') : topics.join(', '),
  ],
  ['Lag over time', (it) => <LagLine {...it} />, 'picture'],
]
const PROBLEM: Column<GroupRow> = ['Why unknown', (it) => it.problem ?? '', 'prose']

export function Groups() {
  const topic = useParam('topic')
  const panel = <GroupList topic={topic} />
  return topic ? <TopicFrame topic={topic}>{panel}</TopicFrame> : panel
}

/** @param topic empty: all groups */
function GroupList({ topic }: { topic: string }) {
  const query = useListQuery()
  const sort = useChoiceParam('sort', ['name', 'lag'])
  const live = useLive('groups', { ...query, sort, topic: topic || undefined })
  const scope = `${query.search && ' found'}${topic && ` with offsets in ${topic}`}`
  const found = live.value && groupsSentence(live.value, scope)
  return (
    <>
      <Lead title={found ?? 'Groups'}>
        <p class="soft">
          The consumers of a group share the work of reading. Its lag is the number of records that
          it has yet to read, with the markers that end transactions. A share group is a queue: its
          lag is its backlog.
          {topic && ' Only the lag in this topic is counted here.'}
        </p>
      </Lead>
      {!topic && <StalledGroups hasList />}
      <div class="controls">
        <Search label="Search groups" />
      </div>
      <Loaded live={live}>
        {({ rows, total, unknown }) => (
          <>
            <Unknown reasons={unknown} />
            <Table
              label="Groups"
              rows={rows}
              keyOf={(it) => it.group}
              columns={[...COLUMNS, rows.some((it) => it.problem) && PROBLEM]}
              empty={
                unknown.length > 0 ? (
                  'No group can be shown now.'
                ) : (
                  <>
                    No group found. Start one with <code>highwater consume TOPIC --group NAME</code>
                    .
                  </>
                )
              }
            />
            <More total={total} />
          </>
        )}
      </Loaded>
    </>
  )
}

function groupsSentence({ total, unknown }: Views['groups']['value'], scope: string): string {
  if (unknown.length === 0) return `${count(total, 'group')}${scope}.`
  return total === 0
    ? 'The groups cannot be listed now.'
    : `At least ${count(total, 'group')}${scope}.`
}

function lagText({ lag, uncounted, topics, problem }: GroupRow): string {
  if (problem === null && topics.length === 0) return 'nothing committed'
  return lag !== null && uncounted > 0 ? `${number(lag)} or more` : number(lag)
}

function LagLine(row: Lag) {
  const samples = useHistory(row.lag)
  return (
    <div class="trend">
      <Line samples={samples} />
      <span>{outlook(row, samples)}</span>
    </div>
  )
}

/** When the group will have caught up, if it goes on as in the last seconds. */
export function outlook({ lag, uncounted }: Lag, samples: readonly Sample[]): string {
  const rate = rateOf(samples)
  if (lag === null) return '–'
  if (uncounted > 0) return `unknown in ${count(uncounted, 'partition')}`
  if (lag === 0) return 'caught up'
  if (rate === null) return 'measuring'
  // The lag of a healthy group rises between its commits, and one commit tells nothing of its pace.
  if (rate >= 0) return rate === 0 ? 'unchanged' : 'lag rising'
  return fallsIn(samples) < 3
    ? 'lag falling'
    : `done in ${duration(Math.ceil(lag / -rate) * 1_000)}`
}

/** Kafka's "Empty" could be read as "has nothing left to read". */
export function stateText(state: string): string {
  return state === 'Empty' ? 'no members' : state === 'NotReady' ? 'not ready' : state
}
