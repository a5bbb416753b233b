import { useState } from 'preact/hooks'
import { IfAllowed, Outcome } from '../parts/actions.tsx'
import { Dialog, Form, Input, Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded, Mark } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import { change, useTask } from '../state/calls.ts'
import type { Done, TopicRow } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import { rateOf, useHistory } from '../state/history.ts'
import { useLive } from '../state/live.ts'
import { useListQuery } from '../state/route.ts'

const COLUMNS: Array<Column<TopicRow>> = [
  ['Topic', (it) => <TopicLink topic={it.topic} />],
  ['State', (it) => <State {...it} />, 'word'],
  ['Partitions', (it) => number(it.partitions), 'number'],
  ['Replicas', (it) => [...new Set(it.replicas)].join(' to '), 'number'],
  ['Records, at most', (it) => number(it.size?.records ?? null), 'number'],
  ['Size of one copy', (it) => size(it.size?.bytes ?? null), 'number'],
  ['Records/s', (it) => <Rate appended={it.size?.appended ?? null} />, 'number'],
  [
    'Own settings',
    ({ overrides }) =>
      overrides?.length === 0 ? '–' : (overrides?.map((text) => <div>{text}</div>) ?? 'unknown'),
    'code',
  ],
]

export function Topics() {
  const query = useListQuery()
  const live = useLive('topics', query)
  const [isCreating, setCreating] = useState(false)
  const found = live.value && `${count(live.value.total, 'topic')}${query.search && ' found'}.`
  return (
    <>
      <Lead title={found ?? 'Topics'}>
        <p class="soft">
          A topic is a named log of records. It is split into partitions, and each partition has a
          replica on one or more nodes.
        </p>
      </Lead>
      <div class="controls">
        <Search label="Search topics" />
        <IfAllowed>
          <button onClick={() => setCreating(true)}>Create a topic</button>
        </IfAllowed>
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Topics"
              rows={rows}
              keyOf={(it) => it.topic}
              columns={COLUMNS}
              empty="No topic found. Create one, or produce to a new name with any Kafka client."
            />
            <More total={total} />
          </>
        )}
      </Loaded>
      {isCreating && (
        <Dialog title="Create a topic" onClose={() => setCreating(false)}>
          <CreateTopic />
        </Dialog>
      )}
    </>
  )
}

function State({ offline, underReplicated }: TopicRow) {
  if (offline > 0) return <Mark tone="bad">{count(offline, 'partition')} offline</Mark>
  if (underReplicated === 0) return <Mark tone="calm">in sync</Mark>
  return (
    <Mark tone="warn">
      {count(underReplicated, 'partition lacks', 'partitions lack')} a replica
    </Mark>
  )
}

function Rate({ appended }: { appended: number | null }) {
  const rate = rateOf(useHistory(appended))
  return <>{rate === null ? '–' : number(Math.max(0, rate))}</>
}

function CreateTopic() {
  const [topic, setTopic] = useState('')
  const [partitions, setPartitions] = useState('1')
  const task = useTask<Done>()
  return (
    <Form
      onSubmit={() =>
        task.run(() => change('createTopic', { topic, partitions: Number(partitions) }))
      }
    >
      <div class="controls">
        <Input label="Name" value={topic} onChange={setTopic} />
        <Input label="Partitions" type="number" value={partitions} onChange={setPartitions} />
        <button class="primary">Create</button>
      </div>
      <Outcome task={task} />
    </Form>
  )
}
