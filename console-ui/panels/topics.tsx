import { useState } from 'preact/hooks'
import { IfAllowed } from '../parts/actions.tsx'
import { Dialog, Search, Tick } from '../parts/controls.tsx'
import { ServiceMark } from '../parts/service.tsx'
import { written } from '../parts/setting-value.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded } from '../parts/text.tsx'
import { OwnerLink, TopicLink } from '../parts/topic-frame.tsx'
import type { TopicRow } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { setParams, useListQuery, useParam } from '../state/route.ts'
import { CreateTopic } from './create-topic.tsx'

const COLUMNS: Array<Column<TopicRow>> = [
  ['Topic', (it) => <Name {...it} />, undefined, 'topic'],
  ['State', (it) => <ServiceMark {...it} />, undefined, 'state'],
  ['Partitions', (it) => number(it.partitions), 'number', 'partitions'],
  ['Replicas', (it) => [...new Set(it.replicas)].join(' to '), 'number', 'replicas'],
  ['Records, at most', (it) => number(it.size?.records ?? null), 'number', 'records'],
  ['Size of one copy', (it) => size(it.size?.bytes ?? null), 'number', 'size'],
  ['Records/s', (it) => (it.rate === null ? '–' : number(it.rate)), 'number', 'rate'],
  [
    'Own settings',
    ({ overrides }) => (overrides?.length === 0 ? '–' : (overrides?.map(override) ?? 'unknown')),
    'code',
  ],
]

function override(text: string) {
  const [key = ''] = text.split('=')
  return (
    <div class="override" title={text}>
      {key}={written(key, text.slice(key.length + 1))}
    </div>
  )
}

export function Topics() {
  const query = useListQuery()
  const hidesInternal = useParam('internal') === 'hidden'
  const live = useLive('topics', { ...query, hidesInternal, foldsOwned: query.search === '' })
  const [isCreating, setCreating] = useState(false)
  const hidden = hidesInternal && live.value?.internal
  const rest = hidden ? ` ${count(hidden, 'internal topic is', 'internal topics are')} hidden.` : ''
  const found =
    live.value && `${count(live.value.topicCount, 'topic')}${query.search && ' found'}.${rest}`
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
        <Tick
          label="Hide internal topics"
          value={hidesInternal}
          onChange={(isOn) => setParams({ internal: isOn ? 'hidden' : null })}
        />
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

function Name({ topic, owner, folded }: TopicRow) {
  if (owner === null) return <TopicLink topic={topic} />
  if (folded.length === 0) {
    return (
      <>
        <TopicLink topic={topic} />
        <div class="soft">
          of <OwnerLink {...owner} />
        </div>
      </>
    )
  }
  return (
    <>
      <OwnerLink {...owner} />
      <details>
        <summary>{count(folded.length, 'topic')}</summary>
        {folded.map((it) => (
          <div key={it}>
            <TopicLink topic={it} />
          </div>
        ))}
      </details>
    </>
  )
}
