import { Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Time, Unknown } from '../parts/text.tsx'
import type { Tone } from '../parts/text.tsx'
import { count } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { useListQuery } from '../state/route.ts'

const TONES: Readonly<Record<string, Tone>> = { warn: 'warn', error: 'bad' }

export function Events() {
  const query = useListQuery()
  const live = useLive('events', query)
  const order = query.order ? '' : ', the newest first'
  return (
    <>
      <Lead title={live.value ? `${count(live.value.total, 'event')}${order}.` : 'Events'}>
        <p class="soft">
          Elections, changes of in-sync sets, unclean starts, truncations, repairs, and changes made
          in this console. Each node remembers its last 1,000 until it stops.
        </p>
      </Lead>
      <div class="controls">
        <Search label="Search events" />
      </div>
      <Loaded live={live}>
        {({ rows, total, unknown }) => (
          <>
            <Unknown reasons={unknown} />
            <Table
              label="Events"
              rows={rows}
              empty="No event found."
              columns={[
                ['Time', (it) => <Time ms={it.atMs} />, undefined, 'time'],
                [
                  'Level',
                  (it) => <Mark tone={TONES[it.level] ?? 'calm'}>{it.level}</Mark>,
                  'word',
                  'level',
                ],
                ['What happened', (it) => it.message, 'prose'],
                ['Kind', (it) => <code>{it.event}</code>, undefined, 'kind'],
                ['Reported by node', (it) => it.nodes.join(', '), 'number', 'node'],
              ]}
            />
            <More total={total} />
          </>
        )}
      </Loaded>
    </>
  )
}
