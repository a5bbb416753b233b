import { Line } from '../parts/chart.tsx'
import { Choice, Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded } from '../parts/text.tsx'
import type { GroupRow } from '../state/contract.ts'
import { count, duration, number, visible } from '../state/format.ts'
import { rateOf, useHistory } from '../state/history.ts'
import type { Sample } from '../state/history.ts'
import { useLive } from '../state/live.ts'
import { href, setParams, useChoiceParam, useListQuery } from '../state/route.ts'

const COLUMNS: Array<Column<GroupRow>> = [
  ['Group', ({ group }) => <a href={href('group', { group })}>{visible(group) || '(no name)'}</a>],
  ['State', (it) => stateText(it.state), 'word'],
  ['Type', (it) => it.type],
  [
    'Topics',
    ({ topics }) => (topics.length > 3 ? count(topics.length, 'topic') : topics.join(', ')),
  ],
  ['Lag', (it) => (it.topics.length === 0 ? 'nothing committed' : number(it.lag)), 'number'],
  ['Lag over time', (it) => <LagLine lag={it.lag} />, 'picture'],
]

export function Groups() {
  const query = useListQuery()
  const sort = useChoiceParam('sort', ['name', 'lag'])
  const live = useLive('groups', { ...query, sort })
  const found =
    live.value && `${count(live.value.total, 'consumer group')}${query.search && ' found'}.`
  return (
    <>
      <Lead title={found ?? 'Groups'}>
        <p class="soft">
          The consumers of a group share the work of reading. Its lag is the number of records that
          it has yet to read.
        </p>
      </Lead>
      <div class="controls">
        <Search label="Search groups" />
        <Choice
          label="Sort by"
          value={sort}
          options={[
            ['name', 'name'],
            ['lag', 'lag'],
          ]}
          onChange={(next) => setParams({ sort: next })}
        />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Groups"
              rows={rows}
              keyOf={(it) => it.group}
              columns={COLUMNS}
              empty={
                <>
                  No group found. Start one with <code>highwater consume TOPIC --group NAME</code>.
                </>
              }
            />
            <More total={total} />
          </>
        )}
      </Loaded>
    </>
  )
}

function LagLine({ lag }: Pick<GroupRow, 'lag'>) {
  const samples = useHistory(lag)
  return (
    <div class="trend">
      <Line samples={samples} />
      <span>{outlook(lag, samples)}</span>
    </div>
  )
}

/** When the group will have caught up, if it goes on as in the last seconds. */
export function outlook(lag: number | null, samples: readonly Sample[]): string {
  const rate = rateOf(samples)
  if (lag === null) return '–'
  if (lag === 0) return 'caught up'
  if (rate === null) return 'measuring'
  if (rate < 0) return `done in ${duration(Math.ceil(lag / -rate) * 1_000)}`
  return rate === 0 ? 'not catching up' : 'falling behind'
}

/** Kafka's "Empty" could be read as "has nothing left to read". */
export function stateText(state: string): string {
  return state === 'Empty' ? 'no members' : state
}
