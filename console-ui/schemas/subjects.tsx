/** The subjects of the registry, or those of one topic. */
import { SCHEMA_NAMES } from '../decode/bytes.ts'
import { Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded } from '../parts/text.tsx'
import { TopicFrame } from '../parts/topic-frame.tsx'
import type { SubjectRow } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { href, useListQuery, useParam } from '../state/route.ts'
import { IfRegistry, useRead } from './parts.tsx'

const COLUMNS: Array<Column<SubjectRow>> = [
  [
    'Subject',
    ({ subject, latest }) => (
      <a href={href('subject', { subject, version: latest?.version ?? null })}>{subject}</a>
    ),
    undefined,
    'subject',
  ],
  ['Format', (it) => (it.latest ? SCHEMA_NAMES[it.latest.type] : 'unknown'), 'word'],
  ['Versions', (it) => number(it.versions), 'number'],
  ['Latest id', (it) => it.latest?.id ?? 'unknown', 'number'],
  ['Compatibility', (it) => it.level ?? 'unknown', 'code'],
]

export function Subjects() {
  const topic = useParam('topic')
  const list = (
    <IfRegistry>
      <SubjectList topic={topic} />
    </IfRegistry>
  )
  return topic ? <TopicFrame topic={topic}>{list}</TopicFrame> : list
}

function SubjectList({ topic }: { topic: string }) {
  const query = useListQuery()
  const live = useRead('subjects', { ...query, topic: topic || undefined })
  const found =
    live.value &&
    `${count(live.value.total, 'subject')}${topic && ` of ${topic}`}${query.search && ' found'}.`
  const name = topic || 'TOPIC'
  return (
    <>
      <Lead title={found ?? 'Schemas'}>
        <p class="soft">
          A subject holds the versions of a schema. Those of a topic are usually called {name}-value
          and {name}-key.
        </p>
      </Lead>
      <div class="controls">
        <Search label="Search subjects" />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Subjects"
              rows={rows}
              keyOf={(it) => it.subject}
              columns={COLUMNS}
              empty={
                <>
                  No subject found. Add one with a producer's serializer, or with{' '}
                  <code>highwater schema register</code>.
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
